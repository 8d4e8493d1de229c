/*
 * undo.h: chooses the revision for a restore that names none.
 *
 * Plain file writes do not declare where a change begins.  For a file or a deleted path, rules
 * find it, and an unsure answer names two revisions.  They are part of the interface:
 * gov-restore(1) lists them, and scripts rely on them.  In a directory, only a declared change is
 * undone.  Nothing here is replicated state.
 *
 * These functions can read all of a path's history, and call record_release().
 */
#ifndef PAST_UNDO_H
#define PAST_UNDO_H

#include <stdatomic.h>

#include "base/ancestry.h"
#include "store/store.h"

struct undo_request {
	struct slice path;
	bool of_content; /* changes of access do not count; executable bits and user.* do */
	bool is_followed_link; /* a slash at the end of the link's target is no difference */
	/* The processes that run the restore, and their host.  They relate no commits to each
	 * other, so that a script can undo its own last step. */
	struct ancestors undoer;
	uint64_t host;
	/* Another thread sets this to end the search, whose result then means nothing; or NULL. */
	const atomic_bool *is_abandoned;
};

enum undo_verdict {
	UNDO_PROCEEDS,
	/* The others are refusals, and say what a restore of `before' would do. */
	UNDO_CHANGES_NOTHING,	/* except times */
	UNDO_CHANGES_ONLY_TAGS, /* with of_content: user.* attributes other than user.type */
	UNDO_GUESSES,		/* undo a directory's last commit, which is no declared change */
};

enum { UNDO_LISTED_MAX = 5 };

struct undo {
	enum undo_verdict verdict;
	uint64_t rev;	  /* the last commit of the last change; 0: unknown */
	uint64_t before;  /* the newest revision before that change that has the path; 0: none */
	uint64_t nearer;  /* the newest older revision that the user may mean instead; 0: none */
	uint64_t wider;	  /* the oldest one, which may be the same */
	/* With UNDO_GUESSES: the revisions before the last commits, newest first; 0: no more. */
	uint64_t listed[UNDO_LISTED_MAX];
};

void undo_find(struct store_txn *, const struct undo_request *, struct undo *ret);

/*
 * Does "LINK/" mean the link, which is the request's path, or `target', to which it leads now?
 * It means the one that changed last or, if `to' is not 0, the link if that differed then.  For the
 * target, *ret_since is a revision at which the link must have led there too; 0: none.
 */
bool undo_means_link(struct store_txn *, const struct undo_request *, struct slice target,
    uint64_t to, uint64_t *ret_since);

#endif

/*
 * undo.h: chooses the revision for a restore that names none.
 *
 * Plain file writes do not declare where a change begins, so the answer can be unsure.  It then
 * names two revisions.  The rules are part of the interface: gov-restore(1) lists them, and
 * scripts rely on them.  Nothing here is replicated state.
 *
 * These functions can read all of a path's history, and call record_release().
 */
#ifndef PAST_UNDO_H
#define PAST_UNDO_H

#include <stdatomic.h>

#include "base/ancestry.h"
#include "base/limits.h"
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
	UNDO_OVERLAPS,		/* include another writer's change */
	UNDO_CHANGES_NOTHING,	/* except times, and editors' swap and lock files */
	UNDO_CHANGES_ONLY_TAGS, /* with of_content: user.* attributes other than user.type */
	UNDO_EMPTIES,		/* return to the moment between a removal and the refill */
};

struct undo {
	enum undo_verdict verdict;
	uint64_t rev;	  /* the last commit of the last change; 0: unknown */
	uint64_t before;  /* the newest revision before that change that has the path; 0: none */
	uint64_t nearer;  /* the newest older revision that the user may mean instead; 0: none */
	uint64_t wider;	  /* the oldest one, which may be the same */
	uint64_t overlap; /* with UNDO_OVERLAPS: the other writer's commit */
	/* Every revision between two saves has the editor's swap file.  If the undo of a directory
	 * would bring that back, this is the saved file, to restore in its place; otherwise "". */
	char saved_file[LIMIT_PATH];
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

/*
 * draft.h: files that are prepared beside the tree, and then take their place in it all
 * together, in one revision.
 */
#ifndef GOVHISTORY_DRAFT_H
#define GOVHISTORY_DRAFT_H

#include <sys/stat.h>

#include "base/buf.h"
#include "govcommon/govcommon.h"

struct tree_draft {
	struct gov_place place;
	const char *path; /* as it was given */
	uint64_t since;	  /* the revision that it began with */
	char *dir;	  /* a place of its own, or NULL */
	char *top;	  /* what the path is, in there */
	char *aside;	  /* a directory beside that, for what is on its way */
	char *was;	  /* the same in the tree, as it was then: there no link leads to it */
	mode_t mode;	  /* of that; 0: it is to be made */
};

struct draft_end {
	const char *check; /* a command that must succeed there; NULL: none */
	bool merge;	   /* with what others have changed meanwhile */
	bool ask;	   /* whether that is to be done */
	bool dry_run;	   /* show what would change */
	bool quiet;	   /* print nothing on success */
	uint32_t trial_s;  /* not 0: it goes back after that time, unless it is confirmed */
	bool temporary;	   /* as it is meant to */
	uint64_t replaces; /* not 0: it is proposed, in the place of that proposal */
};

/* Of the commands that have both. */
#define DRAFT_OPTION_CONFIRM \
	{ 0, "confirm", "DURATION", "roll the change back unless 'gov confirm' is run within " \
	    "this time, for example 10m" }
#define DRAFT_OPTION_FOR \
	{ 0, "for", "DURATION", "make a temporary change: roll it back after this time" }
/* Their -m is --merge. */
#define DRAFT_OPTION_MESSAGE { 0, "message", "TEXT", GOV_HELP_MESSAGE }
/* Their values, or NULL.  An exit code; it prints what is wrong. */
int draft_parse_trial(const char *confirm, const char *lasts, struct draft_end *);
/* One file gets that content, whatever it has, without a copy.  Likewise. */
int draft_put(const struct gov_args *, const char *path, struct slice content,
    const struct draft_end *, uint64_t *ret_rev);
/* A path becomes what it was after that revision, by a copy of that: so it can be proposed. */
int draft_from_past(const struct gov_args *, const char *path, uint64_t rev);

/* An exit code, as are the next ones; it prints what is wrong. */
int draft_begin(const struct gov_args *, const char *path, struct tree_draft *ret);
int draft_populate(const struct tree_draft *); /* with what is there */
int draft_publish(const struct gov_args *, struct tree_draft *, const struct draft_end *);
void draft_fini(struct tree_draft *); /* and what is in it, unless `dir` was taken */

/* What had that path of the tree after a revision; as beneath_read(). */
int draft_read(const struct tree_draft *, uint64_t rev, const char *path, struct stat *ret_st,
    struct buf *ret);

/* draft_changes.c: all differences, as apply_add() has them.  False: says what is wrong. */
bool draft_compare(const struct tree_draft *, struct buf *ret);
/* draft_json.c: prints those differences.  Returns an exit code. */
int draft_print_json(const struct tree_draft *);
/* draft_merge.c: what was changed since in the same files is brought into the draft.  An
 * exit code; EXIT_CONFLICT: somebody has to look at it. */
int draft_merge(struct tree_draft *, struct slice changes, uint64_t now, bool try);

/* bring.c: what somebody has prepared elsewhere comes into a draft that is begun and not filled
 * yet: a directory, a tar file or a patch, "-" being standard input.  An exit code; it prints
 * what is wrong. */
int bring(struct tree_draft *, const char *source, int strip /* as patch -p; -1: infer */);
/* patch_strip.c: infers that level from the patch in `file'.  Returns an exit code. */
int patch_strip_level(const struct tree_draft *, const char *file, const char *source, int *ret);
/* More than one revision may change; says so.  An exit code. */
int bring_too_many(const char *what);
/* patch_whole.c: does a patch have all that it speaks of?  patch(1) takes it without what is
 * left out, and says nothing.  An exit code; it prints what is wrong. */
int patch_whole(const char *file, const char *name);

#endif

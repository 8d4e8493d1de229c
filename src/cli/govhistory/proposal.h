/*
 * proposal.h: changes that wait for approval, as gov's commands make, read and show them.
 */
#ifndef GOVHISTORY_PROPOSAL_H
#define GOVHISTORY_PROPOSAL_H

#include "base/ioctl.h"
#include "govhistory/draft.h"

/* submit.c */
struct submitted {
	struct govfs_apply apply;
	bool proposed; /* then its rev is the proposal's id */
};
/* As apply_add() has them.  0, or -errno; *ret says what came of it. */
int changes_submit(const char *mount, struct slice changes, uint64_t since,
    const struct draft_end *, struct submitted *ret);
void proposal_person(struct govfs_person *ret);
int proposal_tell_made(const struct gov_args *, const char *path, uint64_t id); /* an exit code */

/* proposal.c.  All print what is wrong; an int is an exit code. */
struct proposal {
	struct gov_place place;
	uint64_t id;
	json_t *facts; /* its file in .gov/proposals */
};
/* The tree, as it is by now on any host; and the one of that id, unless that is NULL. */
int proposal_open(const struct gov_args *, const char *id, struct proposal *ret);
void proposal_close(struct proposal *);
int proposal_read(struct proposal *); /* its facts, anew; 0 or -errno, and says nothing */
/* Of one that is open; and whether it is to go back. */
int proposal_changes(const struct proposal *, struct buf *ret, struct draft_end *ret_end);
/* Who has said it: a name is its user's own word, unless that is root. */
void proposal_who(const json_t *, char *ret, size_t size);
int proposal_show(const struct gov_args *, const char *id);

/* proposal_merge.c: another takes its place, with what was changed since. */
int proposal_merge(const struct gov_args *, const struct proposal *);

#endif

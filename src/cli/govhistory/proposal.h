/*
 * proposal.h: changes that wait for approval, as gov's commands make, read and show them.
 */
#ifndef GOVHISTORY_PROPOSAL_H
#define GOVHISTORY_PROPOSAL_H

#include "govhistory/changeset.h"

/* proposal.c.  All print what is wrong; an int is an exit code. */
struct proposal {
	struct gov_place place;
	uint64_t id;
	json_t *facts; /* its file in .gov/proposals */
	json_t *options; /* timed rollback and rollout, as keys of a request */
	struct buf items; /* empty if it is closed, or hidden from the caller */
};
/* The tree, as it is by now on any host; and the one of that id, unless that is NULL. */
int proposal_open(const struct gov_args *, const char *id, struct proposal *ret);
/* Completes "its author can" for a stale proposal. */
void proposal_remedy(const struct proposal *, char *ret, size_t size);
void proposal_close(struct proposal *);
/* Who has said it: a name is its user's own word, unless that is root. */
void proposal_who(const json_t *, char *ret, size_t size);
int proposal_show(const struct gov_args *, const char *id);

/* Another takes its place, with what was changed since. */
int proposal_merge(const struct gov_args *, const struct proposal *);

#endif

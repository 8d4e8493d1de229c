/*
 * roles.h: which hosts vote, as a function of who is there.
 *
 * A majority of the voters has to keep each change, so there are three as soon as there
 * are three hosts, and the others are standbys: they have all that the voters have, and
 * take the place of one that has been gone for long, or is drained.  With two hosts one
 * votes: two would have to be up both.  An operator may want one, five or seven.  Voters
 * are in different zones where hosts say theirs, so that one zone can fail.
 *
 * No clock and no state: the leader asks what comes next, does that, and asks again.
 */
#ifndef ROLES_ROLES_H
#define ROLES_ROLES_H

#include <stdbool.h>
#include <stdint.h>

#include "roles/part.h"

enum role { ROLE_NONE, ROLE_SPARE, ROLE_STANDBY, ROLE_VOTER };

struct role_host {
	uint64_t id;
	enum host_part part; /* PART_LEAVES: also one that the cluster doesn't know */
	enum role role; /* as the group has it */
	bool self;	/* it leads */
	bool alive;
	bool linked;	/* its govfsd is still at the other end, heard or not */
	bool whole;	/* it has what the leader has, or almost */
	bool gone;	/* it hasn't been heard for long */
	const char *zone; /* where it says that it is; "" or NULL: nowhere */
};

enum role_step {
	ROLES_FINE,
	ROLES_ADD,     /* to the group, as a spare */
	ROLES_REMOVE,  /* from it */
	ROLES_STANDBY,
	ROLES_VOTER,
	ROLES_LEAVE,   /* the leader leads no more, so that another can take its vote */
};

struct role_next {
	enum role_step step;
	uint64_t id;
};

/* How many are to vote, of n hosts; wanted 0: nobody has said. */
unsigned roles_voters(unsigned n, unsigned wanted);
struct role_next roles_next(const struct role_host *, unsigned n, unsigned wanted);
/* Would the others still be a majority of the voters, and up, without that one? */
bool roles_can_do_without(const struct role_host *, unsigned n, uint64_t id);

#endif

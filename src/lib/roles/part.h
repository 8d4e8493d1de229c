/*
 * part.h: what a host is to its cluster, and what it does when that is to be another thing.
 *
 * The tree says what each is to be.  The leader sees to its vote (roles.h); the host itself
 * turns into what it is to be: another govfsd goes on, with the other engine, under the
 * same mount.  The tree has the step that a demoted one has reached, too.
 */
#ifndef ROLES_PART_H
#define ROLES_PART_H

#include <stdbool.h>

/* In the order in which they are fit to lead. */
enum host_part {
	PART_VOTES,    /* or may, when it is needed */
	PART_DRAINS,   /* not now, if others can */
	PART_DEMOTED,  /* it is to observe, and may still run as a member: only the group can
			* answer what it has asked, and it can't turn before it has that */
	PART_OBSERVES, /* it has no part in the group, and follows a host */
	PART_LEAVES,   /* it is to be none, when nobody counts on its vote any more */
};

/* What a host knows of itself. */
struct part_view {
	bool in_group;	/* as its engine is */
	bool listed;	/* the tree knows it, ... */
	enum host_part part; /* ... as this */
	bool refused;	/* for long, by most of those who vote: to them it is no member */
	bool needed;	/* it leads, or they count on its vote */
	bool turning;	/* the next govfsd is on its way */
};

enum part_step {
	PART_STAYS,
	PART_WAITS, /* for others to do without its vote */
	PART_TURNS, /* into an observer, or into one that may vote */
	PART_TELLS, /* that it has turned: the group needn't wait for it */
	PART_OUT,   /* it was removed */
};

bool part_observes(enum host_part); /* or is about to */
enum part_step part_next(const struct part_view *);

#endif

/*
 * clocks.h: what time it is in a cluster: what most of its hosts' clocks say.
 *
 * Each host tells the others what its wall clock shows.  That is remembered by how far
 * it is from clock_now_ns() here, which nobody can set, and so goes on being right.  A
 * release that doesn't know of this says nothing, and isn't counted.
 */
#ifndef CLOCKS_CLOCKS_H
#define CLOCKS_CLOCKS_H

#include "base/limits.h"
#include "group/group.h"
#include "store/store.h"

struct clocks {
	/* Borrowed; set by who embeds this. */
	struct group *group;
	struct store *store;
	/* The rest is clocks.c's. */
	unsigned n;
	struct clock {
		uint64_t host;
		int64_t zero_ns; /* what it showed when clock_now_ns() was 0 here */
	} said[LIMIT_MEMBERS];	 /* by others */
	uint64_t told_ns;	 /* when this host has said its own */
	uint64_t apart_ns;	 /* since when that is apart from most; 0: it isn't */
	bool warned;
};

/* What an entry of this moment says, and whoever asks for the time. */
uint64_t clocks_time_ns(const struct clocks *);
/* How far a host's clock is ahead of that; 0: no more than LIMIT_CLOCK_APART_MS, or it
 * has said nothing. */
int64_t clocks_ahead_ns(const struct clocks *, uint64_t host);
void clocks_tick(struct clocks *);
void clocks_tell(struct clocks *); /* all others, now */
void clocks_frame(struct clocks *, uint64_t member, struct reader *);

/* ---- without clock, group or store ---- */

/* 0 for what is no more than LIMIT_CLOCK_APART_MS. */
int64_t clocks_apart(int64_t ahead_ns);
void clocks_heard(struct clocks *, uint64_t host, uint64_t wall_ns, uint64_t now_ns);
/*
 * How far this host's clock, which shows wall_ns at now_ns, is ahead of most; 0: not
 * further than LIMIT_CLOCK_APART_MS.  tree_ns, the time of the tree's last change,
 * decides where there are as many on one side as on the other.
 */
int64_t clocks_own_ahead(const struct clocks *, uint64_t wall_ns, uint64_t now_ns,
    uint64_t tree_ns);

#endif

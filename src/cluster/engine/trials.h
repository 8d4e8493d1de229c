/*
 * trials.h: whoever leads has changes withdrawn whose time is over (tree/trials.h).  All that
 * it takes is in the tree, and the machine judges whether it is so.  The leader also records
 * idle time while a join token is valid, because its successor would not know of that time.
 */
#ifndef ENGINE_TRIALS_H
#define ENGINE_TRIALS_H

#include "engine/propose.h"
#include "store/store.h"

struct trials {
	/* Borrowed; set by who embeds this. */
	struct store *store;
	struct propose *propose;
	uint64_t looked_ns;
};

void trials_tick(struct trials *);

#endif

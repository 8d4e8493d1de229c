/*
 * live.h: changes that history does not record, which events.c passes to the watches of feed.c.
 */
#ifndef OPERATIONS_STREAMS_LIVE_H
#define OPERATIONS_STREAMS_LIVE_H

#include "ctl/ctl_internal.h"

struct live_change {
	const char *op, *type;
	struct slice path, name;
	uint64_t dir; /* that has the name */
	uint64_t at;  /* a revision at which that directory exists; 0: the present */
};

bool feeds_want_live(const struct ctl *);
void feeds_report_live(struct ctl *, struct store_txn *, const struct live_change *);
void feeds_lose_live(struct ctl *); /* this host has skipped changes */

#endif

/*
 * notify.h: the leader notifies the others of when ttl files were refreshed.
 *
 * So that every host can say how old a file is, whoever keeps it alive.
 */
#ifndef LEASE_NOTIFY_H
#define LEASE_NOTIFY_H

#include "group/services.h"
#include "lease/watch.h"

struct notify {
	struct group *group; /* borrowed, as is the watch */
	struct watch *watch;
	void (*passed)(void *ctx, struct slice); /* lease_ops.refreshed */
	void *ctx;
	unsigned n_all;	     /* times that all is to be sent again */
	uint64_t sent_ns;    /* clock_now_ns() then */
};

void notify_turn(struct notify *);
void notify_connected(struct notify *); /* there is one who knows nothing */
void notify_frame(struct notify *, uint64_t member, struct reader *);
/* What was said there, and is believed: u32 how many, {u64 node, u64 ns}. */
void notify_take(struct watch *, struct slice said);

#endif

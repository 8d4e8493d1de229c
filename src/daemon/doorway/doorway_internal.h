/*
 * doorway_internal.h: what the files of this room share.
 */
#ifndef DOORWAY_INTERNAL_H
#define DOORWAY_INTERNAL_H

#include "base/stream.h"
#include "doorway/doorway.h"
#include "doorway/wire.h"

struct doorway {
	bool is_restored; /* this host has no backup left to load */
	uint32_t level;	  /* of the tree, as of the last doorway_health() */
	struct doorway_conf conf;
	struct engine_subscriber subscriber;
	int listens;
	uv_poll_t poll;
	uv_timer_t second; /* while there are doors */
	struct door *doors;
	unsigned n_doors;
	unsigned n_closing; /* of its own handles */
	bool stops;
	void (*stopped)(void *);
	void *stopped_arg;
};

/* One that is connected. */
struct door {
	struct stream stream;
	struct doorway *way;
	struct door *prev, *next;
	uint32_t uid;
	const char *space, *program; /* NULL: it hasn't said HELLO */
	struct snapshot *snapshot;    /* of its keys, until it has them all */
	struct buf later;	     /* what becomes of them meanwhile */
	unsigned n_idle;	     /* seconds in which it has taken none of them */
	struct door_ask *asks;
	unsigned n_asks, n_deals;
	size_t asked_bytes;
	/* The last deals that were carried out, at their id: it may not have heard yet. */
	uint64_t dealt[2 * LIMIT_DOOR_ASKS];
};

/* doorway.c */
enum doorway_health doorway_health(struct doorway *);
void door_idle(struct door *); /* a deal has ended */

/* snapshot.c: all keys of a space as they are now, in parts. */
struct snapshot *snapshot_new(struct store *, const char *space);
/* Adds a frame: KEYS, or in the end WHOLE, which makes it false. */
bool snapshot_next(struct snapshot *, struct buf *);
void snapshot_free(struct snapshot *); /* NULL is fine */

/* asks.c; false: that makes no sense. */
bool door_asks(struct door *, enum doorway_frame, struct reader *);
/* The number that this door has given to that request; 0: it is none of its. */
uint64_t door_ask_id(const struct door *, const struct engine_req *);
void door_forget_asks(struct door *); /* nobody waits for an answer */

#endif

/*
 * copy.h: a door's own copy of its space (command/deal.h), and its link to govfsd.
 *
 * It takes one revision after the other, and tells of each key that changes: so whoever
 * reads it has heard of all that he finds.  What the door asks is answered behind all that
 * was committed before.  When govfsd comes back the copy is compared with the space, and what
 * differs is told as changes.  It knows no client's protocol.
 */
#ifndef COPY_COPY_H
#define COPY_COPY_H

#include <uthash.h>
#include <uv.h>

#include "command/deal.h"
#include "doorway/wire.h"

struct copy;

struct copy_key {
	struct copy_key *parent, *children, *prev, *next; /* utlist; the space has no parent */
	unsigned n_children;
	struct key_facts facts;
	struct key_children below;
	struct slice value, labels[KEY_LABELS];
	struct slice path, name; /* from the space */
	/* The door's, zero at first. */
	struct {
		struct slice name; /* for its clients; without a pointer: they don't see it */
		char *memory;	   /* freed with the key */
		unsigned n_children; /* that they see */
		void *holder;
	} face;
	/* The copy's. */
	void *value_memory, *label_memory;
	bool is_stale;
	UT_hash_handle hh;
};

/* A question to govfsd; its maker owns it until it is done, or cancelled. */
struct copy_ask {
	/* Once, later.  -EAGAIN: nothing was done; -ETIMEDOUT: nobody knows; -ESTALE: a key
	 * isn't what a deal has taken it for.  why is borrowed, and may be empty. */
	void (*done)(struct copy_ask *, int err, struct slice why);
	/* Before that: an item of the deal has made, modified or labelled that key. */
	void (*changed)(struct copy_ask *, const struct copy_key *);
	uint64_t id; /* 0: it isn't under way */
	UT_hash_handle hh;
};

struct copy_conf {
	uv_loop_t *loop;
	const char *socket, *space; /* borrowed */
	/* It is as it has become; one that is deleted is still there, without children. */
	void (*changed)(void *arg, struct copy_key *, enum key_event_kind);
	/* It is whole again.  missed: there were changes, of which some may not have been told. */
	void (*whole)(void *arg, bool missed);
	void (*status)(void *arg); /* another copy_status() */
	void *arg;
};

struct copy_status {
	bool whole;  /* it may be read, and asked */
	bool adopts; /* files that were there before are still becoming keys */
	bool lost;   /* it isn't, and no govfsd has said that the next one comes */
	enum doorway_health health;
	char role[16];
	uint64_t rev; /* all up to that one was taken */
	uint64_t max_file;
	uint64_t cluster; /* a part of its id */
	uint64_t n_keys, n_bytes;
};

struct copy *copy_open(const struct copy_conf *); /* for the life of the process */
const struct copy_status *copy_status(const struct copy *);
uint64_t copy_time_ns(const struct copy *); /* the tree's */
struct copy_key *copy_find(const struct copy *, struct slice path); /* NULL: there is none */
/* Each key once, parents first, from one on and below it; NULL: no more. */
struct copy_key *copy_next(const struct copy_key *, const struct copy_key *top);

/* Only while it is whole.  They leave with the next copy_flush().  A deal is -ESTALE unless
 * `after', which is under way or NULL, is carried out before it. */
void copy_deal(struct copy *, struct copy_ask *, const struct copy_ask *after, struct slice user,
    struct slice message, struct slice items);
void copy_barrier(struct copy *, struct copy_ask *);
/* These files have a ttl: once it is done, the leader has refreshed those that were there. */
void copy_renew(struct copy *, struct copy_ask *, const uint64_t *files, unsigned n);
void copy_cancel(struct copy *, struct copy_ask *); /* one that isn't under way is fine */
void copy_pass(struct copy *, struct copy_ask *from, struct copy_ask *to); /* who is told of it */
void copy_flush(struct copy *);

#endif

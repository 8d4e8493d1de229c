/*
 * compact.h: gives the free space in the database file back, while the daemon runs.
 *
 * LMDB never shrinks its file, and it reuses the oldest free page first.  A large free space
 * therefore also costs disk writes: each commit dirties pages that the last ones did not.
 *
 * A thread copies the database to a second directory in short transactions, and then copies the
 * keys that have changed meanwhile.  The event loop copies the last few keys and exchanges the
 * two directories.  Until that exchange, a crash or an error only discards the copy.
 */
#ifndef STORE_COMPACT_H
#define STORE_COMPACT_H

#include <uv.h>

#include "base/buf.h"
#include "base/limits.h"
#include "store/store.h"

#define COMPACT_SUFFIX ".compact" /* of the second directory */

enum compact_state {
	COMPACT_NEW,	  /* a crash may have left a copy */
	COMPACT_IDLE,	  /* no thread runs */
	COMPACT_COPYING,  /* the keys in order */
	COMPACT_CHASING,  /* only changed keys are left */
	COMPACT_REMOVING, /* the old file, or an abandoned copy */
};

struct compactor {
	struct store *store; /* borrowed */
	char path[LIMIT_PATH], copy_path[LIMIT_PATH];
	uv_loop_t *loop;
	uv_work_t work;
	enum compact_state state;
	uint64_t next_ns; /* when the free space is measured again */
	struct buf changed; /* keys, as store->changed; since the current step began */
	unsigned n_chases;
	bool switched; /* to a copy, since the last tick */
	void (*closed)(void *);
	void *closed_arg;
	/* The thread's, during a step. */
	struct store_txn *from;
	struct buf stale; /* keys that changed before `from' began */
	struct store *copy;
	uint64_t map_bytes;
	uint8_t last_key[STORE_KEY_MAX]; /* keys up to this one are in the copy */
	size_t last_len;
	bool has_all; /* or all keys are */
	int err;
};

/* `path' is the database's directory. */
void compactor_init(struct compactor *, uv_loop_t *, struct store *, const char *path);
bool compactor_tick(struct compactor *); /* true: the store has a new file since the last tick */
/* Abandons a copy.  Calls cb when no thread is busy with it, possibly at once. */
void compactor_close(struct compactor *, void (*cb)(void *), void *arg);

#endif

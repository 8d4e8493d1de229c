/*
 * writeback.h: what a store has written for good goes to the disk soon, in small pieces.
 *
 * Nobody needs it there: a store is derived.  But the kernel writes it some day all the same,
 * and then all at once, and the log's next write waits behind that.  For good is what the file
 * has grown by, large values, and all that is committed beside a long reader, for whom LMDB uses
 * no page again.  Other pages are left to the kernel: they are used again and again, and to write
 * them each time takes a quarter of the rate from many writers.
 *
 * LMDB doesn't say where it has put what.  So for the last two all of the file is gone through,
 * which costs little where it is clean.
 */
#ifndef STORE_WRITEBACK_H
#define STORE_WRITEBACK_H

#include <stdatomic.h>
#include <uv.h>

#include "store/store.h"

struct writeback {
	/* Borrowed; set by who embeds this. */
	uv_loop_t *loop;
	struct store *store;
	/* The rest is writeback.c's. */
	uv_work_t work;
	int fd;		   /* of the file, while it runs */
	uint64_t from, to; /* the last pass; 0: the file is yet to be looked at */
	uint64_t piece;	   /* bytes at once */
	int err;	   /* the disk's */
	bool running;
	atomic_bool stop;
	void (*closed)(void *);
	void *closed_arg;
};

void writeback_tick(struct writeback *);
void writeback_close(struct writeback *, void (*cb)(void *), void *arg); /* cb maybe at once */

#endif

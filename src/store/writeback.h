/*
 * writeback.h: what a store's file has grown by goes to the disk soon, in small pieces.
 *
 * Nobody needs it there: a store is derived.  But the kernel writes it some day all the same,
 * and then all at once, and the log's next write waits behind that.  Pages that are used again
 * are left to the kernel: they would be written many times.  Who embeds this says when a piece is
 * least in the way.
 */
#ifndef STORE_WRITEBACK_H
#define STORE_WRITEBACK_H

#include <uv.h>

#include "store/store.h"

struct writeback {
	/* Borrowed; set by who embeds this. */
	uv_loop_t *loop;
	struct store *store;
	/* The rest is writeback.c's. */
	uv_work_t work;
	int fd;		   /* of the file, while it runs */
	uint64_t from, to; /* the last piece; 0: the file is yet to be looked at */
	bool running;
	void (*closed)(void *);
	void *closed_arg;
};

void writeback_tick(struct writeback *);
void writeback_close(struct writeback *, void (*cb)(void *), void *arg); /* cb maybe at once */

#endif

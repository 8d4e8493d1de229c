/*
 * scan.h: is the store on this host's disk still what was written?
 *
 * A start looks at all of it, unless that takes too long (LIMIT_AUDIT_BYTES).  From time
 * to time, and after such a start at once, a thread does (store/audit.h).
 */
#ifndef STORE_SCAN_H
#define STORE_SCAN_H

#include <uv.h>

#include "store/store.h"

struct scan {
	/* Set by who embeds this. */
	uv_loop_t *loop;
	struct store *store;
	void (*damaged)(void *ctx);
	void *ctx;
	bool has_passed; /* read only: an audit in this process has found the store intact */
	/* The rest is scan.c's. */
	uint64_t next_ns;
	uv_work_t work;
	struct audit *audit;
	bool begun, running;
	bool stale; /* what is being read is another store's by now */
	int err;    /* of the audit */
	void (*closed)(void *);
	void *closed_arg;
};

void scan_tick(struct scan *);
void scan_again(struct scan *); /* soon: the store was replaced */
/* cb when no thread is busy with it any more, maybe at once. */
void scan_close(struct scan *, void (*cb)(void *), void *arg);

#endif

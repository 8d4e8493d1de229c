/*
 * copy_internal.h: between link.c, which talks to govfsd, and keys.c, which has the keys.
 */
#ifndef COPY_INTERNAL_H
#define COPY_INTERNAL_H

#include "base/stream.h"
#include "copy/copy.h"

struct copy {
	struct copy_conf conf;
	struct copy_status status;
	struct copy_key *keys; /* uthash, by path */
	bool missed;	       /* something differs from what there was, while all keys come */
	bool unfinished;       /* files are still to become keys */

	struct stream stream;
	bool connected;
	bool said_bye;
	uv_timer_t again;
	uint64_t down_ns;	  /* clock_now_ns() since when it isn't whole; 0 */
	uint64_t tree_ns, told_ns; /* the tree's time, and when that was */
	struct copy_ask *asks;	  /* uthash, by id */
	uint64_t last_id;
	struct copy_ask adoption;
	uint64_t adopt_ns; /* not before that, after a failure */
};

/* All keys are about to come; they have. */
void keys_compare_begin(struct copy *);
void keys_compare_end(struct copy *);
/* Takes events, of that deal if it is this door's.  False: they make no sense. */
bool keys_take(struct copy *, struct reader *, struct copy_ask *);

#endif

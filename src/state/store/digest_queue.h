/*
 * digest_queue.h: short keys and values that have yet to be added to a digest, or subtracted.
 *
 * The order of those steps does not matter, and digest_hash_many() takes half the time of
 * separate hashes.  A zeroed queue is empty.
 */
#ifndef STORE_DIGEST_QUEUE_H
#define STORE_DIGEST_QUEUE_H

#include "store/digest.h"

enum { DIGEST_QUEUE_PAIRS = 32, DIGEST_QUEUE_BYTES = 4096 };

typedef void digest_step_fn(struct digest *, const uint8_t hash[DIGEST_LEN]);

struct digest_queue {
	size_t n_pairs, n_bytes;
	struct digest_pair pairs[DIGEST_QUEUE_PAIRS]; /* point into `bytes' */
	digest_step_fn *steps[DIGEST_QUEUE_PAIRS];    /* digest_add() or digest_sub() */
	uint8_t bytes[DIGEST_QUEUE_BYTES];
};

/* Copies the key and the value, which must fit in an empty queue.  Flushes a full queue first. */
void digest_queue_push(struct digest_queue *, struct digest *, digest_step_fn *, struct slice key,
    struct slice value);
void digest_queue_flush(struct digest_queue *, struct digest *);
void digest_queue_discard(struct digest_queue *);

#endif

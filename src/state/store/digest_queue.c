/*
 * digest_queue.c: see digest_queue.h.
 */
#include "config.h"

#include "store/digest_queue.h"

#include <assert.h>

void
digest_queue_push(struct digest_queue *q, struct digest *d, digest_step_fn *step, struct slice key,
    struct slice value)
{
	const size_t len = key.len + value.len;

	assert(len <= DIGEST_QUEUE_BYTES);
	if (q->n_pairs == DIGEST_QUEUE_PAIRS || len > DIGEST_QUEUE_BYTES - q->n_bytes)
		digest_queue_flush(q, d);
	q->pairs[q->n_pairs].key = slice_copy(q->bytes + q->n_bytes, key);
	q->pairs[q->n_pairs].value = slice_copy(q->bytes + q->n_bytes + key.len, value);
	q->steps[q->n_pairs++] = step;
	q->n_bytes += len;
}

void
digest_queue_flush(struct digest_queue *q, struct digest *d)
{
	if (q->n_pairs == 0)
		return;
	digest_hash_many(q->pairs, q->n_pairs);
	for (size_t i = 0; i < q->n_pairs; i++)
		q->steps[i](d, q->pairs[i].hash);
	digest_queue_discard(q);
}

void
digest_queue_discard(struct digest_queue *q)
{
	q->n_pairs = q->n_bytes = 0;
}

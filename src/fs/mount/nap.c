/*
 * nap.c: touches are counted by the second.
 */
#include "config.h"

#include "mount/nap.h"

#include "base/limits.h"

#define SECOND_MS UINT64_C(1000)
/* So many times what a nap finds on average are callers who wake together: a pause follows. */
#define BURST 4

void
nap_touched(struct nap *n, uint32_t tid, uint64_t now_ms)
{
	struct nap_thread *t = &n->threads[tid % NAP_THREADS];

	if (t->tid == tid && now_ms - t->touched_ms <= 2 * LIMIT_NAP_MS + 1) {
		nap_never(n, now_ms);
		return;
	}
	*t = (struct nap_thread){tid, now_ms};
	if (now_ms - n->counted_ms >= SECOND_MS) {
		n->n_last = (unsigned)(n->n_touches * SECOND_MS / (now_ms - n->counted_ms));
		n->counted_ms = now_ms;
		n->n_touches = 0;
	}
	n->n_touches++;
}

void
nap_never(struct nap *n, uint64_t now_ms)
{
	n->n_last = 0;
	n->counted_ms = now_ms;
	n->n_touches = 0;
}

bool
nap_pays(const struct nap *n, unsigned n_taken)
{
	return n->n_last >= LIMIT_NAP_TOUCHES && n_taken > 0 &&
	    n_taken * SECOND_MS < (uint64_t)BURST * n->n_last * LIMIT_NAP_MS;
}

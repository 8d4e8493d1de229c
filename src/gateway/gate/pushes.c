/*
 * pushes.c: see pushes.h.  A revision is reported once, when its notifications have ceased.
 */
#include "config.h"

#include "gate/pushes.h"

#include <stdlib.h>

#include "base/clock.h"
#include "gate/gate_internal.h"

#define QUIET_NS NS_PER_S

struct traced_push {
	uint64_t rev; /* 0: the slot is free */
	uint32_t n_notifications;
	uint64_t began_ns, last_ns; /* when the revision arrived; its latest notification */
};

/* It exists only while a slot is in use, so that untraced revisions cost nothing. */
struct gate_pushes {
	struct traced_push slots[DOORWAY_TRACED_REVS];
};

static void
report_push(struct gate *g, struct traced_push *p)
{
	if (p->n_notifications > 0)
		copy_report_push(g->copy, p->rev, p->n_notifications, p->last_ns);
	*p = (struct traced_push){0};
}

void
gate_pushes_expect(void *gate, uint64_t rev)
{
	struct gate *g = gate;
	struct traced_push *p;

	if (g->pushes == NULL)
		g->pushes = gate_allocate(sizeof(*g->pushes));
	p = &g->pushes->slots[rev % DOORWAY_TRACED_REVS];
	report_push(g, p);
	p->rev = rev;
	p->began_ns = clock_now_ns();
}

void
gate_count_traced_push(struct gate *g, uint64_t rev)
{
	struct traced_push *p = &g->pushes->slots[rev % DOORWAY_TRACED_REVS];

	if (p->rev != rev || rev == 0)
		return;
	p->n_notifications++;
	p->last_ns = clock_now_ns();
}

static bool
is_push_over(const struct traced_push *p, uint64_t now_ns)
{
	return now_ns - p->began_ns > LIMIT_TRACED_S * NS_PER_S ||
	    (p->n_notifications > 0 && now_ns - p->last_ns > QUIET_NS);
}

void
gate_pushes_tick(struct gate *g)
{
	const uint64_t now_ns = clock_now_ns();
	unsigned n_waiting = 0;

	if (g->pushes == NULL)
		return;
	for (unsigned i = 0; i < DOORWAY_TRACED_REVS; i++) {
		struct traced_push *p = &g->pushes->slots[i];

		if (p->rev != 0 && is_push_over(p, now_ns))
			report_push(g, p);
		n_waiting += p->rev != 0;
	}
	if (n_waiting == 0) {
		free(g->pushes);
		g->pushes = NULL;
	}
}

/*
 * admission.c: hosts ask the leader, and it admits them in turns.
 */
#include "config.h"

#include "engine/admission.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/metric.h"
#include "group/services.h"

static void tell_leader(struct admission *);
static void requeue_member(struct admission *, uint64_t member, bool waits);
static void end_turn(struct admission *);
static void admit_first(struct admission *);

void
admission_ask(struct admission *a, struct engine_admission *own)
{
	a->own = own;
	a->is_told = a->is_admitted = false;
	group_wake(a->group);
}

uint64_t
admission_turn(struct admission *a)
{
	struct engine_admission *own = a->own;
	uint64_t now;

	if (!a->is_told)
		tell_leader(a);
	if (a->admitted_ns != 0 && clock_now_ns() - a->admitted_ns > LIMIT_ADMITTED_MS * NS_PER_MS)
		requeue_member(a, a->queue[0], false);
	now = a->n_queue > 0 ? clock_now_ns() : UINT64_MAX;
	while (a->n_queue > 0 && a->admitted_ns == 0 && now >= a->paused_ns)
		admit_first(a);
	if (own != NULL && a->is_admitted) {
		a->own = NULL;
		own->done(own);
	}
	return now < a->paused_ns ? a->paused_ns - now : 0;
}

void
admission_small(struct admission *a)
{
	a->is_shared = true;
}

void
admission_leader(struct admission *a)
{
	a->n_queue = 0;
	a->admitted_ns = a->paused_ns = 0;
	a->is_told = a->own == NULL;
}

void
admission_frame(struct admission *a, uint64_t member, enum group_frame type, struct reader *r)
{
	bool waits = type == FRAME_ADMIT && reader_u8(r) != 0;

	if (!reader_done(r))
		return;
	if (type == FRAME_ADMIT && group_term_led(a->group) != 0)
		requeue_member(a, member, waits);
	else if (type == FRAME_ADMITTED && member == group_leader_id(a->group))
		a->is_admitted = true;
	group_wake(a->group);
}

static void
tell_leader(struct admission *a)
{
	uint64_t leader = group_leader_id(a->group);

	if (group_term_led(a->group) != 0) {
		requeue_member(a, group_conf(a->group)->self, a->own != NULL);
		a->is_told = true;
	} else if (group_connected(a->group, leader)) {
		buf_u8(group_frame(a->group), a->own != NULL);
		a->is_told = group_send(a->group, leader, FRAME_ADMIT) == 0;
	}
}

/* It loses its place, and gets the last one if it waits. */
static void
requeue_member(struct admission *a, uint64_t member, bool waits)
{
	unsigned n = 0;

	if (a->admitted_ns != 0 && a->queue[0] == member)
		end_turn(a);
	for (unsigned i = 0; i < a->n_queue; i++)
		if (a->queue[i] != member)
			a->queue[n++] = a->queue[i];
	if (waits && n < LIMIT_MEMBERS)
		a->queue[n++] = member;
	a->n_queue = n;
}

/* With its pause no turn is longer than the others reckon with. */
static void
end_turn(struct admission *a)
{
	uint64_t now = clock_now_ns();

	if (a->is_shared) {
		a->paused_ns = MIN(now + (now - a->admitted_ns),
		    a->admitted_ns + LIMIT_ADMITTED_MS * NS_PER_MS);
		metric_add(METRIC_large_shared, 1);
	}
	a->admitted_ns = 0;
}

static void
admit_first(struct admission *a)
{
	uint64_t member = a->queue[0];

	a->admitted_ns = clock_now_ns();
	a->is_shared = false;
	if (member == group_conf(a->group)->self) {
		a->is_admitted = true;
		return;
	}
	(void)group_frame(a->group);
	if (group_send(a->group, member, FRAME_ADMITTED) != 0)
		requeue_member(a, member, false);
}

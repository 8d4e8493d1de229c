/*
 * share.c: as many pieces as leave no queue behind them.
 */
#include "config.h"

#include "catchup/share.h"

#include <assert.h>

#include "base/clock.h"

/* What others wait for us at most, about. */
#define QUEUE_NS (6 * NS_PER_MS)
/* The way may be a longer one by then: once in that time it is looked at empty. */
#define BASE_NS (10 * NS_PER_S)

/* Busy hosts answer late, too.  But a queue has all of so many behind it. */
#define LATE_PIECES 16

static void judge_queue(struct link_share *);
static void find_base(struct link_share *);

void
share_begin(struct link_share *s)
{
	*s = (struct link_share){.may = 1};
	find_base(s);
}

/* Those that are under way were not alone. */
static void
find_base(struct link_share *s)
{
	s->kept = s->may;
	s->may = 1;
	s->left = s->n + 2;
	s->fastest_ns = UINT64_MAX;
}

void
share_lost(struct link_share *s)
{
	s->n = s->n_old = 0;
	s->may = s->kept != 0 ? s->kept : s->may;
	find_base(s);
}

bool
share_may(const struct link_share *s)
{
	return s->n < s->may;
}

void
share_asked(struct link_share *s, uint64_t now_ns)
{
	assert(s->n < SHARE_PIECES);
	s->asked_ns[(s->first + s->n++) % SHARE_PIECES] = now_ns;
}

void
share_came(struct link_share *s, uint64_t now_ns)
{
	uint64_t took_ns = now_ns - s->asked_ns[s->first];

	assert(s->n > 0);
	s->first = (s->first + 1) % SHARE_PIECES;
	s->n--;
	if (s->n_old > 0) {
		s->n_old--;
		return;
	}
	if (took_ns < s->fastest_ns)
		s->fastest_ns = took_ns;
	if (--s->left > 0)
		return;
	if (s->kept != 0) {
		s->base_ns = s->fastest_ns;
		s->based_ns = now_ns;
		s->may = s->kept;
		s->kept = 0;
	} else if (now_ns - s->based_ns > BASE_NS) {
		find_base(s);
		return;
	}
	judge_queue(s);
}

static void
judge_queue(struct link_share *s)
{
	uint64_t queue_ns;

	if (s->fastest_ns < s->base_ns)
		s->base_ns = s->fastest_ns;
	queue_ns = s->fastest_ns - s->base_ns;
	s->left = s->may + 1;
	s->n_late += s->left;
	if (queue_ns >= QUEUE_NS / 2 && s->n_late < LATE_PIECES)
		return;
	if (queue_ns > QUEUE_NS) {
		s->full = true;
		s->n_old = s->n;
		s->may = (unsigned)(s->may * (s->base_ns + QUEUE_NS / 2) /
		    s->fastest_ns);
	} else if (queue_ns < QUEUE_NS / 2) {
		s->may += s->full ? s->may / 16 + 1 : s->may / 2 + 1;
	}
	if (s->may == 0)
		s->may = 1;
	if (s->may > SHARE_PIECES)
		s->may = SHARE_PIECES;
	s->left = s->may + 1;
	s->n_late = 0;
	s->fastest_ns = UINT64_MAX;
}

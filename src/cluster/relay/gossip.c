/*
 * gossip.c: hosts' reports (reports/reports.h) on their way.
 */
#include "config.h"

#include "base/clock.h"
#include "relay/relay_internal.h"
#include "reports/reports.h"

void
gossip_turn(struct relay *r)
{
	uint64_t now;
	struct buf *b;

	if (!reports_have_news(r->reports))
		return;
	now = clock_now_ns();
	if (now - r->gossiped_ns < LIMIT_PASS_ON_MS * NS_PER_MS)
		return;
	r->gossiped_ns = now;
	b = relay_begin(r);
	reports_give(r->reports, REPORTS_UP, b);
	if (b->len > 0 && buf_error(b) == 0)
		engine_send_reports(r->engine, buf_slice(b));
	b = relay_begin(r);
	reports_give(r->reports, REPORTS_DOWN, b);
	relay_tell_all(r, RELAY_REPORTS_DOWN, b);
}

/* What makes no sense is no reason to lose a link that changes go by. */
void
gossip_from_above(void *relay, struct slice said)
{
	(void)reports_take(((struct relay *)relay)->reports, REPORTS_DOWN, said, clock_now_ns());
}

void
gossip_from_below(struct follower *f, struct slice said)
{
	(void)reports_take(f->relay->reports, REPORTS_UP, said, clock_now_ns());
}

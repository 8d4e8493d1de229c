/*
 * moves.c: since when no path walk goes by a name that the view has taken away.
 *
 * The kernel moves or drops a name of its own when the thread that has asked for that gets a
 * processor again, which on a busy host may be seconds after its answer.  Walks go by the old
 * name until then, and their OPEN comes later still.  Only strict mounts care
 * (govfs-consistency(7) O4).
 */
#include "config.h"

#include <sys/param.h>

#include "base/clock.h"
#include "caller/caller.h"
#include "requests/requests.h"

static uint64_t done_ns(struct requests *);

void
moves_told(struct requests *rq, fuse_req_t req)
{
	/* The view has moved since the last tick, and perhaps long before this answer. */
	if (rq->strict)
		tid_of(rq, fuse_req_ctx(req)->pid)->moves_ns = rq->moves.ticked_ns;
}

/* Ticks are counted, not the clock's time: an OPEN may wait for a daemon that stands still. */
void
moves_tick(struct requests *rq, unsigned tick_ms)
{
	struct moves *m = &rq->moves;

	if (!rq->strict)
		return;
	m->ticked_ns = clock_now_ns();
	m->waited_ms += tick_ms;
	if (m->waited_ms < LIMIT_WALK_MS)
		return;
	m->waited_ms = 0;
	m->walked_ns = m->done_ns;
	m->done_ns = done_ns(rq);
}

/* Its answer has woken each thread: one that sleeps again, or is gone, has done its part. */
static uint64_t
done_ns(struct requests *rq)
{
	uint64_t now = rq->moves.ticked_ns, done = now;

	for (struct tid *t = rq->tids; t != NULL; t = t->hh.next) {
		if (t->moves_ns != 0 && now - t->moves_ns < LIMIT_STARVED_MS * NS_PER_MS &&
		    caller_runnable(t->tid))
			done = MIN(done, t->moves_ns);
		else
			t->moves_ns = 0;
	}
	return done;
}

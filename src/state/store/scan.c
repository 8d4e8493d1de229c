/*
 * scan.c: all of the store is read, beside the daemon's work.
 */
#include "config.h"

#include "store/scan.h"

#include <errno.h>

#include "base/clock.h"
#include "base/limits.h"
#include "store/audit.h"

static void
scan_work(uv_work_t *work)
{
	struct scan *s = work->data;

	s->err = audit_run(s->audit);
}

static void
scan_done(uv_work_t *work, int status)
{
	struct scan *s = work->data;

	audit_end(s->audit);
	s->running = false;
	s->next_ns = clock_now_ns() + LIMIT_SCAN_S * NS_PER_S;
	if (s->closed != NULL)
		s->closed(s->closed_arg);
	else if (s->stale)
		s->next_ns = 0;
	else if (s->err == 0)
		s->has_passed = true;
	else if (s->err == -EUCLEAN)
		s->damaged(s->ctx);
	s->stale = false;
}

void
scan_again(struct scan *s)
{
	s->begun = true;
	s->stale = s->running;
	s->next_ns = 0;
}

void
scan_tick(struct scan *s)
{
	if (!s->begun && audit_was_done(s->store)) {
		s->has_passed = true;
		s->next_ns = clock_now_ns() + LIMIT_SCAN_S * NS_PER_S;
	}
	s->begun = true;
	if (s->running || s->closed != NULL || clock_now_ns() < s->next_ns)
		return;
	s->audit = audit_begin(s->store);
	s->work.data = s;
	s->running = s->audit != NULL &&
	    uv_queue_work(s->loop, &s->work, scan_work, scan_done) == 0;
	if (!s->running)
		audit_end(s->audit);
}

void
scan_close(struct scan *s, void (*cb)(void *), void *arg)
{
	s->closed = cb;
	s->closed_arg = arg;
	/* Programs wait for the next daemon meanwhile, and nobody renews their session. */
	if (s->running)
		audit_stop(s->audit);
	else
		cb(arg);
}

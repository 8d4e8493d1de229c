/*
 * aged_session.c: linked into a copy of govfsd, whose sessions then number their requests from just
 * below 2^32.  See aged_counters.t.
 */
#include "config.h"

#include "session/session_internal.h"

enum { REQUESTS_LEFT = 150 };

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*) */
void __real_order_restart(struct session *);
void __wrap_order_restart(struct session *);

void
__wrap_order_restart(struct session *s)
{
	__real_order_restart(s);
	s->next_seq = s->done_below = (UINT64_C(1) << 32) - REQUESTS_LEFT;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*) */

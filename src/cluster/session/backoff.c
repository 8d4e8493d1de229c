/*
 * backoff.c: spreads out the new sessions of a fleet that has overloaded its voters.
 *
 * Ending and opening a session costs far more than renewing it.  If thousands of hosts retried at
 * once, their sessions would open too late to be used, and the overload would sustain itself.
 */
#include "config.h"

#include "base/log.h"
#include "session/session_internal.h"
#include "tree/tree.h"

/* The longest delay starts at 1 ms per host.  Fewer hosts cannot overload the voters. */
enum { BACKOFF_MIN_HOSTS = 100, BACKOFF_DOUBLINGS = 3 };
/* After this many TTLs without a timeout, the next one counts as the first. */
enum { BACKOFF_RESET_TTLS = 6 };

/* 0 on a Raft member: those are few, and an operator needs them first. */
static unsigned
count_competing_hosts(struct engine *engine)
{
	struct store_txn *txn = store_begin(engine_store(engine), STORE_READ);
	struct tree_member m;
	unsigned n = 0;

	if (tree_member_get(txn, engine_self(engine), &m) && m.observes) {
		for (uint64_t id = 0; tree_member_next(txn, id, &id, &m);)
			n++;
	}
	store_abort(txn);
	return n;
}

bool
session_back_off(struct session *s)
{
	const uint64_t now = clock_now_ns();
	uint64_t n_hosts, ms;

	if (now > s->retry_ns + BACKOFF_RESET_TTLS * s->keep.ttl_ns)
		s->n_timeouts = 0;
	if (s->n_timeouts < BACKOFF_DOUBLINGS + 2)
		s->n_timeouts++;
	s->retry_ns = now;
	n_hosts = s->n_timeouts == 1 ? 0 : count_competing_hosts(s->engine);
	if (n_hosts < BACKOFF_MIN_HOSTS)
		return false;
	ms = 1 + s->id % (n_hosts << (s->n_timeouts - 2)); /* the ID is random */
	log_info("session: timed out repeatedly; opening a new session in %llu ms",
	    (unsigned long long)ms);
	s->retry_ns += ms * NS_PER_MS;
	session_wake(s);
	return true;
}

/*
 * upstream.c: see upstream.h.
 */
#include "config.h"

#include "relay/upstream.h"

#include "base/clock.h"
#include "base/limits.h"

/* Between two rounds in which everybody was asked: doubled up to the second. */
#define ROUND_MS 100
#define ROUND_MAX_MS 3200
/* One that is near is reached within that, also while another govfsd takes over there; in
 * the next round they may all be far. */
#define REACHED_MS 400
/* Who is sent away asks all others within that, though some are silent. */
#define INSISTS_MS 30000

static bool was_asked(const struct upstream *, uint64_t id);
static bool may_insist(const struct upstream *);
static uint64_t pick_host(const struct upstream *, const struct upstream_host *, unsigned n,
    enum upstream_kind, uint32_t random);

uint64_t
upstream_next(struct upstream *u, const struct upstream_host *hosts, unsigned n,
    uint64_t now_ns, uint32_t random)
{
	uint64_t ms = (uint64_t)ROUND_MS << u->n_rounds;

	if (u->host != 0 || now_ns < u->wait_ns)
		return 0;
	if (may_insist(u)) {
		u->n_leader++;
		u->host = u->vain[(u->n_vain - 1) % UPSTREAM_VAIN];
	}
	while (u->n_offers > 0 && u->host == 0) {
		uint64_t id = u->offers[--u->n_offers];

		u->host = was_asked(u, id) ? 0 : id;
		u->asked = UPSTREAM_OBSERVER;
	}
	for (int kind = UPSTREAM_VOTER; kind <= UPSTREAM_OBSERVER && u->host == 0; kind++) {
		u->asked = (enum upstream_kind)kind;
		if (kind == UPSTREAM_LEADER && u->n_leader++ > 0)
			continue;
		u->host = pick_host(u, hosts, n, u->asked, random);
	}
	u->heard_ns = now_ns;
	if (u->host != 0)
		return u->host;
	u->n_vain = u->n_leader = 0;
	u->answered = false;
	if (ms < ROUND_MAX_MS)
		u->n_rounds++;
	u->wait_ns = now_ns + ms * NS_PER_MS;
	return 0;
}

static bool
was_asked(const struct upstream *u, uint64_t id)
{
	for (unsigned i = 0; i < u->n_vain && i < UPSTREAM_VAIN; i++) {
		if (u->vain[i] == id)
			return true;
	}
	return false;
}

/* Who leads sends everybody away who can have others; but no other one that votes has
 * answered: they may be behind a firewall. */
static bool
may_insist(const struct upstream *u)
{
	return u->asked == UPSTREAM_LEADER && u->n_leader == 1 && u->n_vain > 0 && !u->answered;
}

static uint64_t
pick_host(const struct upstream *u, const struct upstream_host *hosts, unsigned n,
    enum upstream_kind kind, uint32_t random)
{
	for (unsigned i = 0; i < n; i++) {
		const struct upstream_host *h = &hosts[(i + random) % n];

		/* Who leads now may have fed this host, and sent it away for that. */
		if (h->kind == kind && (kind == UPSTREAM_LEADER || !was_asked(u, h->id)))
			return h->id;
	}
	return 0;
}

void
upstream_heard(struct upstream *u, uint64_t now_ns)
{
	u->heard_ns = now_ns;
	u->n_rounds = u->n_vain = u->n_offers = u->n_leader = 0;
	u->answered = false;
	u->asked = UPSTREAM_OBSERVER; /* what it says later is no answer */
}

bool
upstream_is_silent(const struct upstream *u, bool reached, uint64_t now_ns)
{
	uint64_t ms = reached || u->n_rounds > 0 ? LIMIT_FEED_SILENT_MS : REACHED_MS;

	return u->host != 0 && now_ns - u->heard_ns > ms * NS_PER_MS;
}

unsigned
upstream_most(const struct upstream_place *p)
{
	return p->leads && p->others && !p->insists ? 0 : LIMIT_FOLLOWERS;
}

void
upstream_sent_away(struct upstream_away *a, uint64_t id, uint64_t now_ns)
{
	unsigned i = a->n++ % UPSTREAM_VAIN;

	a->id[i] = id;
	a->ns[i] = now_ns;
}

bool
upstream_insists(const struct upstream_away *a, uint64_t id, uint64_t now_ns)
{
	for (unsigned i = 0; i < UPSTREAM_VAIN; i++) {
		if (a->id[i] == id && now_ns - a->ns[i] < INSISTS_MS * NS_PER_MS)
			return true;
	}
	return false;
}

bool
upstream_takes(const struct upstream_place *p, uint64_t id)
{
	for (unsigned i = 0; i < p->n_path; i++) {
		if (p->path[i] == id)
			return false;
	}
	return !p->held && !p->lost && p->n_path <= LIMIT_FEED_DEPTH &&
	    p->n_followers < upstream_most(p);
}

void
upstream_leave(struct upstream *u, const uint64_t *offers, unsigned n)
{
	if (u->host != 0)
		u->vain[u->n_vain++ % UPSTREAM_VAIN] = u->host;
	u->host = 0;
	u->n_offers = 0;
	u->answered |= u->asked == UPSTREAM_VOTER && n > 0;
	while (n > 0 && u->n_offers < UPSTREAM_OFFERS)
		u->offers[u->n_offers++] = offers[--n];
}

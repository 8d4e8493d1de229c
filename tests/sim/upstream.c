/*
 * upstream.c: thousands of hosts find who feeds them, under a seed.
 *
 * upstream.t [FIRST_SEED [COUNT]]
 *
 * Each decides by relay/upstream.h alone, at its own ticks.  All begin at once; then
 * some die, the leader among them, and come back; then whoever feeds most.  Within
 * bounded time everybody who lives has to be fed, nobody by himself, and nobody feeds
 * more than he can.  Left out: what is fed, and how long that takes.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/limits.h"
#include "tests/random.h"
#include "relay/upstream.h"
#include "tests/seeds.h"

enum { HOSTS = 2000, VOTERS = 3, WALLED = 10, TICK_MS = 50, SEEDS_IN_CHECK = 3 };

struct host {
	struct upstream up;
	struct upstream_away away;
	bool alive;
	bool walled; /* it reaches the gate, and nobody else */
	bool insists;
	unsigned feeds_it; /* index of the host that has taken it; HOSTS: none */
	unsigned followers[LIMIT_FOLLOWERS]; /* the newest is the last */
	unsigned n_followers, n_named;
};

static struct host hosts[HOSTS];
static struct upstream_host known[HOSTS];
static struct random rng;
static uint64_t now_ns;
static unsigned leader, gate, n_dials, n_walled;

static uint64_t
id_of(unsigned host)
{
	return host + 1;
}

static void
hang_up(unsigned i)
{
	struct host *h = &hosts[i], *by = &hosts[h->feeds_it];
	unsigned k = 0;

	if (h->feeds_it == HOSTS)
		return;
	while (by->followers[k] != i)
		k++;
	memmove(by->followers + k, by->followers + k + 1,
	    (--by->n_followers - k) * sizeof(by->followers[0]));
	h->feeds_it = HOSTS;
}

static void
leave(unsigned i, const uint64_t *offers, unsigned n)
{
	hang_up(i);
	upstream_leave(&hosts[i].up, offers, n);
}

/* Itself and those that it follows; false: they don't lead to one that votes. */
static bool
path_of(unsigned i, uint64_t ret[LIMIT_FEED_DEPTH + 1], unsigned *ret_n)
{
	for (*ret_n = 0; i != HOSTS && hosts[i].alive; i = hosts[i].feeds_it) {
		if (*ret_n == LIMIT_FEED_DEPTH + 1)
			return false;
		ret[(*ret_n)++] = id_of(i);
		if (i < VOTERS)
			return true;
	}
	return false;
}

/* As relay.c names them. */
static unsigned
others_than(unsigned asked, unsigned by, uint64_t ret[UPSTREAM_OFFERS])
{
	struct host *h = &hosts[asked];
	unsigned n = 0, first = h->n_named++;

	for (unsigned v = 0; v < VOTERS && asked == leader; v++) {
		if (hosts[v].alive && v != leader)
			ret[n++] = id_of(v);
	}
	for (unsigned k = 0; k < h->n_followers && n < UPSTREAM_OFFERS; k++) {
		unsigned other = h->followers[(first + k) % h->n_followers];

		if (other != by)
			ret[n++] = id_of(other);
	}
	return n;
}

static void
dial(unsigned i, unsigned to)
{
	uint64_t path[LIMIT_FEED_DEPTH + 1], offers[UPSTREAM_OFFERS];
	struct host *h = &hosts[to];
	struct upstream_place p = {.n_followers = h->n_followers,
	    .leads = to == leader,
	    .others = true,
	    .insists = upstream_insists(&h->away, id_of(i), now_ns),
	    .path = path};

	n_dials++;
	if (!h->alive || (hosts[i].walled && to != gate))
		return; /* until it is given up as silent */
	p.lost = !path_of(to, path, &p.n_path);
	if (upstream_takes(&p, id_of(i))) {
		h->followers[h->n_followers++] = i;
		hosts[i].feeds_it = to;
		hosts[i].insists = p.leads && p.insists;
	} else {
		upstream_sent_away(&h->away, id_of(i), now_ns);
		leave(i, offers, others_than(to, i, offers));
	}
}

/* Who leads now has no time for as many. */
static void
have_fewer(void)
{
	const struct upstream_place p = {.leads = true, .others = true};
	struct host *h = &hosts[leader];
	uint64_t offers[UPSTREAM_OFFERS];
	unsigned k = 0, i;

	while (k < h->n_followers && hosts[h->followers[k]].insists)
		k++;
	if (k == h->n_followers || h->n_followers <= upstream_most(&p))
		return;
	i = h->followers[k];
	upstream_sent_away(&h->away, id_of(i), now_ns);
	leave(i, offers, others_than(leader, i, offers));
}

static void
tick(unsigned i)
{
	uint64_t path[LIMIT_FEED_DEPTH + 1];
	struct host *h = &hosts[i];
	unsigned n;

	if (upstream_is_silent(&h->up, h->feeds_it != HOSTS, now_ns))
		leave(i, NULL, 0);
	if (h->up.host == 0 && upstream_next(&h->up, known, HOSTS, now_ns,
	    (uint32_t)random_u64(&rng)) != 0)
		dial(i, (unsigned)h->up.host - 1);
	if (h->feeds_it == HOSTS || !path_of(h->feeds_it, path, &n))
		return;
	for (unsigned k = 0; k < n; k++) {
		if (path[k] == id_of(i)) {
			leave(i, NULL, 0);
			return;
		}
	}
	upstream_heard(&h->up, now_ns);
}

static bool
all_fed(void)
{
	uint64_t path[LIMIT_FEED_DEPTH + 1];
	unsigned n;

	for (unsigned i = VOTERS; i < HOSTS; i++)
		if (hosts[i].alive && !path_of(i, path, &n))
			return false;
	return true;
}

/* Does the leader feed nobody who hasn't asked for it? */
static bool
all_insist(void)
{
	for (unsigned k = 0; k < hosts[leader].n_followers; k++)
		if (!hosts[hosts[leader].followers[k]].insists)
			return false;
	return true;
}

/* Until all are fed, by the leader who reaches nobody else: the milliseconds that it took. */
static unsigned
settle(void)
{
	unsigned ms = 0;

	for (; ms < 60000 && !(all_fed() && all_insist()); ms += TICK_MS) {
		unsigned first = random_below(&rng, HOSTS);

		now_ns += TICK_MS * NS_PER_MS;
		if (ms % LIMIT_FEED_STATUS_MS == 0)
			have_fewer();
		for (unsigned k = 0; k < HOSTS; k++) {
			unsigned i = (first + k) % HOSTS;

			if (i >= VOTERS && hosts[i].alive)
				tick(i);
		}
	}
	return ms;
}

static void
end(unsigned i)
{
	hosts[i].alive = false;
	hang_up(i);
	while (hosts[i].n_followers > 0)
		hang_up(hosts[i].followers[0]);
}

static void
begin(unsigned i)
{
	hosts[i] = (struct host){.alive = true, .feeds_it = HOSTS};
}

static void
lead(unsigned i)
{
	leader = i;
	for (unsigned v = 0; v < VOTERS; v++)
		known[v].kind = v == i ? UPSTREAM_LEADER : UPSTREAM_VOTER;
}

static unsigned
deepest(void)
{
	uint64_t path[LIMIT_FEED_DEPTH + 1];
	unsigned n, most = 0;

	for (unsigned i = VOTERS; i < HOSTS; i++)
		if (hosts[i].alive && path_of(i, path, &n) && n > most)
			most = n;
	return most;
}

static void
check(uint64_t seed, const char *what)
{
	unsigned ms = settle();

	ok(all_fed(), "seed %llu: %s: all are fed", (unsigned long long)seed, what);
	ok(hosts[leader].n_followers <= n_walled,
	    "seed %llu: the leader feeds who has no other", (unsigned long long)seed);
	diag("%s: %u ms, %u dialled, %u deep, the leader feeds %u", what, ms, n_dials,
	    deepest(), hosts[leader].n_followers);
	n_dials = 0;
}

/* Some begin behind it. */
static void
wall(void)
{
	for (unsigned i = 0; i < WALLED; i++) {
		end(VOTERS + i);
		begin(VOTERS + i);
		hosts[VOTERS + i].walled = true;
	}
	n_walled = WALLED;
}

static void
run(uint64_t seed)
{
	random_init(&rng, seed);
	n_walled = 0;
	for (unsigned i = 0; i < HOSTS; i++) {
		known[i] = (struct upstream_host){id_of(i), UPSTREAM_OBSERVER};
		begin(i);
	}
	lead(0);
	check(seed, "all begin at once");
	end(0);
	lead(1);
	for (unsigned i = VOTERS; i < HOSTS; i++)
		if (random_below(&rng, 5) == 0)
			end(i);
	check(seed, "the leader and one in five are killed");
	for (unsigned i = 0; i < HOSTS; i++)
		if (!hosts[i].alive)
			begin(i);
	check(seed, "they come back");
	gate = leader;
	wall();
	check(seed, "some reach nobody but the leader");
	lead((gate + 1) % VOTERS);
	wall();
	check(seed, "another one leads, and they come back");
	lead(gate);
	check(seed, "it leads again");
	for (unsigned i = VOTERS; i < HOSTS; i++)
		if (hosts[i].n_followers > 0)
			end(i);
	check(seed, "all that feed others are killed");
}

int
main(int argc, char **argv)
{
	return run_seeds(argc, argv, SEEDS_IN_CHECK, run);
}

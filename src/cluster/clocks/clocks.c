/*
 * clocks.c: see clocks.h.
 */
#include "config.h"

#include "clocks/clocks.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "group/services.h"
#include "tree/tree.h"

/* How often a host says what its clock shows. */
#define TELL_MS 1000
/* A host that stood still hears old times first: it is no news before that has passed. */
#define WARN_MS 5000
#define APART_NS ((int64_t)(LIMIT_CLOCK_APART_MS * NS_PER_MS))
/* In 2225; entries say no time after 2262 (command/entry.c), and this has room for what a
 * host runs on after it has heard it. */
#define TIME_MAX (INT64_MAX - (INT64_C(1) << 60))

static void forget_strangers(struct clocks *);
static void warn_if_apart(struct clocks *, uint64_t now_ns);

/* ---- without clock, group or store ---- */

static int64_t
bounded_ns(uint64_t ns)
{
	return ns < TIME_MAX ? (int64_t)ns : TIME_MAX;
}

void
clocks_heard(struct clocks *c, uint64_t host, uint64_t wall_ns, uint64_t now_ns)
{
	unsigned i = 0;

	while (i < c->n && c->said[i].host != host)
		i++;
	if (i == LIMIT_MEMBERS)
		return;
	if (i == c->n)
		c->n++;
	c->said[i] = (struct clock){host, bounded_ns(wall_ns) - bounded_ns(now_ns)};
}

static int
clock_cmp(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return x < y ? -1 : x > y;
}

/*
 * The one in the middle.  Of two the earlier one, since a tree whose time has gone
 * ahead can't go back; but not one that is before the tree's time while the other isn't:
 * it is slow, or not set yet.
 */
static int64_t
middle_clock(int64_t *clocks, unsigned n, int64_t tree)
{
	int64_t low, high;

	qsort(clocks, n, sizeof(*clocks), clock_cmp);
	low = clocks[(n - 1) / 2];
	high = clocks[n / 2];
	return low < tree - APART_NS && high >= tree - APART_NS ? high : low;
}

/* Differences below the bound are no more than messages take, or clocks differ by. */
int64_t
clocks_apart(int64_t ahead_ns)
{
	return llabs(ahead_ns) <= APART_NS ? 0 : ahead_ns;
}

int64_t
clocks_own_ahead(const struct clocks *c, uint64_t wall_ns, uint64_t now_ns,
    uint64_t tree_ns)
{
	int64_t all[LIMIT_MEMBERS + 1], now = bounded_ns(now_ns), own = bounded_ns(wall_ns);

	for (unsigned i = 0; i < c->n; i++)
		all[i] = c->said[i].zero_ns + now;
	all[c->n] = own;
	return clocks_apart(own - middle_clock(all, c->n + 1, bounded_ns(tree_ns)));
}

/* ---- of this host ---- */

static int64_t
own_ahead(const struct clocks *c)
{
	/* Only if the number of clocks is even, with this host's own. */
	const uint64_t tree_ns = c->n % 2 != 0 ? tree_meta_now(c->store).time_ns : 0;

	return clocks_own_ahead(c, clock_wall_ns(), clock_now_ns(), tree_ns);
}

uint64_t
clocks_time_ns(const struct clocks *c)
{
	int64_t time = bounded_ns(clock_wall_ns()) - own_ahead(c);

	return time > 0 ? (uint64_t)time : 0;
}

int64_t
clocks_ahead_ns(const struct clocks *c, uint64_t host)
{
	if (host == group_conf(c->group)->self)
		return own_ahead(c);
	for (unsigned i = 0; i < c->n; i++) {
		if (c->said[i].host == host)
			return clocks_apart(c->said[i].zero_ns + bounded_ns(clock_now_ns()) -
			    (int64_t)clocks_time_ns(c));
	}
	return 0;
}

void
clocks_tick(struct clocks *c)
{
	uint64_t now = clock_now_ns();

	forget_strangers(c);
	warn_if_apart(c, now);
	if (now - c->told_ns >= TELL_MS * NS_PER_MS)
		clocks_tell(c);
}

/* Who is no member any more has no voice; one that is down keeps what it has said. */
static void
forget_strangers(struct clocks *c)
{
	for (unsigned i = 0; i < c->n;) {
		if (group_member_find(c->group, c->said[i].host) != NULL)
			i++;
		else
			c->said[i] = c->said[--c->n];
	}
}

static void
warn_if_apart(struct clocks *c, uint64_t now_ns)
{
	int64_t ahead_ns = own_ahead(c);

	if (ahead_ns == 0) {
		if (c->warned)
			log_info("clocks: this host's clock agrees with the cluster again");
		c->apart_ns = 0;
		c->warned = false;
		return;
	}
	if (c->apart_ns == 0)
		c->apart_ns = now_ns;
	if (c->warned || now_ns - c->apart_ns < WARN_MS * NS_PER_MS)
		return;
	c->warned = true;
	log_warn("clocks: this host's clock is %lld s %s the cluster's median time; check NTP "
	    "(timedatectl, chronyc tracking)",
	    llabs(ahead_ns) / (long long)NS_PER_S, ahead_ns > 0 ? "ahead of" : "behind");
}

void
clocks_tell(struct clocks *c)
{
	c->told_ns = clock_now_ns();
	buf_u64(group_frame(c->group), clock_wall_ns());
	group_send_all(c->group, FRAME_CLOCK);
}

void
clocks_frame(struct clocks *c, uint64_t member, struct reader *r)
{
	uint64_t wall_ns = reader_u64(r);

	if (reader_ok(r))
		clocks_heard(c, member, wall_ns, clock_now_ns());
}

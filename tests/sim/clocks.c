/*
 * clocks.c: hosts whose clocks are wrong lead a tree in turn, under a seed.
 *
 * clocks.t [FIRST_SEED [COUNT]]
 *
 * Clocks jump by seconds or years and are set right, hosts stop, forget what they have
 * heard and come back, and somebody else leads; the tree is changed now and then, after
 * milliseconds or hours.  Its time never goes back.  It is never further from the right
 * time than a bound while most clocks are right; with odd seeds any may be wrong.  It
 * lives as long as the hosts do, whatever their clocks say, and so no history is lost.  Left out: the log, and how messages travel.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/clock.h"
#include "clocks/clocks.h"
#include "tests/fake/store_mem.h"
#include "machine/machine.h"
#include "past/past.h"
#include "tests/random.h"
#include "tests/seeds.h"
#include "tree/tree.h"

#define DAY_S 86400
#define YEAR_S (UINT64_C(365) * DAY_S)
enum { HOSTS_MAX = 5, STEPS = 1500, SEEDS_IN_CHECK = 40 };
/* A right clock is off by less than a second, and so late does a message come. */
#define BOUND_NS ((LIMIT_CLOCK_APART_MS + 2000) * NS_PER_MS)

struct host {
	struct clocks clocks;
	int64_t off_ns; /* its clock, from the right one */
	uint64_t booted_ns;
	bool wrong, alive;
};

static struct host hosts[HOSTS_MAX];
static unsigned n_hosts, leader;
static uint64_t now_ns;
static struct random rng;
static struct store *store;
static struct store_txn *txn;
static unsigned n_jumps;
static uint64_t seq, entry_ns, file, first, worst_ns;

static uint64_t
wall_ns(const struct host *h)
{
	int64_t wall = (int64_t)now_ns + h->off_ns;

	return wall < 0 ? 0 : (uint64_t)wall;
}

/* ---- the tree ---- */

static struct outcome
apply(struct command c, uint64_t time_ns)
{
	struct outcome out;

	c.stamp = (struct stamp){.session = c.kind == COMMAND_level ? 0 : 7, .host = 1,
	    .seen = UINT64_MAX, .privileged = true};
	if (c.stamp.session != 0 && c.kind != COMMAND_session_open)
		c.stamp.seq = c.stamp.done_below = ++seq;
	machine_apply(txn, &c, time_ns, &out);
	assert(out.err == 0);
	outcome_fini(&out);
	return out;
}

static void
tree_begin(void)
{
	struct outcome out;

	seq = 0;
	entry_ns = now_ns;
	assert(store_open_mem(&store) == 0);
	txn = store_begin(store, STORE_WRITE);
	out = apply((struct command){.kind = COMMAND_session_open, .node = 7,
	    .name = slice_str("h")}, now_ns);
	file = out.value + 1;
	apply((struct command){.kind = COMMAND_level, .size = LEVEL_NEWEST}, now_ns);
	first = apply((struct command){.kind = COMMAND_birth, .dir = TREE_ROOT,
	    .name = slice_str("f"), .ino = file, .mode = 0644, .data = slice_str("first")},
	    now_ns).rev;
}

static uint64_t
time_of_tree(void)
{
	struct tree_meta meta;

	assert(tree_meta_get(txn, &meta));
	return meta.time_ns;
}

/* False: time hasn't grown. */
static bool
change(void)
{
	struct host *h = &hosts[leader];
	uint64_t was = time_of_tree(), own = wall_ns(h), tree_ns, off;
	const uint64_t step_ns = LIMIT_LIVED_STEP_S * NS_PER_S;
	int64_t ahead = clocks_own_ahead(&h->clocks, own, now_ns - h->booted_ns, was);

	/* As engine/propose.c does. */
	if (now_ns - entry_ns > step_ns)
		apply((struct command){.kind = COMMAND_live, .size = now_ns - entry_ns -
		    step_ns}, ahead > (int64_t)own ? 0 : own - (uint64_t)ahead);
	entry_ns = now_ns;
	apply((struct command){.kind = COMMAND_write, .node = file,
	    .data = slice_of(&now_ns, sizeof(now_ns))},
	    ahead > (int64_t)own ? 0 : own - (uint64_t)ahead);
	tree_ns = time_of_tree();
	off = tree_ns > now_ns ? tree_ns - now_ns : now_ns - tree_ns;
	if (off > worst_ns)
		worst_ns = off;
	return tree_ns > was;
}

/* ---- the hosts ---- */

static unsigned
count(bool wrong)
{
	unsigned n = 0;

	for (unsigned i = 0; i < n_hosts; i++)
		n += wrong ? hosts[i].wrong : hosts[i].alive;
	return n;
}

static void
all_tell(void)
{
	for (unsigned i = 0; i < n_hosts * n_hosts; i++) {
		struct host *from = &hosts[i / n_hosts], *to = &hosts[i % n_hosts];
		uint64_t late_ns = random_below(&rng, 1000) * NS_PER_MS, said = wall_ns(from);

		if (from != to && from->alive && to->alive)
			clocks_heard(&to->clocks, i / n_hosts + 1, said < late_ns ? 0 :
			    said - late_ns, now_ns - to->booted_ns);
	}
}

static void
set_right(struct host *h)
{
	h->wrong = false;
	h->off_ns = (int64_t)random_below(&rng, 1000) * (int64_t)NS_PER_MS;
}

static void
set_wrong(struct host *h)
{
	static const uint64_t most_s[] = {10, 3600, DAY_S, 40 * YEAR_S};
	uint64_t off_s = 3 + random_u64(&rng) % most_s[random_below(&rng, 4)];

	h->wrong = true;
	h->off_ns = (int64_t)(off_s * NS_PER_S) * (random_below(&rng, 2) ? 1 : -1);
}

static void
happen(bool most_right)
{
	unsigned i = random_below(&rng, n_hosts), n;
	struct host *h = &hosts[i];

	/* What one that is down has said last is remembered: it stays as it was. */
	switch (h->alive ? random_below(&rng, 5) : 2) {
	case 0:
		set_wrong(h);
		break;
	case 1:
		set_right(h);
		break;
	case 2:
		h->alive = !h->alive;
		h->clocks = (struct clocks){0};
		h->booted_ns = now_ns - random_below(&rng, DAY_S) * NS_PER_S;
		break;
	default:
		leader = i;
		break;
	}
	n = count(false);
	if (n <= n_hosts / 2 || (most_right && 2 * count(true) >= n)) {
		h->alive = true;
		set_right(h);
	}
	while (!hosts[leader].alive)
		leader = (leader + 1) % n_hosts;
}

/* Each jump of the tree's time takes a step at most. */
static bool
lived_right(uint64_t ns)
{
	uint64_t most_ns = n_jumps * LIMIT_LIVED_STEP_S * NS_PER_S, lived_ns;
	struct tree_meta meta;

	assert(tree_meta_get(txn, &meta));
	lived_ns = meta.lived_ns - 56 * YEAR_S * NS_PER_S;
	return lived_ns <= ns + most_ns && lived_ns + most_ns >= ns;
}

static void
run(uint64_t seed)
{
	static const uint64_t pauses_ms[] = {1, 1000, 100000, 3600000};
	bool most_right = seed % 2 == 0, grows = true;
	uint64_t began_ns;

	random_init(&rng, seed);
	n_hosts = most_right ? 3 + 2 * random_below(&rng, 2) : 1 + random_below(&rng, HOSTS_MAX);
	now_ns = began_ns = 56 * YEAR_S * NS_PER_S;
	n_jumps = 1;
	leader = worst_ns = 0;
	for (unsigned i = 0; i < n_hosts; i++) {
		hosts[i] = (struct host){.alive = true, .booted_ns = now_ns - NS_PER_S};
		set_right(&hosts[i]);
	}
	tree_begin();
	all_tell();
	for (unsigned i = 0; i < STEPS && grows; i++) {
		now_ns += (1 + random_u64(&rng) % pauses_ms[random_below(&rng, 4)]) * NS_PER_MS;
		if (random_below(&rng, 4) == 0) {
			happen(most_right);
			n_jumps += 2; /* when it comes, and when it is heard */
			all_tell();
		}
		grows = change();
	}
	ok(grows, "seed %llu: the time of %u hosts' tree never went back",
	    (unsigned long long)seed, n_hosts);
	ok(past_has(txn, first) && lived_right(now_ns - began_ns), "it lived for %.1f days and "
	    "has its history", (double)(now_ns - began_ns) / NS_PER_S / DAY_S);
	if (most_right)
		ok(worst_ns <= BOUND_NS, "and was right to %.1f s, "
		    "since most clocks were", (double)worst_ns / NS_PER_S);
	store_abort(txn);
	store_close(store);
}

int
main(int argc, char **argv)
{
	return run_seeds(argc, argv, SEEDS_IN_CHECK, run);
}

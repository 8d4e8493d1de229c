/*
 * fleet_loss.c: what the loss of disposable hosts does to a rollout, and when it is an outage.
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>

#include "base/clock.h"
#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/fleet.h"
#include "tree/rollouts.h"

/* h1 to h3 are permanent, and the hosts from h4 on are disposable. */
enum { N_PERMANENT = 3, HOSTS_MAX = 9, WAIT_S = 10 };

static struct store *store;
static struct store_txn *txn;
static uint64_t clock_ns = NS_PER_S, seqs[HOSTS_MAX + 1], next_ino, rev, id;

/* A host's session has the host's ID. */
static int
run(uint64_t host, struct command c)
{
	struct outcome out;

	if (command_sender(c.kind) == BY_SESSION && c.kind != COMMAND_session_open) {
		c.stamp.session = host;
		c.stamp.seq = c.stamp.done_below = ++seqs[host];
	}
	c.stamp.host = host;
	c.stamp.privileged = true;
	c.ino = next_ino;
	next_ino += LIMIT_BATCHED;
	machine_apply(txn, &c, ++clock_ns, &out);
	if (c.kind == COMMAND_session_open)
		next_ino = out.value + 1;
	rev = out.rev;
	outcome_fini(&out);
	return out.err;
}

static void
must_run(uint64_t host, struct command c)
{
	const int err = run(host, c);

	if (err != 0)
		bail_out("command %d failed with %d", c.kind, err);
}

static void
change(const char *content, const struct rollout_plan *plan)
{
	struct buf items, encoded;

	buf_init(&items, LIMIT_FILE_MAX);
	buf_init(&encoded, LIMIT_ROLLOUT_PLAN);
	apply_add(&items, &(struct apply_item){.what = APPLY_FILE, .mode = 0644,
	    .path = slice_str("config/f"), .content = slice_str(content)});
	if (plan != NULL)
		rollout_plan_encode(&encoded, plan);
	must_run(1, (struct command){.kind = COMMAND_apply, .expect = UINT64_MAX,
	    .data = buf_slice(&items), .plan = buf_slice(&encoded)});
	id = rev;
	buf_fini(&items);
	buf_fini(&encoded);
}

static enum rollout_state
after(uint64_t seconds)
{
	struct tree_rollout r;

	clock_ns += seconds * NS_PER_S;
	must_run(1, (struct command){.kind = COMMAND_rollout_tick, .expect = id});
	assert(tree_rollout_get(txn, id, &r));
	return r.state;
}

static void
confirm(uint64_t host)
{
	must_run(host, (struct command){.kind = COMMAND_rollout_served, .expect = id});
}

static void
lose(uint64_t host)
{
	must_run(1, (struct command){.kind = COMMAND_session_expire, .node = host});
}

static void
stop(uint64_t host)
{
	must_run(host, (struct command){.kind = COMMAND_session_close});
}

static bool
is_reached(uint64_t host)
{
	return tree_reach(txn, id, host) != REACH_NONE;
}

/* A new cluster, with a rollout that soaks in its first ring. */
static void
begin(unsigned level, unsigned n_hosts, const char *rings)
{
	static const char no_labels[] = "\6\0labels\0";
	struct rollout_plan plan = {.wait_s = WAIT_S, .check_timeout_s = 1};

	store_abort(txn);
	txn = store_begin(store, STORE_WRITE);
	for (unsigned host = n_hosts; host > 0; host--) {
		struct tree_member m = {.observes = host > N_PERMANENT,
		    .disposable = host > N_PERMANENT};

		snprintf(m.name, sizeof(m.name), "h%u", host);
		tree_member_put(txn, host, &m);
		seqs[host] = 0;
		must_run(host, (struct command){.kind = COMMAND_session_open, .node = host,
		    .name = slice_str(m.name), .data = slice_of(no_labels, sizeof(no_labels))});
	}
	must_run(1, (struct command){.kind = COMMAND_level, .size = level});
	change("old", NULL);
	snprintf(plan.rings, sizeof(plan.rings), "%s", rings);
	change("new", &plan);
	for (unsigned host = 1; host <= n_hosts; host++)
		confirm(host);
	assert(after(0) == ROLLOUT_SOAKING);
}

static void
test_survivors(void)
{
	begin(LEVEL_NEWEST, 8, "all");
	lose(4);
	lose(5);
	stop(6);
	is_int(after(0), ROLLOUT_SOAKING, "two lost hosts do not outnumber two survivors");
	lose(7);
	is_int(after(0), ROLLOUT_ROLLED_BACK, "three outnumber one, despite the permanent hosts");

	begin(LEVEL_DEPARTED, 5, "all");
	lose(4);
	lose(5);
	is_int(after(WAIT_S), ROLLOUT_FINISHED, "an older feature level keeps its outcome");

	begin(LEVEL_NEWEST, 5, "all");
	stop(4);
	stop(5);
	is_int(after(WAIT_S), ROLLOUT_FINISHED, "clean stops roll nothing back");

	begin(LEVEL_NEWEST, 4, "all");
	lose(4);
	is_int(after(WAIT_S), ROLLOUT_FINISHED, "nor does the loss of the only disposable host");
}

static void
test_substitute(void)
{
	begin(LEVEL_NEWEST, 7, "50%,host=h6,all");
	lose(4);
	is_int(after(WAIT_S), ROLLOUT_DEPLOYING, "one loss without a survivor holds the ring");
	is_int(after(WAIT_S), ROLLOUT_DEPLOYING, "until another disposable host confirms");
	ok(is_reached(6) && !is_reached(5) && !is_reached(7), "only one is added, in ring order");
	is_int(run(1, (struct command){.kind = COMMAND_rollout_promote, .expect = id}), -EHOSTDOWN,
	    "a promotion waits for it too");
	confirm(6);
	is_int(after(0), ROLLOUT_SOAKING, "it soaks");
	lose(6);
	is_int(after(0), ROLLOUT_ROLLED_BACK, "and its loss rolls back");

	begin(LEVEL_NEWEST, 6, "66%,all");
	lose(4);
	(void)after(WAIT_S);
	confirm(5);
	(void)after(0);
	ok(after(WAIT_S - 1) == ROLLOUT_SOAKING && !is_reached(6),
	    "a host that moves up into a percentage gets the full soak time");
	ok(after(1) == ROLLOUT_DEPLOYING && is_reached(6), "if it survives, the rollout advances");

	begin(LEVEL_DEPARTED, 7, "50%,all");
	lose(4);
	ok(after(0) == ROLLOUT_SOAKING && !is_reached(5), "an older feature level adds no host");
}

static void
test_substitute_is_held(void)
{
	uint64_t config;

	begin(LEVEL_NEWEST, 7, "50%,all");
	config = tree_name_ino(txn, TREE_ROOT, slice_str("config"));
	must_run(1, (struct command){.kind = COMMAND_freeze, .node = config,
	    .expect = clock_ns + 3600 * NS_PER_S});
	lose(4);
	ok(after(WAIT_S) == ROLLOUT_BLOCKED && !is_reached(5), "a frozen rollout adds no host");

	begin(LEVEL_NEWEST, 7, "50%,all");
	must_run(1, (struct command){.kind = COMMAND_rollout_check, .expect = id,
	    .data = slice_str(ROLLOUT_PAUSE_CHECK)});
	lose(4);
	ok(after(LIMIT_ROLLOUT_LEASE_S) == ROLLOUT_NO_CHECKER && !is_reached(5),
	    "R7: nor does a cancelled one");
	must_run(1, (struct command){.kind = COMMAND_rollout_promote, .expect = id});
	ok(is_reached(5) && !is_reached(6), "a promotion adds only the substitute");

	begin(LEVEL_NEWEST, 7, "50%");
	lose(4);
	ok(after(WAIT_S) == ROLLOUT_DEPLOYING && is_reached(5), "the last ring gets one too");
	confirm(5);
	(void)after(0);
	must_run(1, (struct command){.kind = COMMAND_suspend, .node = 5});
	ok(after(WAIT_S) == ROLLOUT_DEPLOYING && !is_reached(6),
	    "a suspended substitute is not replaced");
	must_run(1, (struct command){.kind = COMMAND_resume, .node = 5});
	(void)after(0);
	is_int(after(WAIT_S), ROLLOUT_FINISHED, "and the rollout finishes if it returns");
}

static bool
is_outage_in(uint64_t seconds)
{
	return fleet_is_lost(fleet_count(txn, clock_ns + seconds * NS_PER_S));
}

static void
test_outage(void)
{
	begin(LEVEL_NEWEST, 9, "all");
	for (unsigned host = 4; host <= 6; host++)
		lose(host);
	ok(!is_outage_in(0), "three lost hosts and three online ones are no outage");
	stop(7);
	ok(is_outage_in(0) && is_outage_in(299), "three and two are one");
	ok(!is_outage_in(300), "for five minutes, even in an idle cluster");

	begin(LEVEL_NEWEST, 9, "all");
	lose(4);
	lose(5);
	for (unsigned host = 6; host <= 9; host++)
		stop(host);
	ok(!is_outage_in(0), "two losses and clean stops down to zero are no outage");
}

int
main(void)
{
	if (store_open_mem(&store) != 0)
		bail_out("no store");
	test_survivors();
	test_substitute();
	test_substitute_is_held();
	test_outage();
	store_abort(txn);
	store_close(store);
	return done_testing();
}

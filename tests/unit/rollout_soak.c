/*
 * rollout_soak.c: when the leader lets the soak of 1,000 hosts end.
 *
 * The state machine and engine/rollouts.c are real.  This file replaces the clock, the group, the
 * log and the leader's record of renewals at link time.
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>

#include "base/clock.h"
#include "engine/rollouts.h"
#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/rollouts.h"

enum { N_HOSTS = 1000, WAIT_S = 40 };

static struct store *store;
static struct propose proposer;
static struct rollouts leader = {.propose = &proposer};
static uint64_t now_ns = NS_PER_S, term = 1, next_ino, rev, id;
static uint64_t seqs[N_HOSTS + 1], heard_ns[N_HOSTS + 1]; /* a session has its host's ID */
static unsigned n_proposed;

/* clang-format off */
uint64_t clock_now_ns(void) { return now_ns; }
uint64_t clock_wall_ns(void) { return now_ns; }
uint64_t clocks_time_ns(const struct clocks *c) { return now_ns; }
bool group_leads(struct group *g) { return true; }
uint64_t group_term_led(struct group *g) { return term; }
uint64_t lease_heard_ns(struct lease *l, uint64_t session) { return heard_ns[session]; }
int propose_now(struct propose *p, struct command *c, unsigned n) { n_proposed++; return 0; }
/* clang-format on */

static void
run(uint64_t host, struct command c)
{
	struct store_txn *txn = store_begin(store, STORE_WRITE);
	struct outcome out;

	if (command_sender(c.kind) == BY_SESSION && c.kind != COMMAND_session_open) {
		c.stamp.session = host;
		c.stamp.seq = c.stamp.done_below = ++seqs[host];
	}
	c.stamp.host = host;
	c.stamp.privileged = true;
	c.ino = next_ino;
	next_ino += LIMIT_BATCHED;
	machine_apply(txn, &c, proposer.entry_ns = ++now_ns, &out);
	if (out.err != 0 || store_commit(txn) != 0)
		bail_out("command %d failed with %d", c.kind, out.err);
	if (c.kind == COMMAND_session_open)
		next_ino = out.value + 1;
	rev = out.rev;
	outcome_fini(&out);
	rollouts_applied(&leader, &c);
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
	run(1, (struct command){.kind = COMMAND_apply, .expect = UINT64_MAX,
	    .data = buf_slice(&items), .plan = buf_slice(&encoded)});
	id = rev;
	buf_fini(&items);
	buf_fini(&encoded);
}

static void
look_after(uint64_t ms)
{
	now_ns += ms * NS_PER_MS;
	rollouts_tick(&leader, NULL);
}

static enum rollout_state
state_after(uint64_t ms)
{
	struct store_txn *txn;
	struct tree_rollout r;

	look_after(ms);
	for (; n_proposed > 0; n_proposed--)
		run(1, (struct command){.kind = COMMAND_rollout_tick, .expect = id});
	txn = store_begin(store, STORE_READ);
	assert(tree_rollout_get(txn, id, &r));
	store_abort(txn);
	return r.state;
}

static void
renew_up_to(unsigned last)
{
	for (unsigned host = 1; host <= last; host++)
		heard_ns[host] = now_ns;
}

static void
start_hosts(void)
{
	static const char no_labels[] = "\6\0labels\0";

	for (unsigned host = N_HOSTS; host > 0; host--) {
		char name[16];

		snprintf(name, sizeof(name), "h%u", host);
		run(host, (struct command){.kind = COMMAND_session_open, .node = host,
		    .name = slice_str(name), .data = slice_of(no_labels, sizeof(no_labels))});
	}
	run(1, (struct command){.kind = COMMAND_level, .size = LEVEL_NEWEST});
	change("old", NULL);
}

static void
deploy(const char *content, unsigned n_confirming)
{
	change(content, &(struct rollout_plan){.rings = "all", .wait_s = WAIT_S,
	    .check_timeout_s = 1});
	for (unsigned host = 1; host <= n_confirming; host++)
		run(host, (struct command){.kind = COMMAND_rollout_served, .expect = id});
}

static void
test_renewals(void)
{
	deploy("first", N_HOSTS);
	look_after(1000);
	look_after(1000);
	ok(n_proposed == 1, "no second tick is proposed before the first is applied");
	ok(state_after(0) == ROLLOUT_SOAKING, "the soak begins");
	(void)state_after(WAIT_S * 1000 - 1);
	renew_up_to(N_HOSTS);
	ok(state_after(1000) == ROLLOUT_SOAKING, "renewals just before its end do not count");
	renew_up_to(N_HOSTS - 1);
	ok(state_after(1000) == ROLLOUT_SOAKING, "one silent host of 1,000 holds the ring");
	ok(state_after(45000) == ROLLOUT_SOAKING, "also when the log has been idle for long");
	term++;
	memset(heard_ns, 0, sizeof(heard_ns));
	ok(state_after(1000) == ROLLOUT_SOAKING, "a new leader waits for renewals of its own");
	renew_up_to(N_HOSTS);
	ok(state_after(1000) == ROLLOUT_FINISHED, "the last renewal ends the soak");
}

/* Hosts of an older release renew only at their usual times, which can be minutes apart. */
static void
test_distant_renewals(void)
{
	deploy("patient", N_HOSTS);
	assert(state_after(1000) == ROLLOUT_SOAKING);
	(void)state_after(WAIT_S * 1000 + 1);
	renew_up_to(N_HOSTS - 1);
	assert(state_after(100000) == ROLLOUT_SOAKING);
	heard_ns[N_HOSTS] = now_ns;
	ok(state_after(1000) == ROLLOUT_FINISHED, "a renewal counts however long the log is idle");
}

static void
test_hosts_that_hold_nothing(void)
{
	deploy("second", N_HOSTS - 1);
	assert(state_after(1000) == ROLLOUT_SOAKING);
	run(N_HOSTS - 1, (struct command){.kind = COMMAND_session_close});
	(void)state_after(WAIT_S * 1000 + 1);
	renew_up_to(N_HOSTS - 2);
	ok(state_after(1000) == ROLLOUT_FINISHED,
	    "a stopped host, and one that never had the new version, hold nothing");
}

static void
test_loss(void)
{
	deploy("fatal", N_HOSTS - 2);
	assert(state_after(1000) == ROLLOUT_SOAKING);
	(void)state_after(WAIT_S * 1000 + 1);
	renew_up_to(N_HOSTS - 3);
	assert(state_after(1000) == ROLLOUT_SOAKING);
	run(1, (struct command){.kind = COMMAND_session_expire, .node = N_HOSTS - 2});
	ok(state_after(1000) == ROLLOUT_ROLLED_BACK, "the end of the silent session rolls back");
}

int
main(void)
{
	if (store_open_mem(&store) != 0)
		bail_out("no store");
	leader.store = store;
	start_hosts();
	test_renewals();
	test_distant_renewals();
	test_hosts_that_hold_nothing();
	test_loss();
	store_close(store);
	return done_testing();
}

/*
 * departed.c: which open rollouts and proposals survive the removal of their host.
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>

#include "base/clock.h"
#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/rollouts.h"
#include "tree/schema.h"

enum { OPERATOR = 1, SPARE, VOTER, OBSERVER, DISPOSABLE, N_HOSTS = DISPOSABLE, DAY_S = 86400 };
#define CONFIG (TREE_ROOT + 1)

static struct store *store;
static struct store_txn *txn;
static uint64_t clock_ns = NS_PER_S, seqs[N_HOSTS + 1], next_ino, rev, id;
static bool is_proposal; /* the open change; otherwise, it is a rollout */

/* A host's session and its user have the host's ID. */
static int
run(uint64_t host, struct command c)
{
	struct outcome out;

	if (command_sender(c.kind) == BY_SESSION && c.kind != COMMAND_session_open) {
		c.stamp.session = host;
		c.stamp.seq = c.stamp.done_below = ++seqs[host];
	}
	if (c.kind == COMMAND_propose || c.kind == COMMAND_review) {
		c.name = slice_str(host == OPERATOR ? "reviewer" : "author");
		c.uid = (uint32_t)host;
	}
	c.stamp.host = host;
	c.stamp.uid = (uint32_t)host;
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

static int
write_file(uint64_t host, enum command_kind kind, const char *content, struct slice plan)
{
	struct buf items;
	int err;

	buf_init(&items, LIMIT_FILE_MAX);
	apply_add(&items, &(struct apply_item){.what = APPLY_FILE, .mode = 0644,
	    .path = slice_str("config/f"), .content = slice_str(content)});
	err = run(host, (struct command){.kind = kind, .expect = UINT64_MAX,
	    .data = buf_slice(&items), .plan = plan});
	buf_fini(&items);
	return err;
}

/* A new cluster, with a change that came through that host. */
static void
begin(unsigned level, uint64_t through)
{
	static const char no_labels[] = "\6\0labels\0";
	const struct rollout_plan plan = {.rings = "host=h1", .manual = true, .check_timeout_s = 1};
	struct buf encoded;

	store_abort(txn);
	txn = store_begin(store, STORE_WRITE);
	for (unsigned host = N_HOSTS; host > 0; host--) {
		struct tree_member m = {.observes = host >= OBSERVER,
		    .disposable = host == DISPOSABLE};

		snprintf(m.name, sizeof(m.name), "h%u", host);
		tree_member_put(txn, host, &m);
		seqs[host] = 0;
		must_run(host, (struct command){.kind = COMMAND_session_open, .node = host,
		    .name = slice_str(m.name), .data = slice_of(no_labels, sizeof(no_labels))});
	}
	must_run(OPERATOR, (struct command){.kind = COMMAND_level, .size = level});
	assert(write_file(OPERATOR, COMMAND_apply, "old", SLICE_EMPTY) == 0);
	if (is_proposal) {
		must_run(OPERATOR, (struct command){.kind = COMMAND_setxattr, .node = CONFIG,
		    .name = slice_str("gov.approve"), .data = slice_str("1")});
		assert(write_file(through, COMMAND_propose, "new", SLICE_EMPTY) == 0);
		return;
	}
	buf_init(&encoded, LIMIT_ROLLOUT_PLAN);
	rollout_plan_encode(&encoded, &plan);
	assert(write_file(through, COMMAND_apply, "new", buf_slice(&encoded)) == 0);
	buf_fini(&encoded);
	id = rev;
	must_run(OPERATOR, (struct command){.kind = COMMAND_rollout_served, .expect = id});
}

static void
member(uint64_t by, uint64_t host, uint32_t flags)
{
	must_run(by, (struct command){.kind = COMMAND_member, .node = host, .flags = flags});
}

static void
wait_days(uint64_t n)
{
	must_run(OPERATOR, (struct command){.kind = COMMAND_live, .size = n * DAY_S * NS_PER_S});
}

static void
allow(uint64_t host, const char *path)
{
	must_run(OPERATOR, (struct command){.kind = COMMAND_allow, .node = host,
	    .data = slice_of(path, strlen(path) + 1)});
}

static void
expect(int want, const char *event)
{
	const int err = run(OPERATOR, is_proposal ?
	    (struct command){.kind = COMMAND_review, .expect = 1, .flags = REVIEW_APPROVE} :
	    (struct command){.kind = COMMAND_rollout_promote, .expect = id, .flags = PROMOTE_FULL});
	const struct slice content = tree_content(txn, tree_name_ino(txn, CONFIG, slice_str("f")));

	ok(err == want && slice_eq(content, slice_str(want == 0 ? "new" : "old")),
	    "a %s %s after %s", is_proposal ? "proposal" : "rollout",
	    want == 0 ? "is committed" : "is stopped", event);
}

static void
test_survivors(void)
{
	struct slice bar;
	struct reader row;

	begin(LEVEL_NEWEST, OBSERVER);
	member(OBSERVER, OBSERVER, MEMBER_REMOVE);
	expect(0, "its observer has left");
	ok(tree_allowed_get(txn, OBSERVER, &bar) && slice_begins(bar, "/"),
	    "the host itself is still barred");
	wait_days(1);
	member(OPERATOR, DISPOSABLE, MEMBER_REMOVE);
	ok(!schema_get(txn, FAMILY_DEPARTED, OBSERVER, 0, &row), "and is forgotten in the end");

	begin(LEVEL_NEWEST, VOTER);
	allow(VOTER, "config");
	member(VOTER, VOTER, MEMBER_REMOVE);
	member(OPERATOR, VOTER, MEMBER_GONE);
	expect(0, "a voter that was allowed its path has left");

	begin(LEVEL_NEWEST, DISPOSABLE);
	must_run(OPERATOR, (struct command){.kind = COMMAND_session_expire, .node = DISPOSABLE});
	wait_days(8);
	member(OPERATOR, DISPOSABLE, MEMBER_EXPIRED);
	assert(tree_allowed_get(txn, DISPOSABLE, &bar));
	expect(0, "its disposable host has expired");
}

static void
test_bars(void)
{
	for (unsigned host = OBSERVER; host <= DISPOSABLE; host++) {
		begin(LEVEL_NEWEST, host);
		member(OPERATOR, host, MEMBER_REMOVE);
		expect(-EACCES, host == OBSERVER ? "its observer was expelled" :
		    "its disposable host was expelled");
	}
	wait_days(1);
	member(OPERATOR, OBSERVER, MEMBER_REMOVE);
	expect(-EACCES, "the bar would have expired");

	begin(LEVEL_NEWEST, OBSERVER);
	allow(OBSERVER, "status");
	member(OBSERVER, OBSERVER, MEMBER_REMOVE);
	expect(-EACCES, "its restricted host has left");

	begin(LEVEL_NEWEST, VOTER);
	member(VOTER, VOTER, MEMBER_REMOVE);
	allow(VOTER, "status");
	member(OPERATOR, VOTER, MEMBER_GONE);
	expect(-EACCES, "its leaving host was restricted");

	begin(LEVEL_NEWEST, VOTER);
	member(VOTER, VOTER, MEMBER_REMOVE);
	member(OPERATOR, VOTER, MEMBER_REMOVE);
	member(VOTER, VOTER, MEMBER_REMOVE);
	member(OPERATOR, VOTER, MEMBER_GONE);
	expect(-EACCES, "its expelled host has also asked to leave");
}

static void
test_upgrade(void)
{
	const struct command raise = {.kind = COMMAND_level, .size = LEVEL_OPEN_CHANGES};

	begin(LEVEL_OPEN_CHANGES - 1, OBSERVER);
	member(OBSERVER, OBSERVER, MEMBER_REMOVE);
	expect(-EACCES, "its host has left at an older feature level");
	must_run(OPERATOR, raise);
	expect(-EACCES, "that and an upgrade");

	begin(LEVEL_OPEN_CHANGES - 1, OBSERVER);
	must_run(OPERATOR, raise);
	member(OBSERVER, OBSERVER, MEMBER_REMOVE);
	expect(0, "an upgrade, and then its host's departure");
}

int
main(void)
{
	if (store_open_mem(&store) != 0)
		bail_out("no store");
	for (int i = 0; i < 2; i++) {
		is_proposal = i == 1;
		test_survivors();
		test_bars();
		test_upgrade();
	}
	store_abort(txn);
	store_close(store);
	return done_testing();
}

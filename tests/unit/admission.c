/*
 * admission.c: hosts take turns with large commands; a group is played for it.
 */
#include "config.h"

#include <errno.h>

#include "engine/admission.h"
#include "engine/pending.h"
#include "group/services.h"
#include "tests/fake/clock.h"
#include "tests/tap.h"

enum { HOSTS = 3 };

static struct group {
	struct group_conf conf;
	struct admission admission;
	struct engine_admission asked;
	bool is_down;
} hosts[HOSTS + 1];
static uint64_t leader = 1;
static struct buf frame;
static unsigned admitted; /* a digit for each, in order */

const struct group_conf *
group_conf(const struct group *g)
{
	return &g->conf;
}

uint64_t
group_leader_id(struct group *g)
{
	return leader;
}

uint64_t
group_term_led(struct group *g)
{
	return g->conf.self == leader;
}

bool
group_connected(struct group *g, uint64_t member)
{
	return !g->is_down && !hosts[member].is_down;
}

struct buf *
group_frame(struct group *g)
{
	buf_reset(&frame);
	return &frame;
}

int
group_send(struct group *g, uint64_t member, enum group_frame type)
{
	struct reader r;

	if (!group_connected(g, member))
		return -ENOTCONN;
	reader_init(&r, buf_slice(&frame));
	admission_frame(&hosts[member].admission, g->conf.self, type, &r);
	return 0;
}

void
group_wake(struct group *g)
{
}

static void
on_admitted(struct engine_admission *a)
{
	for (unsigned i = 1; i <= HOSTS; i++)
		if (a == &hosts[i].asked)
			admitted = 10 * admitted + i;
}

/* Who is admitted until all are at rest. */
static unsigned
settle(void)
{
	admitted = 0;
	for (unsigned i = 0; i < 3 * HOSTS; i++)
		admission_turn(&hosts[1 + i % HOSTS].admission);
	return admitted;
}

static unsigned
ask(unsigned host, bool waits)
{
	admission_ask(&hosts[host].admission, waits ? &hosts[host].asked : NULL);
	return settle();
}

static void
test_turns(void)
{
	buf_init(&frame, 64);
	for (unsigned i = 1; i <= HOSTS; i++)
		hosts[i] = (struct group){.conf.self = i, .admission.group = &hosts[i],
		    .asked.done = on_admitted};
	is_int(ask(2, true), 2, "the first who asks is admitted");
	is_int(ask(3, true), 0, "another one waits");
	is_int(ask(1, true), 0, "the leader, too");
	is_int(ask(2, true), 3, "who has more goes behind them");
	is_int(ask(3, false), 1, "they come in the order of their asking");
	now_ns += LIMIT_ADMITTED_MS * NS_PER_MS;
	is_int(settle(), 0, "one that takes long is waited for");
	now_ns++;
	is_int(settle(), 2, "but not for ever");
	(void)ask(3, true);
	is_int(ask(1, true), 0, "its late end is not that of the next one's turn");
	hosts[3].is_down = true;
	is_int(ask(2, true), 1, "who can't be reached is passed over");
	hosts[3].is_down = false;
	leader = 3;
	for (unsigned i = 1; i <= HOSTS; i++)
		admission_leader(&hosts[i].admission);
	is_int(settle(), 2, "a new leader hears who waits");
	is_int(ask(3, false), 0, "who gives up");
	is_int(ask(2, false), 0, "is not admitted");
	buf_fini(&frame);
}

static void
test_pauses(void)
{
	struct admission *a = &hosts[leader].admission;

	buf_init(&frame, 64);
	admission_small(a);
	(void)ask(1, true);
	now_ns += 20 * NS_PER_MS;
	is_int(ask(1, true), 1, "a small command between two turns makes no pause");
	admission_small(a);
	now_ns += 20 * NS_PER_MS;
	is_int(ask(1, true), 0, "one during a turn does");
	is_int((long long)admission_turn(a), 20 * NS_PER_MS, "as long as that was");
	is_int(ask(2, true), 0, "for all hosts");
	now_ns += 20 * NS_PER_MS;
	is_int(settle(), 1, "then the next one is admitted");
	admission_small(a);
	now_ns += (LIMIT_ADMITTED_MS - 1) * NS_PER_MS;
	(void)ask(1, false);
	is_int((long long)admission_turn(a), NS_PER_MS, "with its pause no turn is over its bound");
	now_ns += NS_PER_MS;
	is_int(settle(), 2, "so nobody waits longer than without");
	buf_fini(&frame);
}

static void
on_failed(struct engine_req *req, const struct outcome *outcome)
{
}

static unsigned
left_after(struct pending_table *t, unsigned s)
{
	now_ns += s * NS_PER_S;
	pending_fail(t, 10 * NS_PER_S, NULL);
	return t->n_waiting;
}

static void
test_timeout(void)
{
	struct engine_req reqs[] = {{.waited_ns = 0}, {.waited_ns = NS_PER_S},
	    {.waited_ns = 60 * NS_PER_S}};
	struct pending_table t;

	pending_init(&t);
	for (unsigned i = 0; i < 3; i++) {
		reqs[i].done = on_failed;
		reqs[i].command = (struct command){.kind = COMMAND_unlink, .name = slice_str("f"),
		    .stamp = {.host = 1, .session = 2, .seq = 1 + i}};
		(void)pending_add(&t, &reqs[i]);
	}
	is_int(left_after(&t, 4), 3, "each command has half of its time");
	is_int(left_after(&t, 4), 2, "no more, where it has waited long for its turn");
	is_int(left_after(&t, 1), 1, "O6: that wait counts, also behind others");
	is_int(left_after(&t, 1), 0, "who have all of theirs");
	pending_fini(&t);
}

int
main(void)
{
	test_turns();
	test_pauses();
	test_timeout();
	return done_testing();
}

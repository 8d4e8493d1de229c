/*
 * pipeline.c: what the order of a session's commands costs, in round trips and in copies.
 *
 * The tables of a host and of its relay, and the state machine, are the real ones.  No timer runs,
 * so a command that depends on one is never answered.  pipeline_mounts.t uses real daemons.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/container.h"
#include "engine/pending.h"
#include "machine/machine.h"
#include "tests/fake/clock.h"
#include "tests/fake/store_mem.h"
#include "tests/random.h"
#include "tests/tap.h"
#include "tree/tree.h"

enum { HOST = 1, SESSION = 7, CALLS_MAX = 2 * LIMIT_WINDOW, UNANSWERED = 1 };

/* A mkdir of the host.  Its index in `calls' is its sequence number. */
struct call {
	struct engine_req req;
	char name[16];
	int err; /* or UNANSWERED */
	unsigned n_sent;
};

struct copy {
	struct engine_req req; /* of a relay */
	struct buf bytes;
	struct outcome outcome; /* of an entry */
};

static struct store *store;
static struct pending_table host, relay;
static struct call calls[CALLS_MAX];
static uint64_t last_seq, first_ino;
static struct copy unheard[CALLS_MAX]; /* entries that are applied, but not published yet */
static unsigned n_unheard;
static bool has_relay;

/* ---- the leader ---- */

static void
apply(const struct command *c, struct outcome *ret)
{
	struct store_txn *txn = store_begin(store, STORE_WRITE);

	machine_apply(txn, c, ++now_ns, ret);
	if (store_commit(txn) != 0)
		bail_out("the store has failed");
}

static uint64_t
apply_without_session(struct command c)
{
	struct outcome outcome;

	c.stamp = (struct stamp){.host = HOST, .privileged = true};
	apply(&c, &outcome);
	assert(outcome.err == 0);
	const uint64_t value = outcome.value;

	outcome_fini(&outcome);
	return value;
}

static void
copy_init(struct copy *copy, struct slice bytes)
{
	buf_init(&copy->bytes, LIMIT_COMMAND);
	buf_raw(&copy->bytes, bytes.ptr, bytes.len);
	if (command_decode(buf_slice(&copy->bytes), &copy->req.command) != 0)
		bail_out("a command is malformed");
}

static void
commit(struct slice bytes)
{
	assert(n_unheard < CALLS_MAX);
	struct copy *entry = &unheard[n_unheard++];

	copy_init(entry, bytes);
	apply(&entry->req.command, &entry->outcome);
}

static bool
exists(const struct call *call)
{
	struct store_txn *txn = store_begin(store, STORE_READ);
	const uint64_t ino = tree_name_ino(txn, TREE_ROOT, slice_str(call->name));

	store_abort(txn);
	return ino != 0;
}

/* ---- the links ---- */

static void
lose(struct slice bytes)
{
}

static void
transmit(struct pending_table *from, void (*receive)(struct slice))
{
	const struct pending *p;

	TAILQ_FOREACH(p, &from->waiting, link) {
		calls[p->key.seq].n_sent += from == &host;
		receive(buf_slice(&p->bytes));
	}
	pending_sent(from, from->n_waiting);
}

static void
free_relayed(struct engine_req *req, const struct outcome *outcome)
{
	struct copy *copy = container_of(req, struct copy, req);

	buf_fini(&copy->bytes);
	free(copy);
}

static void
add_relayed(struct pending_table *t, struct slice bytes)
{
	struct copy *copy = calloc(1, sizeof(*copy));

	assert(copy != NULL);
	copy->req = (struct engine_req){.done = free_relayed, .relayed = true};
	copy_init(copy, bytes);
	if (pending_add(t, &copy->req) != 0)
		free_relayed(&copy->req, NULL);
}

static void
reach_relay(struct slice bytes)
{
	add_relayed(&relay, bytes);
}

static void
send_all(void)
{
	transmit(&host, has_relay ? reach_relay : commit);
	transmit(&relay, commit);
}

/* As backend_publish() does. */
static void
publish(struct pending_table *t, const struct copy *entry)
{
	struct engine_req *req;

	if (entry->outcome.err == -OUTCOME_EEARLY)
		(void)pending_early(t, &entry->req.command);
	else if ((req = pending_take(t, &entry->req.command)) != NULL)
		req->done(req, &entry->outcome);
}

/* The host hears of the entries so far, and sends after each.  Those copies are heard of later. */
static void
round_trip(void)
{
	send_all();
	const unsigned n = n_unheard;

	for (unsigned i = 0; i < n; i++) {
		publish(&relay, &unheard[i]);
		publish(&host, &unheard[i]);
		outcome_fini(&unheard[i].outcome);
		buf_fini(&unheard[i].bytes);
		send_all();
	}
	n_unheard -= n;
	memmove(unheard, unheard + n, n_unheard * sizeof(*unheard));
}

/* UNANSWERED counts as 99. */
static unsigned
count_round_trips(const struct call *call)
{
	unsigned n = 0;

	for (; call->err == UNANSWERED && n < 99; n++)
		round_trip();
	return n;
}

/* ---- the host ---- */

static void
on_answer(struct engine_req *req, const struct outcome *outcome)
{
	container_of(req, struct call, req)->err = outcome->err;
}

/* As the session does. */
static struct call *
submit_in(uint64_t dir)
{
	static uint64_t done_below;
	struct call *call = &calls[++last_seq];

	assert(last_seq < CALLS_MAX);
	*call = (struct call){.err = UNANSWERED, .req.done = on_answer};
	for (done_below = last_seq == 1 ? 1 : done_below; calls[done_below].err != UNANSWERED;)
		done_below++;
	snprintf(call->name, sizeof(call->name), "d%u", (unsigned)last_seq);
	call->req.command = (struct command){.kind = COMMAND_mkdir, .dir = dir,
	    .name = slice_str(call->name), .ino = first_ino + last_seq, .mode = S_IFDIR | 0755,
	    .stamp = {.host = HOST, .session = SESSION, .seq = last_seq, .done_below = done_below,
		.seen = UINT64_MAX, .privileged = true}};
	const int err = pending_add(&host, &call->req);

	if (err != 0)
		call->err = err;
	return call;
}

static struct call *
submit(void)
{
	return submit_in(TREE_ROOT);
}

static struct call *
submit_and_lose(void)
{
	struct call *call = submit();

	transmit(&host, lose);
	return call;
}

static void
withdraw(struct call *call)
{
	if (call->err == UNANSWERED && pending_withdraw(&host, &call->req))
		call->err = -EINTR;
}

/* ---- the tests ---- */

static void
test_refused(void)
{
	const struct call *refused = submit_in(first_ino + CALLS_MAX), *next = submit();

	is_int(count_round_trips(next), 1, "a refused command does not delay the next one");
	ok(refused->err < 0 && next->err == 0, "and each has its own result");
}

static void
test_withdrawn(void)
{
	(void)submit();
	struct call *withdrawn = submit();
	const struct call *next = submit();

	withdraw(withdrawn);
	is_int(count_round_trips(next), 1, "a withdrawn command does not delay the next one");
	ok(!exists(withdrawn) && exists(next), "and has no effect");
}

/* A signal timer can interrupt a blocking flock thousands of times during one election. */
static void
test_many_withdrawn(void)
{
	for (unsigned i = 0; i < LIMIT_WINDOW + 10; i++)
		withdraw(submit());
	const struct call *next = submit();

	is_int(count_round_trips(next), 1, "withdrawn commands leave room for the next one");
	is_int(next->err, 0, "which succeeds");
}

static void
test_timed_out(void)
{
	const struct call *lost = submit_and_lose();

	now_ns += NS_PER_S;
	const struct call *next = submit();

	pending_fail(&host, NS_PER_S, NULL);
	is_int(count_round_trips(next), 2, "a timed-out command costs the next one a round trip");
	ok(lost->err == -ETIMEDOUT && next->err == 0, "and only the former fails");
}

static void
test_resent_once(void)
{
	const struct call *lost = submit_and_lose(), *last = NULL;

	for (unsigned i = 0; i < 24; i++)
		last = submit();
	is_int(count_round_trips(last), 2, "a lost command costs 24 later ones one round trip");
	ok(lost->n_sent == 2 && last->n_sent == 2, "each is sent again once");
	ok(lost->err == 0 && last->err == 0, "and succeeds");
}

static void
test_killed(void)
{
	struct call *killed = submit_and_lose();
	const struct call *next = submit();

	pending_abandon(&host, &killed->req);
	is_int(count_round_trips(next), 2, "a dead caller's lost command costs one round trip");
	ok(killed->n_sent == 1 && !exists(killed), "and is not sent again");
}

static void
test_lost_behind_relay(void)
{
	const struct call *lost = submit();

	transmit(&host, reach_relay);
	transmit(&relay, lose);
	(void)submit();
	const struct call *last = submit();

	is_int(count_round_trips(last), 2, "a host's repeats replace its relay's copies");
	ok(lost->n_sent == 2 && last->n_sent == 2, "so each is sent again once");
}

/* The relay repeats what it holds after a silence, and for each new leader. */
static void
test_killed_behind_relay(void)
{
	const struct call *lost = submit_and_lose();
	struct call *killed = submit();

	send_all();
	pending_abandon(&host, &killed->req);
	round_trip();
	pending_all_again(&host);
	(void)count_round_trips(lost);
	pending_all_again(&relay);
	round_trip();
	ok(exists(lost) && !exists(killed), "a relay does not repeat a dead caller's command that "
	    "arrived too early");
}

/* The relay hears of the refusal first, and the host sends another command meanwhile. */
static void
test_sent_before_resend(void)
{
	(void)submit_and_lose();
	(void)submit();
	send_all();
	publish(&relay, &unheard[0]);
	const struct call *late = submit();

	send_all();
	is_int(count_round_trips(late), 2, "a repeat replaces a copy that followed the refusal");
	is_int(late->n_sent, 2, "so that command is sent again once");
}

/* As a freeze or a tag does.  The state machine would apply each copy. */
static struct call *
submit_without_session(void)
{
	struct call *call = &calls[CALLS_MAX - 1];

	*call = (struct call){.err = UNANSWERED, .req.done = on_answer};
	call->req.command = (struct command){.kind = COMMAND_noop,
	    .stamp = {.host = HOST, .seq = CALLS_MAX - 1, .seen = UINT64_MAX, .privileged = true}};
	if (pending_add(&host, &call->req) != 0)
		bail_out("the table is full");
	return call;
}

static void
test_sessionless_repeat(void)
{
	(void)submit_without_session();
	send_all();
	pending_all_again(&host);
	send_all();
	is_int(n_unheard, 1, "a relay drops the repeat of a command without a session");
}

static void
test_sessionless_in_run(void)
{
	(void)submit_and_lose();
	(void)submit();
	(void)submit_without_session();
	const struct call *last = submit();

	(void)count_round_trips(last);
	is_int(last->n_sent, 2, "the answer to a command without a session causes no other resend");
}

/* ---- random delays on each link ---- */

enum { HOPS_MAX = 3, RANDOM_CALLS = 6, COPIES_MAX = 256, RANDOM_RUNS = 3000 };

/* A host or a relay, and its link towards the leader. */
struct hop {
	struct pending_table *table;
	struct buf link[COPIES_MAX];
	unsigned n_sent, n_arrived;
	unsigned n_heard; /* of `unheard' */
};

static struct hop hops[HOPS_MAX], *sender;
static unsigned n_hops, n_stalled, n_wasteful;
static struct random choices;

static void
enter_link(struct slice bytes)
{
	assert(sender->n_sent < COPIES_MAX);
	struct buf *b = &sender->link[sender->n_sent++];

	buf_init(b, LIMIT_COMMAND);
	buf_raw(b, bytes.ptr, bytes.len);
}

/* The first copy on the link of `lossy' is lost.  False: that hop has nothing to do. */
static bool
step(struct hop *h, const struct hop *lossy, unsigned action)
{
	const bool is_last = h == &hops[n_hops - 1];

	if (action == 0 && h->table->n_waiting > 0) {
		sender = h;
		transmit(h->table, enter_link);
	} else if (action == 1 && h->n_arrived < h->n_sent) {
		struct buf *b = &h->link[h->n_arrived++];

		if (h == lossy && h->n_arrived == 1)
			lose(buf_slice(b));
		else if (is_last)
			commit(buf_slice(b));
		else
			add_relayed(h[1].table, buf_slice(b));
		buf_fini(b);
	} else if (action == 2 && h->n_heard < (is_last ? n_unheard : h[1].n_heard)) {
		publish(h->table, &unheard[h->n_heard++]);
	} else {
		return false;
	}
	return true;
}

static bool
take_random_step(const struct hop *lossy)
{
	assert(n_hops > 0 && n_hops <= HOPS_MAX);
	const unsigned n = 3 * n_hops, first = random_below(&choices, n);

	for (unsigned i = first; i < first + n; i++) {
		if (step(&hops[i % n / 3], lossy, i % 3))
			return true;
	}
	return false;
}

static void
run_with_delays(void)
{
	struct pending_table second_relay, *tables[] = {&host, &relay, &second_relay};
	const struct hop *lossy = &hops[random_below(&choices, n_hops)];
	const unsigned victim = 1 + random_below(&choices, 2 * RANDOM_CALLS); /* or none */

	pending_init(&second_relay);
	for (unsigned i = 0; i < n_hops; i++)
		hops[i] = (struct hop){.table = tables[i]};
	while (last_seq < RANDOM_CALLS) {
		if (random_below(&choices, 2 * n_hops + 1) == 0 || !take_random_step(lossy))
			(void)submit();
		if (last_seq == victim + 1 && calls[victim].err == UNANSWERED)
			pending_abandon(&host, &calls[victim].req);
	}
	while (take_random_step(lossy))
		;
	for (unsigned seq = 1; seq <= RANDOM_CALLS; seq++) {
		n_stalled += calls[seq].err == UNANSWERED;
		n_wasteful += calls[seq].n_sent > (victim < RANDOM_CALLS ? 3 : 2);
	}
	for (; n_unheard > 0; n_unheard--) {
		outcome_fini(&unheard[n_unheard - 1].outcome);
		buf_fini(&unheard[n_unheard - 1].bytes);
	}
	pending_fail(&second_relay, 0, NULL);
	pending_fini(&second_relay);
}

static void
run(void (*test)(void), bool is_relayed)
{
	has_relay = is_relayed;
	last_seq = 0;
	pending_init(&host);
	pending_init(&relay);
	if (store_open_mem(&store) != 0)
		bail_out("no store");
	(void)apply_without_session((struct command){.kind = COMMAND_noop});
	(void)apply_without_session((struct command){.kind = COMMAND_level, .size = LEVEL_ORDER});
	first_ino = apply_without_session((struct command){.kind = COMMAND_session_open,
	    .node = SESSION, .name = slice_str("host")});
	test();
	while (n_unheard > 0)
		round_trip();
	pending_fail(&relay, 0, NULL);
	pending_fini(&host);
	pending_fini(&relay);
	store_close(store);
}

int
main(void)
{
	static void (*const tests[])(void) = {test_refused, test_withdrawn, test_many_withdrawn,
	    test_timed_out, test_resent_once, test_killed, test_sessionless_in_run};

	for (size_t i = 0; i < sizeof(tests) / sizeof(*tests); i++) {
		run(tests[i], false);
		run(tests[i], true);
	}
	run(test_lost_behind_relay, true);
	run(test_killed_behind_relay, true);
	run(test_sent_before_resend, true);
	run(test_sessionless_repeat, true);
	random_init(&choices, default_seed());
	for (n_hops = 1; n_hops <= HOPS_MAX; n_hops++) {
		n_stalled = n_wasteful = 0;
		for (unsigned i = 0; i < RANDOM_RUNS; i++)
			run(run_with_delays, true);
		is_int(n_stalled, 0, "behind %u relays, one lost command leaves no other waiting "
		    "for a timer", n_hops - 1);
		is_int(n_wasteful, 0, "and each gap causes at most one resend");
	}
	return done_testing();
}

/*
 * retry.c: every sequence of up to DEPTH events of one thread, against the rules of retry.h.
 *
 * The events are those that mount/rewalk.c and the request handlers derive from FUSE requests.
 */
#include "config.h"

#include <sys/stat.h>

#include "base/buf.h"
#include "base/carry.h"
#include "base/clock.h"
#include "base/limits.h"
#include "requests/retry.h"
#include "tests/tap.h"

enum { DEPTH = 6, DIR = 10, FILE_INO = 11, REV = 7 };

enum event {
	CHMOD,		  /* a request about the file f */
	MKDIR,		  /* one that creates the name f */
	RENAME,		  /* one with two paths */
	FOUND_DIR,	  /* answers to lookups */
	FOUND_FILE,
	MISSED_FILE,
	FOUND_OTHER_FILE,
	OTHER_REQUEST,	  /* one that is no part of a walk */
	STALE,		  /* a handler wants another walk */
	BARRIER_CURRENT,  /* the barrier has passed */
	BARRIER_OUTDATED,
	HELD_GETATTR,	  /* the walk enters a directory that the replay has yet to reach */
	OUTDATED_LOOKUP,
	STRICT_LOOKUP,	  /* a lookup has answered ESTALE itself */
	STARVED,	  /* LIMIT_STARVED_MS passes */
	N_EVENTS,
};

/* The states that an event may lead to, from each state. */
enum { F = 1 << RETRY_FIRST, W = 1 << RETRY_WALKING, S = 1 << RETRY_SECOND };
static const unsigned transitions[N_EVENTS][3] = {
    [CHMOD] = {F, F | S, F},
    [MKDIR] = {F, F | S, F},
    [RENAME] = {F, F | S, F},
    [FOUND_DIR] = {F, F | W, S},
    [FOUND_FILE] = {F, F | W, S},
    [MISSED_FILE] = {F, F | W, S},
    [FOUND_OTHER_FILE] = {F, F | W, S},
    [OTHER_REQUEST] = {F, F, F},
    [STALE] = {W, W, S},
    [BARRIER_CURRENT] = {F, W, S},
    [BARRIER_OUTDATED] = {F | W, W, S},
    [HELD_GETATTR] = {F, W, S},
    [OUTDATED_LOOKUP] = {F, W, S},
    [STRICT_LOOKUP] = {W, W, W},
    [STARVED] = {F, W, S},
};

struct thread {
	struct retry retry;
	uint64_t now_ns;
	enum event events[DEPTH];
	unsigned n_events;
	bool was_sent_back; /* the last event has told the kernel to walk again */
};

enum rule { TABLE, ONE_RETRY, SECOND_RECOGNIZED, NEW_CALL, OUTDATED_ONLY_LATE, CARRIED, N_RULES };

static const char *const rule_names[N_RULES] = {
    [TABLE] = "each event follows the table of transitions",
    [ONE_RETRY] = "F14: a second attempt is never sent back again",
    [SECOND_RECOGNIZED] = "F14: a call that is repeated after its own walk is a second attempt",
    [NEW_CALL] = "F14: a different call has its own barrier and retry",
    [OUTDATED_ONLY_LATE] = "F14: EIO needs a barrier, a wait and an outdated name, in that order",
    [CARRIED] = "O9: each state survives a reload",
};
static unsigned long n_checked[N_RULES], n_broken[N_RULES];

static void
check(const struct thread *t, enum rule rule, bool holds)
{
	n_checked[rule]++;
	if (holds || n_broken[rule]++ > 0)
		return;
	diag("%s: broken by these events:", rule_names[rule]);
	for (unsigned i = 0; i < t->n_events; i++)
		diag("  %d", t->events[i]);
}

static bool
is_call(enum event e)
{
	return e == CHMOD || e == MKDIR || e == RENAME;
}

static void
call(struct thread *t, enum event e)
{
	const struct retry_call c = {.kind = e + 1, .ino = e == CHMOD ? FILE_INO : DIR,
	    .name = e == CHMOD ? 0 : retry_name(DIR, "f"), .has_two_paths = e == RENAME,
	    .creates = e != CHMOD};

	retry_called(&t->retry, &c, t->now_ns);
}

static void
look_up(struct thread *t, const char *name, uint64_t ino, mode_t mode)
{
	retry_looked_up(&t->retry, retry_name(DIR, name), ino, mode, t->now_ns);
}

static void
apply(struct thread *t, enum event e)
{
	struct retry *r = &t->retry;

	t->was_sent_back = false;
	t->now_ns += NS_PER_MS;
	if (is_call(e))
		call(t, e);
	else if (e == FOUND_DIR)
		look_up(t, "d", DIR, S_IFDIR);
	else if (e == FOUND_FILE || e == MISSED_FILE)
		look_up(t, "f", e == FOUND_FILE ? FILE_INO : 0, e == FOUND_FILE ? S_IFREG : 0);
	else if (e == FOUND_OTHER_FILE)
		look_up(t, "g", FILE_INO + 1, S_IFREG);
	else if (e == OTHER_REQUEST)
		retry_end(r);
	else if (e == STALE)
		t->was_sent_back = retry_begin(r, t->now_ns);
	else if ((e == BARRIER_CURRENT || e == BARRIER_OUTDATED) && r->names == NAMES_UNCHECKED)
		t->was_sent_back = retry_pass_barrier(r, e == BARRIER_OUTDATED, REV, t->now_ns) ==
		    VERDICT_WALK_AGAIN;
	else if (e == HELD_GETATTR && retry_is_ahead(r, NAMES_CHECKED, REV - 1))
		retry_await_replay(r);
	else if (e == OUTDATED_LOOKUP && retry_is_ahead(r, NAMES_AWAITED, REV - 1))
		retry_use_outdated(r);
	else if (e == STRICT_LOOKUP)
		retry_begin_unknown(r, DIR, REV, t->now_ns);
	else if (e == STARVED)
		t->now_ns += LIMIT_STARVED_MS * NS_PER_MS;
}

static bool
has_happened_in_order(const struct thread *t, const enum event *wanted, unsigned n_wanted)
{
	unsigned n = 0;

	for (unsigned i = 0; i < t->n_events && n < n_wanted; i++)
		n += t->events[i] == wanted[n];
	return n == n_wanted;
}

/* As the kernel does after ESTALE: it looks up each name, and repeats the request. */
static void
check_second_walk(const struct thread *t, enum event first)
{
	struct thread u = *t;

	apply(&u, FOUND_DIR);
	apply(&u, first == MKDIR ? MISSED_FILE : FOUND_FILE);
	apply(&u, first);
	check(t, SECOND_RECOGNIZED, u.retry.state == RETRY_SECOND);
}

static bool
survives_reload(const struct retry *r)
{
	struct retry copy = *r, read = {0};
	struct carry c;
	struct buf b;

	buf_init(&b, 4096);
	carry_write(&c, &b, 1);
	retry_carry(&copy, &c);
	carry_read(&c, buf_slice(&b));
	retry_carry(&read, &c);
	buf_fini(&b);
	return read.state == r->state && read.names == r->names && read.want == r->want;
}

static void
check_step(const struct thread *before, const struct thread *t, enum event e)
{
	static const enum event late[] = {BARRIER_OUTDATED, HELD_GETATTR, OUTDATED_LOOKUP};
	const struct retry *old = &before->retry, *r = &t->retry;
	const bool follows_call = t->n_events > 1 && is_call(t->events[t->n_events - 2]);

	check(t, TABLE, (transitions[e][old->state] & 1U << r->state) != 0);
	if (old->state == RETRY_SECOND)
		check(t, ONE_RETRY, !t->was_sent_back);
	if (t->was_sent_back && follows_call)
		check_second_walk(t, t->events[t->n_events - 2]);
	if (is_call(e) && old->call.kind != RETRY_UNSEEN && old->call.kind != e + 1U)
		check(t, NEW_CALL, r->state == RETRY_FIRST && r->names == NAMES_UNCHECKED);
	if (r->names == NAMES_OUTDATED)
		check(t, OUTDATED_ONLY_LATE, has_happened_in_order(t, late, 3));
	if (t->n_events < DEPTH - 1)
		check(t, CARRIED, survives_reload(r));
}

static void
enumerate(const struct thread *before) /* NOLINT(misc-no-recursion): DEPTH bounds it */
{
	for (enum event e = 0; e < N_EVENTS && before->n_events < DEPTH; e++) {
		struct thread t = *before;

		t.events[t.n_events++] = e;
		apply(&t, e);
		check_step(before, &t, e);
		enumerate(&t);
	}
}

int
main(void)
{
	enumerate(&(const struct thread){.now_ns = 100 * NS_PER_S});
	for (enum rule rule = 0; rule < N_RULES; rule++)
		ok(n_checked[rule] > 0 && n_broken[rule] == 0, "%s (%lu sequences)", rule_names[rule],
		    n_checked[rule]);
	return done_testing();
}

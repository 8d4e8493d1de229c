/*
 * holders.c: what a seed does to the lock's holders: breaks, clean stops, changes of the TTL, and
 * commands that arrive again.  Most of them meet a holder that has a fault as well.
 */
#include "config.h"

#include "faults.h"

#include <inttypes.h>

#include "check.h"
#include "client.h"
#include "net/net.h"
#include "session/promises.h"
#include "session/session.h"

#define LONG_TTL_MS (2 * SESSION_TTL_MS)
/* For a notice, or for a release and the next grant: a few round trips and disk writes. */
#define BREAK_BOUND_NS stretched(2 * SECOND)

static struct host *
any_host(void)
{
	return &hosts[pick(0, n_hosts - 1)];
}

static struct host *
find_holder(void)
{
	FOR_EACH_HOST(h) {
		if (client_holds_lock(h))
			return h;
	}
	return NULL;
}

static struct host *
often_the_holder(void)
{
	struct host *other = any_host();

	return !one_in(4) && find_holder() != NULL ? find_holder() : other;
}

static void
break_lock(struct host *operator, bool is_forced)
{
	note(operator, "*** break%s", is_forced ? " by force" : "");
	client_order(operator, (struct order){.kind = ORDER_BREAK, .arg = is_forced});
}

static void
stop_cleanly(struct host *h, uint64_t down_ns)
{
	if (h->process == NULL)
		return;
	h->process->wants_stop = true;
	h->down_ns = down_ns;
}

void
change_ttl(struct host *h)
{
	h->ttl_ms = h->ttl_ms == SESSION_TTL_MS ? LONG_TTL_MS : SESSION_TTL_MS;
	note(h, "*** TTL of %u ms", h->ttl_ms);
	progress_allow_ttl(h->ttl_ms);
	if (h->process != NULL)
		h->process->wants_reload = true;
}

void
holders_disturb(void *unused)
{
	const bool breaks = !one_in(3), stops = one_in(2), changes_ttl = one_in(4);

	while (faults_pause(0, 6 * SECOND)) {
		struct host *h = often_the_holder();
		const uint64_t down_ns = stretched(pick(0, one_in(2) ? SECOND : 12 * SECOND));

		if (breaks && one_in(2))
			break_lock(any_host(), one_in(4));
		else if (stops && one_in(4))
			stop_cleanly(h, down_ns);
		else if (changes_ttl && one_in(2))
			change_ttl(h);
		else
			client_order(h, (struct order){.kind = ORDER_REPEAT});
	}
}

/* ---- races ---- */

/* Its program keeps the lock until it learns of the loss.  NULL: nobody got the lock. */
static struct host *
await_holder(void)
{
	for (unsigned i = 0; i < 100; i++) {
		struct host *h = find_holder();

		if (h != NULL && !check_is_forced(client_holding(h).token) &&
		    client_keep_lock(h, stretched(30 * SECOND)))
			return h;
		fiber_sleep(stretched(100 * MS));
	}
	return NULL;
}

/* The holder's host keeps renewing, but may not find the break in its log. */
static void
break_reachable_holder(struct host *h)
{
	static const enum host_fault faults[] = {HOST_HEALTHY, HOST_DISK_HUNG, HOST_DISK_FULL};
	const enum host_fault fault = faults[pick(0, 2)];
	const uint64_t token = client_holding(h).token;

	if (fault != HOST_HEALTHY)
		set_fault(h, fault);
	/* A leader with that fault hands over first. */
	fiber_sleep(stretched(pick(SECOND, 8 * SECOND)));
	if (h == progress_leader() && fault != HOST_HEALTHY)
		return;
	break_lock(other_than(h), one_in(3));
	fiber_sleep(stretched(SECOND));
	if (check_break_published_ns(token) == 0)
		return;
	fiber_sleep(BREAK_BOUND_NS);
	if (client_holding(h).token == token && client_holding(h).descriptor_works)
		violation("notice: %s has not heard of the break of its lock", h->name);
	if (fault == HOST_HEALTHY && !client_holds_lock(h)) {
		fiber_sleep(BREAK_BOUND_NS);
		if (client_sees_token(h, token))
			violation("release: %s has not released its broken lock", h->name);
	}
}

/* The lock must stay until the lease has run out, also under a new leader. */
static void
break_unreachable_holder(struct host *h)
{
	if (one_in(2))
		strand(h);
	else
		set_fault(h, HOST_PAUSED);
	break_lock(other_than(h), false);
	fiber_sleep(stretched(pick(0, 4 * SECOND)));
	if (one_in(3) && await_leader() != h)
		crash_and_restart(await_leader());
	fiber_sleep(stretched(pick(0, 12 * SECOND)));
}

/* The host installs a checkpoint while its program has a promise. */
static void
let_holder_lag(struct host *h)
{
	set_fault(h, HOST_DISK_FULL);
	if (one_in(2))
		break_lock(other_than(h), false);
	compact_logs(stretched(2 * SECOND));
	set_fault(h, HOST_HEALTHY);
	fiber_sleep(stretched(4 * SECOND));
}

static void
stop_holder(struct host *h)
{
	if (one_in(3))
		set_fault(h, HOST_DISK_HUNG);
	if (!one_in(3))
		client_freeze_holder(h, stretched(12 * SECOND));
	stop_cleanly(h, stretched(10 * SECOND));
	fiber_sleep(stretched(8 * SECOND));
}

/* The holder is partitioned while it may still count on the TTL from before a reload. */
static void
change_holders_ttl(struct host *h)
{
	for (uint64_t n = pick(1, 2); n > 0; n--) {
		change_ttl(h);
		fiber_sleep(stretched(pick(SECOND / 2, 3 * SECOND)));
	}
	strand(h);
	fiber_sleep(stretched(14 * SECOND));
}

/* The promises, and a break that waits for one, pass to the next process. */
static void
reload_holder(struct host *h)
{
	const bool breaks_first = one_in(2);

	if (breaks_first)
		break_lock(other_than(h), false);
	fiber_sleep(stretched(pick(0, SECOND)));
	h->process->wants_reload = true;
	fiber_sleep(stretched(pick(0, SECOND)));
	if (!breaks_first)
		break_lock(other_than(h), false);
	fiber_sleep(stretched(3 * SECOND));
}

void
holders_race(void)
{
	static void (*const races[])(struct host *) = {break_reachable_holder, break_reachable_holder,
	    break_unreachable_holder, let_holder_lag, stop_holder, change_holders_ttl,
	    reload_holder};
	struct host *h = await_holder();

	if (h == NULL)
		return;
	races[pick(0, sizeof(races) / sizeof(*races) - 1)](h);
	faults_end();
	(void)client_keep_lock(h, 0);
}

/* A frozen program counts on a promise that is longer than the TTL that a reload then brings. */
void
holders_shorten_ttl(void)
{
	struct host *h;

	if (network_is_distant() || !one_in(3) || (h = await_holder()) == NULL)
		return;
	if (h->ttl_ms != LONG_TTL_MS)
		change_ttl(h);
	fiber_sleep(pick(SECOND, 4 * SECOND));
	client_freeze_holder(h, LONG_TTL_MS * MS);
	change_ttl(h);
	fiber_sleep(pick(SECOND / 2, 2 * SECOND));
	strand(h);
	fiber_sleep((SESSION_TTL_MS + 1000) * MS);
	if (client_holds_lock(h))
		reached(PATH_SHORTER_TTL);
	fiber_sleep(4 * SECOND);
	faults_end();
	(void)client_keep_lock(h, 0);
}

/* An observer needs a checkpoint once the backlogs have dropped its next entry. */
static void
overflow_backlogs(const struct host *absent)
{
	for (uint64_t bytes = 0; bytes < LIMIT_LOG_MEMORY * 3 / 2; bytes += PADDED_BYTES_MAX) {
		client_order(other_than(absent),
		    (struct order){ORDER_PADDED_WRITE, NULL, PADDED_BYTES_MAX});
		fiber_sleep(4 * BUSY_PACE_NS);
	}
}

/* O10: a partition much shorter than the TTL costs no lock, but hides no break either. */
void
holders_skip_entries(void)
{
	const uint64_t pace_ns = clients_pace();
	struct host *h;
	uint64_t token;

	if (!network_is_local() || (h = await_holder()) == NULL)
		return;
	token = client_holding(h).token;
	if (h != progress_leader()) {
		clients_set_pace(BUSY_PACE_NS);
		strand(h);
		if (one_in(4))
			break_lock(other_than(h), one_in(2));
		fiber_sleep(pace_ns);
		if (h->process->is_observer)
			overflow_backlogs(h);
		compact_logs(300 * MS);
		fiber_sleep(300 * MS);
		clients_set_pace(pace_ns);
		faults_end();
		fiber_sleep(SESSION_TTL_MS * MS);
		const bool keeps_lock = client_holding(h).token == token &&
		    client_holding(h).descriptor_works;

		if (keeps_lock == (check_break_published_ns(token) != 0))
			violation("checkpoint: %s has %s", h->name,
			    keeps_lock ? "kept a broken lock" : "lost its lock");
	}
	(void)client_keep_lock(h, 0);
}

/* L3: a member that refuses all writes because of its disk still releases a lock. */
void
holders_release_on_hung_disk(void)
{
	struct host *h = await_holder();
	unsigned n_voters = 0;
	uint64_t token;

	if (h == NULL)
		return;
	FOR_EACH_HOST(each)
		n_voters += progress_votes(await_leader(), each);
	token = client_holding(h).token;
	if (n_voters >= 3 && network_is_local() && !h->process->is_observer) {
		set_fault(h, HOST_DISK_HUNG);
		fiber_sleep(20 * SECOND);
		(void)client_keep_lock(h, 0);
		while (client_holds_lock(h))
			fiber_sleep(100 * MS);
		fiber_sleep(BREAK_BOUND_NS);
		if (client_sees_token(await_leader(), token))
			violation("release: %s keeps its lock because its disk hangs", h->name);
		faults_end();
	}
	(void)client_keep_lock(h, 0);
}

static bool
starts_read_only(const struct host *h)
{
	return h->process != NULL && h->process->session != NULL &&
	    session_is_held(h->process->session);
}

/* Without its database, the next daemon may have to learn of the grant from the other hosts. */
static void
crash_daemon(struct host *h, bool kills_holder)
{
	set_fault(h, HOST_KILLED);
	if (kills_holder)
		client_killed(h);
	if (!one_in(3))
		h->database = NULL;
	set_fault(h, HOST_HEALTHY);
	host_start(h);
}

/* The first barrier of the next daemon is slow or fails, or that daemon ends as well. */
static void
disturb_start(struct host *h)
{
	if (one_in(2)) {
		h->delay = (struct frame_delay){.ns = stretched(7 * SECOND),
		    .incoming = NET_TYPE(FRAME_APPEND) | NET_TYPE(FRAME_COMMIT)};
		sleep_stretched(5 * SECOND, 7 * SECOND);
		h->delay = (struct frame_delay){0};
		return;
	}
	sleep_stretched(0, SECOND);
	if (one_in(2))
		h->process->wants_reload = true;
	else if (one_in(2))
		stop_cleanly(h, 0);
	else
		crash_daemon(h, false);
}

void
holders_crash(void)
{
	const bool kills_holder = one_in(5);
	struct host *h = await_moment(MOMENT_LOCK);
	struct promised promised;
	bool has_record, is_over;

	if (h == NULL || !client_keep_lock(h, stretched(30 * SECOND)))
		return;
	promised = client_promised(h);
	has_record = client_left_users(h) != LEFT_USERS_NONE;
	client_freeze_holder(h, stretched(30 * SECOND));
	crash_daemon(h, kills_holder);
	if (promised.until_ns != 0 && one_in(2))
		disturb_start(h);
	sleep_stretched(SECOND, 2 * SECOND);
	if (starts_read_only(h) && client_holds_lock(h))
		reached(PATH_LEFT_PROMISE);
	if (starts_read_only(h) && !has_record)
		violation("start: %s waits for a lock without a promise", h->name);
	client_freeze_holder(h, 0);
	(void)client_keep_lock(h, 0);
	sleep_stretched(SECOND, SECOND);
	is_over = starts_read_only(h) &&
	    (client_left_users(h) == LEFT_USERS_NONE || !client_sees_own_lock(h));
	sleep_stretched(200 * MS, 200 * MS); /* the daemon polls */
	if (starts_read_only(h) && is_over)
		violation("start: %s waits for a dead process, or for a released lock", h->name);
	faults_end();
}

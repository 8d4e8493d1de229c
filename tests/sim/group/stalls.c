/*
 * stalls.c: expiry counts only the time in which a heartbeat could have succeeded, but all of it.
 *
 * In each scenario, one host's services die, and its session as well if the quorum can spare it.
 */
#include "config.h"

#include "faults.h"

#include "check.h"
#include "client.h"
#include "lease/watch.h"
#include "net/net.h"
#include "ttl_files.h"
#include "session/session.h"

#define TICK_NS (100 * MS)
/* T2 allows 1.5 s.  A last heartbeat may also have been in flight. */
#define LATE_NS (2 * SECOND)
/* Until the next heartbeat, half of the write timeout, and a few ticks. */
#define HOLD_NS (4700 * MS)

static struct {
	const struct host *host;
	uint64_t session; /* 0: the host lives */
	uint64_t term;
	uint64_t counted_ns; /* for so long, that term's leader could commit */
} dead;

static void
set_all_disks(enum host_fault fault, const struct host *except)
{
	FOR_EACH_HOST(h) {
		if (h != except && h->process != NULL && !h->process->is_observer)
			set_fault(h, fault);
	}
}

/* True: the dead host has nothing left. */
static bool
check_dead(uint64_t late_ns)
{
	bool is_gone = dead.session == 0 || check_session_has_ended(dead.session);

	if (!is_gone && dead.counted_ns > dead.host->ttl_ms * MS + late_ns)
		violation("expiry: the session of the dead host %s stays", dead.host->name);
	for (unsigned kind = 0; kind < N_SERVICE_KINDS; kind++) {
		if (services_registration(dead.host, kind)->expired_ns != 0)
			continue;
		if (dead.counted_ns > SERVICE_TTL_NS + late_ns)
			violation("expiry: a dead service of %s stays registered", dead.host->name);
		is_gone = false;
	}
	return is_gone;
}

/* Each new leader grants a whole TTL (T2).  False: `ns' has passed, and something is left. */
static bool
await_expiry(uint64_t ns, uint64_t late_ns)
{
	for (uint64_t waited_ns = 0; waited_ns < ns; waited_ns += TICK_NS) {
		if (check_dead(late_ns))
			return true;
		fiber_sleep(TICK_NS);
		dead.counted_ns = dead.term == progress_term() ? dead.counted_ns + TICK_NS : 0;
		dead.term = progress_term();
	}
	return false;
}

/* A clock that stops later would deregister only services with a shorter TTL than ours. */
static void
check_clock_is_held(void)
{
	const struct process *leader = check_newest_leader();

	if (leader == NULL || leader->watch == NULL || leader->poller == NULL)
		return;
	if (leader->watch->term != 0 && leader->watch->held_ns == 0)
		violation("ttl: the clock of %s runs during a stall", leader->host->name);
}

static void
stall_for_long(struct host *leader)
{
	const enum host_fault fault = one_in(3) ? HOST_DISK_FULL : HOST_DISK_HUNG;

	set_all_disks(fault, one_in(2) ? leader : NULL);
	fiber_sleep(HOLD_NS);
	if (fault == HOST_DISK_HUNG)
		check_clock_is_held();
	fiber_sleep(SERVICE_TTL_NS - HOLD_NS + pick(2 * SECOND, 6 * SECOND));
	set_all_disks(HOST_HEALTHY, NULL);
	fiber_sleep(2 * SECOND); /* a full disk is probed only now and then */
	(void)await_expiry(NEVER, LATE_NS);
	reached(PATH_STALL);
}

/*
 * No period between two stalls is as long as a TTL.  The leader also changes, but only at first,
 * because nothing expires while each leader lasts for less than a TTL (T2).
 */
static void
flap(struct host *leader)
{
	for (uint64_t n = pick(0, 3); n > 0; n--) {
		client_order(leader, (struct order){ORDER_MEMBER, other_than(leader), MEMBER_LEADS});
		(void)await_expiry(pick(SECOND, 3 * SECOND), LATE_NS);
		leader = await_leader();
	}
	while (!await_expiry(pick(2 * SECOND, 4 * SECOND), LATE_NS)) {
		set_all_disks(HOST_DISK_HUNG, NULL);
		fiber_sleep(pick(3 * SECOND, 6 * SECOND));
		set_all_disks(HOST_HEALTHY, NULL);
		reached(PATH_FLAPPING);
	}
}

/* Queued writes make a slow disk look hung, but each commit proves that a heartbeat can succeed. */
static void
slow_down(void)
{
	const struct process *leader = check_newest_leader();
	uint64_t index = check_commit_index();

	set_all_disks(HOST_DISK_SLOW, NULL);
	FOR_EACH_HOST(h)
		h->slow_write_ns = 4 * SECOND;
	for (unsigned i = 0; i < 50 && leader != NULL; i++) {
		const bool has_committed = check_commit_index() > index;

		index = check_commit_index();
		fiber_sleep(2 * TICK_NS);
		if (leader != check_newest_leader() || leader->watch == NULL)
			return;
		if (has_committed && leader->poller != NULL && leader->watch->held_ns != 0)
			violation("expiry: %s holds its clock after a commit", leader->host->name);
	}
}

/* Heartbeats resume just before or after the leader proposes the expiry, which commits late. */
static void
race_with_expiry(void)
{
	FOR_EACH_HOST(h)
		services_set_running(h, false);
	fiber_sleep(SERVICE_TTL_NS - SECOND);
	set_all_disks(HOST_DISK_HUNG, NULL);
	FOR_EACH_HOST(h) {
		fiber_sleep(pick(0, 500 * MS));
		services_set_running(h, true);
	}
	fiber_sleep(SECOND);
}

static bool
is_registered(const struct host *h)
{
	for (unsigned kind = 0; kind < N_SERVICE_KINDS; kind++) {
		if (services_registration(h, kind)->until_ns < now_ns + SERVICE_TTL_NS / 2)
			return false;
	}
	return true;
}

void
stalls_run(uint64_t seed)
{
	uint64_t nodes[HOSTS_MAX][N_SERVICE_KINDS] = {{0}};
	struct host *leader = await_leader(), *victim = other_than(leader);

	/* The services' TTL suits only the default timeouts. */
	if (network_is_distant() || !is_registered(victim))
		return;
	/* An observer leaves an upstream host that cannot commit, and may lose its session. */
	FOR_EACH_HOST(h) {
		if (h == victim || !is_registered(h) || h->process->is_observer)
			continue;
		for (unsigned kind = 0; kind < N_SERVICE_KINDS; kind++)
			nodes[h->idx][kind] = services_registration(h, kind)->node;
	}
	dead.host = victim;
	services_set_running(victim, false);
	if (victim->process->session != NULL && !one_in(3)) {
		dead.session = session_id(victim->process->session);
		set_fault(victim, HOST_KILLED);
	}
	/* A TTL then often ends while an earlier query is under way. */
	if (one_in(2))
		leader->delay = (struct frame_delay){NET_TYPE(FRAME_TERM_REPLY), 0, 300 * MS};
	(seed % 2 == 0 ? stall_for_long : flap)(leader);
	leader->delay = (struct frame_delay){0};
	FOR_EACH_HOST(h) {
		for (unsigned kind = 0; kind < N_SERVICE_KINDS && nodes[h->idx][0] != 0; kind++) {
			const struct registration *r = services_registration(h, kind);

			if (r->node != nodes[h->idx][kind] || r->expired_ns != 0)
				violation("ttl: a stall deregistered a living service of %s", h->name);
		}
	}
	if (one_in(4))
		slow_down();
	else if (one_in(3))
		race_with_expiry();
	services_set_running(victim, true);
	faults_end();
}

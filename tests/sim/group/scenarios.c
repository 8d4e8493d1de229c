/*
 * scenarios.c: faults at moments that random timing rarely hits, and faults of all hosts at once.
 */
#include "config.h"

#include "faults.h"

#include <inttypes.h>

#include "check.h"
#include "client.h"

#define MOMENT_WAIT_NS (5 * SECOND)

static struct {
	struct fiber *fiber; /* NULL: none waits */
	enum moment moment;
	struct host *host; /* that has reached it */
} awaited;

void
moment_reached(enum moment moment)
{
	if (awaited.fiber == NULL || awaited.moment != moment)
		return;
	awaited.host = process_self()->host;
	fiber_wake(awaited.fiber, now_ns);
	awaited.fiber = NULL;
}

/* Returns as soon as the host that reaches it waits, for example for its disk.  NULL: none did. */
static struct host *
await_moment(enum moment moment)
{
	awaited.fiber = fiber_self();
	awaited.moment = moment;
	awaited.host = NULL;
	fiber_sleep(MOMENT_WAIT_NS);
	awaited.fiber = NULL;
	return awaited.host;
}

static void
crash_and_restart(struct host *h)
{
	set_fault(h, one_in(2) ? HOST_KILLED : HOST_POWERED_OFF);
	set_fault(h, HOST_HEALTHY);
	host_start(h);
}

static void
crash_during_elections(struct host *leader)
{
	struct host *h;

	crash_and_restart(leader);
	for (uint64_t n = pick(1, 6); n > 0 && (h = await_moment(MOMENT_VOTE)) != NULL; n--) {
		fiber_sleep(pick(0, 2 * h->write_ns));
		reached(PATH_ELECTION_CRASH);
		crash_and_restart(h);
	}
}

static void
crash_during_installation(struct host *leader)
{
	struct host *h = &hosts[(leader->idx + pick(1, n_hosts - 1)) % n_hosts];

	set_fault(h, HOST_KILLED);
	/* The log is compacted up to the older of two checkpoints. */
	for (unsigned i = 0; i < 3; i++) {
		fiber_sleep(2 * SECOND);
		FOR_EACH_HOST(each)
			client_order(each, (struct order){.kind = ORDER_CHECKPOINT});
	}
	set_fault(h, HOST_HEALTHY);
	if ((h = await_moment(MOMENT_INSTALLATION)) == NULL)
		return;
	fiber_sleep(pick(0, (one_in(2) ? 1 : 6) * h->write_ns));
	reached(PATH_INSTALLATION_CRASH);
	crash_and_restart(h);
}

static void
cut_all_power(struct host *leader)
{
	if (one_in(2))
		client_order(leader, (struct order){.kind = ORDER_CHECKPOINT});
	fiber_sleep(pick(0, SECOND));
	FOR_EACH_HOST(h)
		set_fault(h, HOST_POWERED_OFF);
}

/* The host reads the reply to its last renewal seconds after the leader sent it. */
static void
delay_last_renewal(struct host *leader)
{
	struct host *h = await_moment(MOMENT_RENEWAL);

	if (h == NULL)
		return;
	fiber_sleep(pick(0, 100 * US));
	set_fault(h, HOST_PAUSED);
	fiber_sleep(pick(SECOND / 2, 4 * SECOND));
	set_fault(h, HOST_HEALTHY);
	fiber_sleep(40 * US);
	set_fault(h, HOST_PARTITIONED);
	fiber_sleep(12 * SECOND);
}

static void
let_all_vote(struct host *leader)
{
	client_order(leader, (struct order){.kind = ORDER_VOTERS, .arg = n_hosts});
	fiber_sleep(2 * SECOND);
	FOR_EACH_HOST(h)
		client_order(h, (struct order){ORDER_MEMBER, h, MEMBER_VOTES});
	fiber_sleep(4 * SECOND);
}

/* No host counts as faulty for its disk, so all progress checks apply. */
static void
slow_all_disks(struct host *leader)
{
	const uint64_t write_ns = one_in(2) ? HEALTHY_WRITE_MAX_NS :
	    pick(50 * MS, HEALTHY_WRITE_MAX_NS);
	uint64_t term;

	if (n_hosts == HOSTS_MAX)
		let_all_vote(leader);
	note(NULL, "*** all disks take up to %" PRIu64 " ms", write_ns / MS);
	FOR_EACH_HOST(h)
		h->write_ns = write_ns;
	fiber_sleep(12 * SECOND);
	if ((leader = progress_leader()) == NULL)
		return;
	term = progress_term();
	set_fault(leader, HOST_KILLED);
	fiber_sleep(12 * SECOND);
	/* Over a WAN, the requests of two candidates can cross on any disk. */
	if (!network_is_local())
		return;
	reached(PATH_SLOW_ELECTION);
	if (progress_term() > term + 1)
		violation("election: replacing %s took %" PRIu64 " elections", leader->name,
		    progress_term() - term);
}

void
scenario_run(uint64_t seed)
{
	static void (*const scenarios[])(struct host *) = {slow_all_disks, crash_during_elections,
	    crash_during_installation, cut_all_power, delay_last_renewal};

	while (progress_leader() == NULL)
		fiber_sleep(100 * MS);
	scenarios[seed % (sizeof(scenarios) / sizeof(*scenarios))](progress_leader());
	faults_end();
}

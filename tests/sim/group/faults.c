/*
 * faults.c: see faults.h.
 */
#include "config.h"

#include "faults.h"

#include <inttypes.h>

#include "check.h"
#include "client.h"

/* About what the largest deletion takes. */
#define LARGE_COST_MAX_NS (1700 * MS)

enum action {
	ACTION_TRANSFER,
	ACTION_RELOAD,
	ACTION_CHECKPOINT,
	ACTION_MEMBERSHIP,
	ACTION_RESET,
	N_ACTIONS
};

const char *const fault_names[N_HOST_FAULTS] = {
	[HOST_HEALTHY] = "",
	[HOST_KILLED] = "killed",
	[HOST_POWERED_OFF] = "powered off",
	[HOST_PAUSED] = "paused",
	[HOST_PARTITIONED] = "partitioned",
	[HOST_DISK_HUNG] = "hung disk",
	[HOST_DISK_SLOW] = "slow disk",
	[HOST_DISK_FULL] = "full disk",
	[HOST_DISK_FAILING] = "failing disk",
	[HOST_CPU_SLOW] = "slow CPU",
};

/* Bit masks of what this seed uses. */
static unsigned enabled_faults, enabled_actions;
static bool has_large_writes, has_ended;

static unsigned
pick_subset(unsigned first, unsigned end)
{
	unsigned mask = 0;

	for (uint64_t n = pick(1, one_in(2) ? 2 : end); n > 0; n--)
		mask |= 1u << pick(first, end - 1);
	return mask;
}

static unsigned
pick_bit(unsigned mask)
{
	unsigned bit;

	do
		bit = (unsigned)pick(0, 31);
	while ((mask >> bit & 1) == 0);
	return bit;
}

static struct host *
any_host(void)
{
	return &hosts[pick(0, n_hosts - 1)];
}

static struct host *
often_the_leader(void)
{
	struct host *other = any_host();

	return one_in(2) && progress_leader() != NULL ? progress_leader() : other;
}

static struct host *
often_an_observer(void)
{
	struct host *chosen = any_host();

	FOR_EACH_HOST(h) {
		if (!one_in(3) && h->process != NULL && h->process->is_observer)
			chosen = h;
	}
	return chosen;
}

static struct host *
often_a_victim(void)
{
	struct host *chosen = often_the_leader();

	FOR_EACH_HOST(h) {
		if (one_in(2) && h->fault != HOST_HEALTHY)
			chosen = h;
	}
	return chosen;
}

struct host *
other_than(const struct host *h)
{
	return &hosts[(h->idx + pick(1, n_hosts - 1)) % n_hosts];
}

void
sleep_stretched(uint64_t low_ns, uint64_t high_ns)
{
	fiber_sleep(stretched(pick(low_ns, high_ns)));
}

bool
faults_pause(uint64_t low_ns, uint64_t high_ns)
{
	sleep_stretched(low_ns, high_ns);
	return !has_ended;
}

void
set_fault(struct host *h, enum host_fault fault)
{
	note(h, "*** %s", fault == HOST_HEALTHY ? "healed" : fault_names[fault]);
	h->fault = fault;
	h->fault_ns = now_ns;
	h->is_on_island = false;
	h->sole_peer = NULL;
	if (h->unreachable != NULL)
		check_disturbed(h->unreachable);
	h->unreachable = fault == HOST_PARTITIONED && one_in(3) ? any_host() : NULL;
	if (h->unreachable != NULL)
		check_disturbed(h->unreachable);
	h->slow_write_ns = pick(20 * MS, 400 * MS);
	h->n_reserved = (unsigned)pick(0, 50);
	check_disturbed(h);
	if (fault == HOST_KILLED || fault == HOST_POWERED_OFF)
		host_kill(h);
	if (fault == HOST_POWERED_OFF) {
		reached(PATH_REPLAY);
		client_killed(h);
		h->database = NULL;
		page_cache_lose(h);
	}
}

void
strand(struct host *h)
{
	set_fault(h, HOST_PARTITIONED);
	h->unreachable = NULL;
	h->is_on_island = true;
}

/* A partition of a host from itself would be no fault, so two hosts are cut off together. */
static struct host *
strand_with_neighbor(struct host *h)
{
	struct host *neighbor = &hosts[(h->idx + 1) % n_hosts];

	if (h->unreachable != h || neighbor->fault != HOST_HEALTHY)
		return NULL;
	reached(PATH_ISLAND);
	strand(h);
	strand(neighbor);
	return neighbor;
}

/* One victim after another.  Long faults outlast the bounds of the progress checks. */
static void
inject_faults(void *unused)
{
	const unsigned long_one_in = (unsigned)pick(1, 4);

	while (faults_pause(0, one_in(2) ? SECOND : 6 * SECOND)) {
		struct host *h = one_in(4) ? often_an_observer() : often_the_leader();
		const bool is_long = one_in(long_one_in);
		struct host *neighbor;

		if (h->fault != HOST_HEALTHY)
			continue;
		set_fault(h, pick_bit(enabled_faults));
		neighbor = strand_with_neighbor(h);
		if (!faults_pause(is_long ? 22 * SECOND : 0, (is_long ? 35 : 4) * SECOND))
			return;
		set_fault(h, HOST_HEALTHY);
		if (neighbor != NULL)
			set_fault(neighbor, HOST_HEALTHY);
	}
}

static void
order_member(const struct host *target, uint32_t flag, const char *verb)
{
	note(target, "*** %s", verb);
	client_order(one_in(4) ? often_a_victim() : any_host(),
	    (struct order){ORDER_MEMBER, target, flag});
}

static void
change_membership(void)
{
	const uint64_t n_voters = one_in(2) ? 3 : 5;

	if (one_in(6)) {
		note(NULL, "*** %" PRIu64 " voters", n_voters);
		client_order(any_host(), (struct order){.kind = ORDER_VOTERS, .arg = n_voters});
	} else if (one_in(2)) {
		order_member(often_an_observer(), MEMBER_VOTES, "promote");
	} else if (one_in(3)) {
		order_member(often_the_leader(), MEMBER_DRAINS, "drain");
	} else {
		order_member(often_a_victim(), MEMBER_OBSERVES, "demote");
	}
}

static void
act(enum action action)
{
	struct host *h = often_a_victim();

	if (action == ACTION_TRANSFER) {
		order_member(often_a_victim(), MEMBER_LEADS, "transfer leadership here");
	} else if (action == ACTION_RELOAD && h->process != NULL) {
		h->process->wants_reload = true;
	} else if (action == ACTION_CHECKPOINT) {
		note(NULL, "*** checkpoints");
		FOR_EACH_HOST(each)
			client_order(each, (struct order){.kind = ORDER_CHECKPOINT});
	} else if (action == ACTION_MEMBERSHIP) {
		change_membership();
	} else if (action == ACTION_RESET) {
		note(h, "*** connection reset");
		network_reset(h);
	}
}

static void
operate(void *unused)
{
	const uint64_t pause_ns = pick(2 * SECOND, one_in(2) ? 6 * SECOND : 20 * SECOND);

	while (faults_pause(0, pause_ns))
		act(pick_bit(enabled_actions));
}

static void
write_large(void *unused)
{
	const uint64_t pause_ns = pick(10 * SECOND, 40 * SECOND);

	while (faults_pause(2 * SECOND, pause_ns)) {
		const uint64_t cost_ns =
		    one_in(2) ? LARGE_COST_MAX_NS : pick(MS, LARGE_COST_MAX_NS);
		struct host *h = any_host();

		note(h, "*** large write of %" PRIu64 " ms", cost_ns / MS);
		client_order(h, (struct order){.kind = ORDER_LARGE_WRITE, .arg = cost_ns});
	}
}

static void
write_padded(void *unused)
{
	while (faults_pause(8 * SECOND, 30 * SECOND)) {
		const uint64_t size = one_in(2) ? PADDED_BYTES_MAX : pick(1, PADDED_BYTES_MAX);
		struct host *h = often_an_observer();

		note(h, "*** write of %" PRIu64 " bytes", size);
		client_order(h, (struct order){.kind = ORDER_PADDED_WRITE, .arg = size});
	}
}

/* The service manager. */
static void
supervise(void *unused)
{
	for (;;) {
		FOR_EACH_HOST(h) {
			const bool is_down =
			    h->fault == HOST_KILLED || h->fault == HOST_POWERED_OFF;

			if (h->process == NULL && !is_down && now_ns >= h->restart_ns)
				host_start(h);
		}
		fiber_sleep(pick(0, 500 * MS));
	}
}

void
faults_choose(void)
{
	has_large_writes = one_in(2);
	enabled_faults = pick_subset(HOST_KILLED, N_HOST_FAULTS);
	enabled_actions = pick_subset(0, N_ACTIONS);
	/* A slow CPU matters only during a large command. */
	if (has_large_writes && one_in(2))
		enabled_faults |= 1u << HOST_CPU_SLOW;
	if (n_hosts > 3 && one_in(3))
		enabled_actions |= 1u << ACTION_MEMBERSHIP;
	if (one_in(4))
		enabled_actions |= 1u << ACTION_CHECKPOINT;
}

void
faults_begin(unsigned n_voters)
{
	if (n_voters != 0) {
		assign_votes(n_voters);
		enabled_actions = (enabled_actions & ~(1u << ACTION_MEMBERSHIP)) | 1u << ACTION_RESET;
	}
	for (unsigned i = 3; n_voters == 0 && i < n_hosts; i++) {
		if (one_in(2))
			client_order(&hosts[i],
			    (struct order){ORDER_MEMBER, &hosts[i], MEMBER_OBSERVES});
	}
	fiber_start(NULL, supervise, NULL);
	fiber_start(NULL, operate, NULL);
	for (uint64_t n = one_in(3) ? pick(2, 3) : 1; n > 0; n--)
		fiber_start(NULL, inject_faults, NULL);
	if (has_large_writes)
		fiber_start(NULL, write_large, NULL);
	if (network_is_distant())
		fiber_start(NULL, write_padded, NULL);
	fiber_start_apart(holders_disturb);
}

void
faults_end(void)
{
	has_ended = true;
	FOR_EACH_HOST(h) {
		set_fault(h, HOST_HEALTHY);
		h->down_ns = h->restart_ns = 0;
	}
}

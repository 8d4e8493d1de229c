/*
 * progress.c: the progress checks of check.h.
 *
 * A wait is measured only while the healthy hosts are a quorum, and it starts again when a fault
 * begins or ends.  Time in which a healthy host applies a large command does not count, because no
 * other leader would be faster.
 */
#include "config.h"

#include "check.h"

#include <stdio.h>
#include <string.h>

#include "client.h"
#include "faults.h"
#include "session/session.h"

#define TICK_NS stretched(100 * MS)
#define TTL_NS (longest_ttl_ms * MS)
/* Twice the write timeout.  After that, a program gets an error (O7). */
#define COMMIT_BOUND_NS stretched(10 * SECOND)
/*
 * A leader with a hung disk may use all of that before it hands over (group/stall.c): one write
 * timeout until its write is late, and another during its back-off.
 */
#define HANDOVER_NS stretched(2 * SECOND)
/* The write timeout, and time for the host to apply a large command itself. */
#define SURE_READ_BOUND_NS stretched(7 * SECOND)
/* The session's TTL, and time to notice a fault. */
#define RELEASE_BOUND_NS stretched(TTL_NS + 8 * SECOND)
/* A session is safe once its host and the quorum have worked for this long. */
#define SESSION_SAFE_NS stretched(TTL_NS + 5 * SECOND)

struct watched {
	unsigned voters, n_voters; /* a bit for each host's idx, as this host last saw them */
	uint64_t term;
	bool is_leader;
	uint64_t recovered_ns; /* its first write since it was disturbed; 0: none yet */
	uint64_t entitled_ns;  /* since when it may count on its session; 0: it may not */
	uint64_t commit_wait_ns, lock_wait_ns;
};

static struct watched watched[HOSTS_MAX];
static uint64_t quorum_ns;	/* since when the healthy hosts are a quorum; 0: they are not */
static uint64_t commit_wait_ns; /* since the last write of any host */
static uint64_t disturbed_ns;	/* the last fault, healing or large command on any host */
static uint64_t newest_term;
static unsigned longest_ttl_ms = SESSION_TTL_MS;
static const struct host *sure_reader; /* see progress_expect_reads() */
static bool had_hung_leader;	       /* since the waits last started */
static bool has_ended;

/*
 * After a crash, a host is down until it has replayed its log, which takes long if it has lost its
 * database.  A reload is no fault, so its time counts against the product.
 */
static bool
is_up(const struct host *h)
{
	if (h->process == NULL || h->process->is_stopping)
		return false;
	return h->process->has_started || h->process->is_successor;
}

/* Either end of a broken link may be the one that Raft leaves out. */
static bool
is_healthy(const struct host *h)
{
	FOR_EACH_HOST(other) {
		if (other->unreachable == h)
			return false;
	}
	return h->fault == HOST_HEALTHY && is_up(h);
}

/* For example "a: leader, hung disk; c: observer". */
static const char *
describe_hosts(void)
{
	static char text[256];
	size_t len = 0;

	FOR_EACH_HOST(h) {
		const bool is_observer = h->process != NULL && h->process->is_observer;
		const char *role = is_observer ? "observer" : "member";

		len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s: %s%s%s",
		    len == 0 ? "" : "; ", h->name, h == progress_leader() ? "leader" : role,
		    h->fault == HOST_HEALTHY ? "" : ", ", fault_names[h->fault]);
	}
	return text;
}

static void
restart_lock_waits(void)
{
	FOR_EACH_HOST(h)
		watched[h->idx].lock_wait_ns = 0;
}

static void
restart_waits(void)
{
	restart_lock_waits();
	commit_wait_ns = 0;
	had_hung_leader = false;
	FOR_EACH_HOST(h)
		watched[h->idx].commit_wait_ns = 0;
}

void
check_status(const struct host *h, struct engine *engine)
{
	struct engine_member members[LIMIT_MEMBERS];
	const unsigned n = engine_members(engine, members, LIMIT_MEMBERS);
	struct watched *w = &watched[h->idx];
	struct engine_status status;

	engine_status(engine, &status);
	if (strcmp(status.role, "quarantined") == 0)
		violation("log: %s is quarantined: %s", h->name, status.disk);
	w->term = status.term;
	w->is_leader = status.leader == h->id;
	w->n_voters = h->process->is_observer ? 0 : status.n_voters;
	w->voters = 0;
	for (unsigned i = 0; i < n; i++) {
		if (strcmp(members[i].role, "standby") != 0)
			w->voters |= 1u << (members[i].id - 1);
	}
	/* A new leader gives every session its full TTL (T7). */
	if (w->is_leader && w->term > newest_term) {
		newest_term = w->term;
		restart_lock_waits();
	}
}

uint64_t
progress_term(void)
{
	return newest_term;
}

struct host *
progress_leader(void)
{
	FOR_EACH_HOST(h) {
		if (watched[h->idx].is_leader && watched[h->idx].term == newest_term)
			return h;
	}
	return NULL;
}

bool
progress_votes(const struct host *seen_by, const struct host *h)
{
	return (watched[seen_by->idx].voters >> h->idx & 1) != 0;
}

void
progress_allow_ttl(unsigned ttl_ms)
{
	if (ttl_ms > longest_ttl_ms)
		longest_ttl_ms = ttl_ms;
}

void
progress_expect_reads(const struct host *h)
{
	sure_reader = h;
}

void
check_disturbed(const struct host *h)
{
	struct watched *w = &watched[h->idx];

	w->recovered_ns = 0;
	disturbed_ns = now_ns;
	if (h->fault != HOST_CPU_SLOW || h->fault_ns != now_ns)
		w->entitled_ns = 0;
	restart_waits();
}

/* Its writes under way time out, but it keeps its session. */
void
check_installed(const struct host *h)
{
	const uint64_t entitled_ns = watched[h->idx].entitled_ns;

	check_disturbed(h);
	watched[h->idx].entitled_ns = entitled_ns;
}

/* A reload finishes the backlog without serving anything. */
void
check_reloads(const struct host *h)
{
	if (h->fault == HOST_CPU_SLOW)
		watched[h->idx].entitled_ns = 0;
}

void
progress_written(const struct host *h)
{
	struct watched *w = &watched[h->idx];

	w->commit_wait_ns = commit_wait_ns = 0;
	if (w->recovered_ns != 0 || !is_healthy(h))
		return;
	w->recovered_ns = now_ns;
	if (w->entitled_ns == 0)
		w->entitled_ns = now_ns;
}

bool
progress_has_recovered(const struct host *h)
{
	return watched[h->idx].recovered_ns != 0;
}

static bool
has_lasted(uint64_t since_ns, uint64_t ns)
{
	return since_ns != 0 && now_ns - since_ns >= ns;
}

void
check_session_lost(const struct host *h)
{
	if (has_lasted(watched[h->idx].entitled_ns, SESSION_SAFE_NS) &&
	    has_lasted(quorum_ns, SESSION_SAFE_NS))
		violation("session: %s lost its session; %s", h->name, describe_hosts());
}

/* A barrier outlasts its time limit while entries arrive, so a needless wait need not fail. */
void
check_read_time(const struct host *h, struct read_start start)
{
	if (h == sure_reader && now_ns - start.began_ns > SURE_READ_BOUND_NS)
		violation("barrier: a read of %s waited for its upstream host; %s", h->name,
		    describe_hosts());
}

void
check_read_failed(const struct host *h, struct read_start start)
{
	const uint64_t bound_ns = now_ns - start.began_ns + COMMIT_BOUND_NS;

	if (h == sure_reader)
		violation("barrier: a read of %s failed behind its upstream host; %s", h->name,
		    describe_hosts());
	if (h->process->wants_reload || !progress_has_recovered(h))
		return;
	if (has_lasted(disturbed_ns, bound_ns) && has_lasted(quorum_ns, bound_ns) && is_healthy(h))
		violation("barrier: a read of %s failed; %s", h->name, describe_hosts());
}

/* By the configuration of every healthy member, since they differ during a change. */
static bool
has_healthy_quorum(void)
{
	unsigned healthy = 0, n_members = 0;

	FOR_EACH_HOST(h)
		healthy |= (unsigned)(is_healthy(h) && !h->process->is_observer) << h->idx;
	FOR_EACH_HOST(h) {
		const struct watched *w = &watched[h->idx];

		if (!is_healthy(h) || w->n_voters == 0)
			continue;
		if ((unsigned)__builtin_popcount(w->voters & healthy) <= w->n_voters / 2)
			return false;
		n_members++;
	}
	return n_members > 0;
}

static uint64_t
commit_bound_ns(void)
{
	return COMMIT_BOUND_NS + (had_hung_leader ? HANDOVER_NS : 0);
}

static void
watch_host(const struct host *h, bool is_lock_held)
{
	struct watched *w = &watched[h->idx];

	if (!progress_has_recovered(h))
		return;
	w->commit_wait_ns += TICK_NS;
	if (w->commit_wait_ns > commit_bound_ns())
		violation("commit: no write of %s succeeded for %d s; %s", h->name,
		    (int)(commit_bound_ns() / SECOND), describe_hosts());
	w->lock_wait_ns = client_waits_for_lock(h) && !is_lock_held ? w->lock_wait_ns + TICK_NS : 0;
	if (w->lock_wait_ns > RELEASE_BOUND_NS)
		violation("release: %s has waited for %d s for a lock that no program holds; %s",
		    h->name, (int)(RELEASE_BOUND_NS / SECOND), describe_hosts());
}

static void
watch_cluster(void)
{
	bool is_lock_held = false;

	if (!has_healthy_quorum()) {
		quorum_ns = 0;
		restart_waits();
		return;
	}
	if (quorum_ns == 0)
		quorum_ns = now_ns;
	FOR_EACH_HOST(h) {
		if (is_healthy(h) && h->process->is_applying) {
			disturbed_ns = now_ns;
			return;
		}
		/* A slow host keeps its session, so a grant may be waiting in its backlog. */
		is_lock_held |= client_holds_lock(h) ||
		    (h->fault == HOST_CPU_SLOW && h->process != NULL && h->process->is_applying);
	}
	had_hung_leader |= progress_leader() != NULL && progress_leader()->fault == HOST_DISK_HUNG;
	commit_wait_ns += TICK_NS;
	if (commit_wait_ns > commit_bound_ns())
		violation("commit: no write succeeded for %d s; %s",
		    (int)(commit_bound_ns() / SECOND), describe_hosts());
	FOR_EACH_HOST(h)
		watch_host(h, is_lock_held);
}

void
progress_watch(void *unused)
{
	while (!has_ended) {
		watch_cluster();
		fiber_sleep(TICK_NS);
	}
}

void
progress_end(void)
{
	has_ended = true;
	quorum_ns = 0;
}

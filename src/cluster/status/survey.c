/*
 * survey.c: each host of the cluster, of the tree's list, the group's gossip and its report.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/busy.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/line.h"
#include "status/monitor_internal.h"

static int
host_cmp(const void *a, const void *b)
{
	uint64_t x = ((const struct host_row *)a)->id, y = ((const struct host_row *)b)->id;

	return x < y ? -1 : x > y;
}

static struct host_row *
add_host(struct survey *s, uint64_t id, const char *name, const char *address)
{
	struct host_row *h;

	if (s->n_hosts % 64 == 0)
		s->hosts = reallocarray(s->hosts, s->n_hosts + 64, sizeof(*s->hosts));
	assert(s->hosts != NULL);
	h = &s->hosts[s->n_hosts++];
	*h = (struct host_row){.id = id, .role = "observer"};
	snprintf(h->name, sizeof(h->name), "%s", name);
	snprintf(h->address, sizeof(h->address), "%s", address);
	return h;
}

static bool
is_in_group(const struct status *st, uint64_t id)
{
	for (unsigned i = 0; i < st->n_members; i++) {
		if (st->members[i].id == id)
			return true;
	}
	return false;
}

static void
add_unless_in_group(struct survey *s, uint64_t id, const struct tree_member *m)
{
	if (!is_in_group(&s->st, id))
		add_host(s, id, m->name, m->address)->role =
		    m->observes || s->st.n_members > 0 ? "observer" : "voter";
}

/* One that observes and has heard nobody yet doesn't know who is in the group.  Of the hosts
 * that its tree names a mirror knows nothing. */
static void
list_hosts(struct survey *s)
{
	struct tree_member m;

	if (s->st.engine.apart) {
		add_host(s, s->st.id, s->st.name, "")->role = s->st.engine.role;
		return;
	}
	for (unsigned i = 0; i < s->st.n_members; i++) {
		const struct engine_member *in = &s->st.members[i];
		struct host_row *h = add_host(s, in->id, in->name, in->address);

		h->member = in;
		h->role = in->role;
	}
	if (!s->is_partial) {
		for (uint64_t id = 0; tree_member_next(s->txn, id, &id, &m);)
			add_unless_in_group(s, id, &m);
		return;
	}
	if (tree_member_get(s->txn, s->st.id, &m))
		add_unless_in_group(s, s->st.id, &m);
	for (unsigned i = 0; i < s->monitor->n_alarmed; i++) {
		if (tree_member_get(s->txn, s->monitor->alarmed[i], &m))
			add_unless_in_group(s, s->monitor->alarmed[i], &m);
	}
}

static void
raise_progress(struct host_row *h, uint64_t applied, uint64_t rev, uint64_t replayed)
{
	h->known = true;
	h->applied = applied > h->applied ? applied : h->applied;
	h->rev = rev > h->rev ? rev : h->rev;
	h->replayed = replayed > h->replayed ? replayed : h->replayed;
}

/*
 * When this process began to observe the silence of a host that is not up; 0: it has not begun.
 * A new process has heard nobody, and an observer has only the opinion of its upstream host, which
 * may be new too.  Neither proves a silence, so it is timed here, from a moment with a leader.
 */
static uint64_t
silent_since_ns(struct survey *s, const struct host_row *h)
{
	struct silence *silence;

	if (h->member == NULL)
		return s->monitor->in_contact_ns;
	if (h->member->heard_ns != 0)
		return h->member->heard_ns;
	silence = &s->monitor->silences[h->member - s->st.members];
	if (silence->id != h->id && s->st.engine.leader != 0)
		*silence = (struct silence){.id = h->id, .since_ns = s->now_ns};
	return silence->id == h->id ? silence->since_ns : 0;
}

/* A report also ends a silence.  reported_ns is when the last one came, or 0. */
static void
track_silence(struct survey *s, struct host_row *h, uint64_t reported_ns)
{
	uint64_t since_ns;

	if (h->up && h->member != NULL)
		s->monitor->silences[h->member - s->st.members].id = 0;
	if (!h->up && (since_ns = silent_since_ns(s, h)) != 0)
		h->silent_ns = s->now_ns - MIN(MAX(since_ns, reported_ns), s->now_ns);
}

/* Of the group this host hears more often than reports come; an older release has none. */
static void
fill_host(struct survey *s, struct host_row *h)
{
	uint64_t at_ns = s->now_ns;
	const struct report *r = reports_find(s->monitor->reports, h->id, s->now_ns, &at_ns);

	survey_fact(s, h->name, "state", h->state, sizeof(h->state));
	h->reported = r != NULL;
	if (r != NULL) {
		h->report = *r;
		raise_progress(h, r->applied, r->rev, r->replayed);
	}
	if (h->member != NULL)
		raise_progress(h, h->member->applied, h->member->rev, h->member->replayed);
	if (h->id == s->st.id) {
		raise_progress(h, s->st.engine.applied, s->st.engine.rev, s->st.mount.cursor);
		at_ns = s->now_ns;
	} else if (r == NULL && h->member != NULL) {
		at_ns = h->member->heard_ns;
	}
	h->up = h->id == s->st.id || (h->member != NULL ? h->member->alive :
	    strcmp(h->state, "online") == 0 || (r != NULL && strcmp(h->state, "left") != 0));
	track_silence(s, h, r != NULL ? at_ns : 0);
	if (h->known)
		pace_behind(&s->monitor->pace, h->replayed, h->up ? at_ns : s->now_ns, &h->lag,
		    &h->behind_ns);
}

/* For who works on what shows many: the first ten follow hosts of the group, each of the
 * others one of those.  They are up to date but for one. */
static void
simulate_hosts(struct survey *s, unsigned n)
{
	const uint64_t first = UINT64_C(0x5100000000000000);
	char name[16], address[32];

	for (unsigned i = 0; i < n && s->st.n_members > 0; i++) {
		struct host_row *h;

		snprintf(name, sizeof(name), "sim%03u", i + 1);
		snprintf(address, sizeof(address), "192.0.2.%u:%u", i % 250 + 1, 7440 + i / 250);
		h = add_host(s, first + i, name, address);
		snprintf(h->state, sizeof(h->state), "online");
		h->up = h->reported = true;
		h->report = (struct report){.id = h->id, .feeder = i < 10 ?
		    s->st.members[i % s->st.n_members].id : first + i % 10};
		raise_progress(h, s->st.engine.applied, s->st.engine.rev, s->st.engine.rev);
		if (i != n * 2 / 3)
			continue;
		h->report.hindrance = HINDRANCE_DISK_SLOW;
		h->report.disk_p99_us = 1800000;
		h->lag = h->replayed > 0;
		h->replayed -= h->lag;
		h->behind_ns = 7 * NS_PER_S;
	}
}

static void
take_survey(struct survey *s, struct monitor *m, bool is_partial)
{
	int64_t simulated = fault_get(FAULT_simulated_hosts);

	*s = (struct survey){.monitor = m, .now_ns = clock_now_ns(), .is_partial = is_partial,
	    .time_ns = engine_tree_time_ns(m->engine), .worked_ns = busy_worked_ns()};
	status_take(&m->source, &s->st);
	if (m->in_contact_ns == 0 && s->st.engine.leader != 0)
		m->in_contact_ns = s->now_ns;
	s->txn = store_begin(engine_store(m->engine), STORE_READ);
	list_hosts(s);
	for (unsigned i = 0; i < s->n_hosts; i++)
		fill_host(s, &s->hosts[i]);
	if (simulated > 0 && simulated <= LIMIT_HOSTS)
		simulate_hosts(s, (unsigned)simulated);
	if (s->n_hosts > 0)
		qsort(s->hosts, s->n_hosts, sizeof(*s->hosts), host_cmp);
	for (unsigned i = 0; i < s->n_hosts; i++)
		s->hosts[i].feeder = survey_host(s, s->hosts[i].report.feeder);
}

void
survey_begin(struct survey *s, struct monitor *m)
{
	take_survey(s, m, false);
}

void
survey_begin_partial(struct survey *s, struct monitor *m)
{
	take_survey(s, m, true);
}

void
survey_end(struct survey *s)
{
	store_abort(s->txn);
	free(s->hosts);
}

const struct host_row *
survey_host(const struct survey *s, uint64_t id)
{
	const struct host_row key = {.id = id};

	return id == 0 || s->n_hosts == 0 ? NULL :
	    bsearch(&key, s->hosts, s->n_hosts, sizeof(key), host_cmp);
}

void
survey_fact(const struct survey *s, const char *host, const char *file, char *ret, size_t size)
{
	struct slice content = SLICE_EMPTY;
	char path[128];
	uint64_t node;

	snprintf(path, sizeof(path), "nodes/%s/%s", host, file);
	node = tree_lookup_path(s->txn, slice_str(path));
	if (node != 0)
		content = tree_content(s->txn, node);
	ret[line_clean(content, ret, size - 1)] = '\0';
}

bool
host_is_late(const struct host_row *h)
{
	return h->up && h->behind_ns >= LIMIT_LAG_MS * NS_PER_MS;
}

const char *
host_why(const struct host_row *h, char *ret, size_t size)
{
	const struct report *r = &h->report;

	switch ((enum hindrance)r->hindrance) {
	case HINDRANCE_CATCHING_UP:
		snprintf(ret, size, "the host is fetching a checkpoint (%u %% done)", r->got);
		return "wait for the transfer to finish; until then the host serves stale data";
	case HINDRANCE_DISK_FAILS:
		snprintf(ret, size, "the host's disk is failing, full or hung");
		return "run 'gov health' on that host for details";
	case HINDRANCE_NO_LEADER:
		snprintf(ret, size, "it cannot reach a leader");
		return "check the network between that host and the voters";
	case HINDRANCE_REPLAY:
		snprintf(ret, size, "%u changes are waiting for delivery to its kernel, so its "
		    "mount is stale",
		    r->n_queued);
		return "check that host for high load, or for a process that is stuck in the mount";
	case HINDRANCE_REPLAY_BLOCKED:
		snprintf(ret, size, "a rename or deletion cannot be delivered to its kernel, "
		    "probably because of a mount point");
		return "run 'gov health' on that host for details";
	case HINDRANCE_DISK_SLOW:
		snprintf(ret, size, "its disk is slow (p99 write latency %u ms)",
		    r->disk_p99_us / 1000);
		return "check for other I/O on the disk that holds that host's state directory";
	case HINDRANCE_BUSY:
		snprintf(ret, size, "the host's govfsd event loop is often stalled");
		return "check the load on that host; its govfsd log names the slow operations";
	case HINDRANCE_NONE:
	case N_HINDRANCES:
		break;
	}
	if (h->feeder != NULL && host_is_late(h->feeder)) {
		snprintf(ret, size, "its upstream host %s is lagging", h->feeder->name);
		return "fix the lag on the upstream host first";
	}
	snprintf(ret, size, "replication to the host is slow");
	return "if the lag persists, check the network between that host and the others";
}

static bool
is_for_everybody(struct store_txn *txn, uint64_t node)
{
	struct attr a;
	uint32_t bits;

	if (!tree_node_get(txn, node, &a))
		return true; /* its directory decides */
	bits = S_ISDIR(a.mode) ? 0555 : 0444;
	return (a.mode & bits) == bits;
}

bool
survey_path(const struct survey *s, uint64_t dir, const char *name, uint64_t node, json_t *o)
{
	struct slice last = slice_str(name), path = SLICE_EMPTY;
	char bytes[LIMIT_PATH];

	if (dir == 0 && node != TREE_ROOT &&
	    !tree_backlink_next(s->txn, node, 0, SLICE_EMPTY, &dir, &last))
		return false;
	if (dir != 0 && !tree_name_path(s->txn, dir, last, bytes, sizeof(bytes), &path))
		return false;
	if (s->filter != NULL ? !s->filter(s->viewer, s->txn, node, dir, last) :
	    !s->all && !is_for_everybody(s->txn, node))
		return false;
	for (; !s->all && s->filter == NULL && dir != 0; dir = tree_parent(s->txn, dir)) {
		if (!is_for_everybody(s->txn, dir))
			return false;
	}
	json_set_path(o, "path", path);
	return true;
}

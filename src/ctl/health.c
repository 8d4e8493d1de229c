/*
 * health.c: what an operator has to know of this cluster, and what to do about it.
 *
 * Each look adds what it finds.  Who knows of something else adds a look to the table, and
 * its codes to gov(1): monitoring goes by them.
 */
#include "config.h"

#include <sys/statvfs.h>

#include <stdarg.h>
#include <stdio.h>

#include "base/clock.h"
#include "ctl/ctl_internal.h"
#include "net/net.h"
#include "tree/tree.h"

/* What is worth a warning: revisions that a host is behind, percent that are left. */
enum { BEHIND = 1000, LEFT_PERCENT = 10, DISK_LEFT_MIB = 1024 };

enum level { WARNING, CRITICAL };

struct health {
	struct ctl *ctl;
	struct status st;
	struct store_txn *txn;
	json_t *findings;
	bool critical;
};

/* host: whom it is about, or "" */
static void __attribute__((format(printf, 6, 7)))
add_finding(struct health *h, enum level level, const char *code, const char *host,
    const char *remedy, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	h->critical = h->critical || level == CRITICAL;
	json_array_append_new(h->findings, json_pack("{s:s, s:s, s:s, s:s, s:s}", "code", code,
	    "level", level == CRITICAL ? "critical" : "warning", "host", host, "text", text,
	    "remedy", remedy));
}

const char *
majority_remedy(const struct engine_status *e)
{
	if (e->removed || e->health == ENGINE_OK || e->health == ENGINE_SUSPENDED)
		return NULL;
	return "start govfsd on the others, and see that they reach each other; where most "
	    "of those that vote are lost for good, gov recover --from-this-host";
}

void
set_remedy(json_t *reply, const struct engine_status *e)
{
	const char *remedy = majority_remedy(e);
	bool first = e->refused || (e->disk != NULL && !e->disk_is_fine);

	if (remedy != NULL && !first)
		json_object_set_new(reply, "remedy", json_string(remedy));
}

static void
look_majority(struct health *h)
{
	const struct engine_status *e = &h->st.engine;
	const char *remedy = majority_remedy(e);

	if (e->removed)
		add_finding(h, CRITICAL, "removed", h->st.name,
		    "gov join, with another state directory",
		    "%s is no host of its cluster any more", h->st.name);
	else if (e->health == ENGINE_SUSPENDED)
		add_finding(h, WARNING, "no-leader", h->st.name,
		    "wait: it takes seconds, or is critical then",
		    "%s waits for a leader, and changes wait with it", h->st.name);
	else if (e->refused && e->disk != NULL && e->disk_is_fine)
		add_finding(h, CRITICAL, "refused", h->st.name, "see that the others know it: gov "
		    "members, on one of them", "%s: %s", h->st.name, e->disk);
	else if (remedy != NULL && (e->disk == NULL || e->disk_is_fine)) /* else: look_disk */
		add_finding(h, CRITICAL, "no-majority", h->st.name, remedy,
		    "%s hears %u of %u voters and has no leader: nothing can be changed",
		    h->st.name, e->n_alive, e->n_voters);
}

static void
look_voters(struct health *h)
{
	const struct engine_status *e = &h->st.engine;

	for (unsigned i = 0; i < h->st.n_members; i++) {
		const struct engine_member *m = &h->st.members[i];

		if (!m->alive)
			add_finding(h, WARNING, "host-down", m->name,
			    "start govfsd there; if it is lost for good, gov member remove",
			    "%s (%s) isn't heard", m->name, m->role);
	}
	if (e->health == ENGINE_OK && h->st.n_members > 1 &&
	    e->n_alive <= e->n_voters / 2 + 1)
		add_finding(h, WARNING, "no-spare", "", "have three hosts or more that vote and "
		    "are up: gov members", "%u of %u voters are up: one more failure stops all "
		    "changes", e->n_alive, e->n_voters);
}

/* Who has stopped in order may have done so for good reason. */
static void
look_observers(struct health *h)
{
	struct tree_member m;
	char path[128];

	for (uint64_t id = 0; tree_member_next(h->txn, id, &id, &m);) {
		struct slice state = SLICE_EMPTY;
		uint64_t node;
		bool votes = id == h->st.id;

		for (unsigned i = 0; i < h->st.n_members; i++)
			votes = votes || h->st.members[i].id == id;
		snprintf(path, sizeof(path), "nodes/%s/state", m.name);
		node = votes ? 0 : tree_lookup_path(h->txn, slice_str(path));
		if (node != 0)
			state = tree_content(h->txn, node);
		if (slice_eq(state, slice_str("lost\n")) ||
		    slice_eq(state, slice_str("suspended\n")))
			add_finding(h, WARNING, "host-down", m.name,
			    "start govfsd there; if it is lost for good, gov member remove",
			    "%s (observer) isn't heard", m.name);
	}
}

static void
look_lag(struct health *h)
{
	if (h->st.engine.catching_up || h->st.mount.lagging)
		add_finding(h, WARNING, "lagging", h->st.name,
		    "wait; if it stays so, see what keeps this machine busy",
		    "%s shows changes late", h->st.name);
	for (unsigned i = 0; i < h->st.n_members; i++) {
		const struct engine_member *m = &h->st.members[i];

		if (m->alive && m->replayed + BEHIND < h->st.engine.rev)
			add_finding(h, WARNING, "lagging", m->name,
			    "wait; if it stays so, see what keeps that machine busy",
			    "%s is %llu revisions behind", m->name,
			    (unsigned long long)(h->st.engine.rev - m->replayed));
	}
}

static void
add_clock(struct health *h, const char *host, int64_t ahead_ns)
{
	int64_t ahead_s = ahead_ns / (int64_t)NS_PER_S;

	if (ahead_ns != 0)
		add_finding(h, WARNING, "clock", host, "set it, and have it kept right, as by "
		    "chrony", "%s's clock is %lld s %s most others', whose time counts", host,
		    (long long)(ahead_s < 0 ? -ahead_s : ahead_s),
		    ahead_ns > 0 ? "ahead of" : "behind");
}

static void
look_clocks(struct health *h)
{
	add_clock(h, h->st.name, h->st.clock_ahead_ns);
	for (unsigned i = 0; i < h->st.n_members; i++) {
		if (h->st.members[i].id != h->st.id)
			add_clock(h, h->st.members[i].name, h->st.members[i].clock_ahead_ns);
	}
	if (h->st.tree_ahead_ns != 0)
		add_finding(h, WARNING, "time", "", "see that all clocks are right, and wait: it "
		    "goes on when they are there", "the tree's time is %llu s ahead, since a "
		    "clock was", (unsigned long long)(h->st.tree_ahead_ns / NS_PER_S));
}

/* Of this host: each knows its own. */
static void
look_disk(struct health *h)
{
	const struct engine_status *e = &h->st.engine;
	struct statvfs fs;

	if (e->disk != NULL && !e->disk_is_fine)
		add_finding(h, CRITICAL, "disk", h->st.name,
		    "mend it, or make room; the log of govfsd has more", "%s: %s", h->st.name,
		    e->disk);
	else if (statvfs(h->ctl->path, &fs) == 0 &&
	    fs.f_bavail < fs.f_blocks / 100 * LEFT_PERCENT &&
	    (uint64_t)fs.f_bavail * fs.f_frsize >> 20 < DISK_LEFT_MIB)
		add_finding(h, WARNING, "disk-low", h->st.name,
		    "make room where the state directory is", "%s has %llu MiB left on its disk",
		    h->st.name, (unsigned long long)fs.f_bavail * fs.f_frsize >> 20);
}

static void
look_quota(struct health *h)
{
	const uint64_t most = 100 - LEFT_PERCENT;
	struct tree_meta m;

	if (!tree_meta_get(h->txn, &m))
		return;
	if (m.bytes > m.settings.tree_bytes / 100 * most ||
	    m.n_inodes > m.settings.tree_inodes / 100 * most)
		add_finding(h, WARNING, "tree-full", "", "remove what nobody needs: new files "
		    "will be refused", "the tree has %llu of %llu MiB, and %llu of %llu files",
		    (unsigned long long)m.bytes >> 20,
		    (unsigned long long)m.settings.tree_bytes >> 20,
		    (unsigned long long)m.n_inodes, (unsigned long long)m.settings.tree_inodes);
}

/* The copy has lost the cluster, and says so itself. */
static void
look_copy(struct health *h)
{
	struct net *links = engine_links(h->ctl->engine);
	bool first = false;
	const char *twin = links == NULL ? NULL : net_twin(links, &first);

	if (twin != NULL && first)
		add_finding(h, WARNING, "copy", h->st.name, "there, gov join with a new code",
		    "another machine, at %s, has %s's key, and nobody listens to it", twin,
		    h->st.name);
}

/* What is most urgent first. */
static void (*const looks[])(struct health *) = {
	look_majority, look_disk, look_voters, look_observers, look_copy, look_quota,
	look_clocks, look_lag,
};

int
answer_health(struct ctl_client *c, json_t *request, json_t *reply)
{
	struct health h = {.ctl = c->ctl, .findings = json_array()};

	status_take(&c->ctl->source, &h.st);
	h.txn = store_begin(engine_store(c->ctl->engine), STORE_READ);
	for (size_t i = 0; i < sizeof(looks) / sizeof(looks[0]); i++)
		looks[i](&h);
	store_abort(h.txn);
	json_object_set_new(reply, "level", json_string(h.critical ? "critical" :
	    json_array_size(h.findings) > 0 ? "warning" : "ok"));
	json_object_set_new(reply, "name", json_string(h.st.name));
	set_int(reply, "alive", h.st.engine.n_alive);
	set_int(reply, "voters", h.st.engine.n_voters);
	json_object_set_new(reply, "findings", h.findings);
	return 0;
}

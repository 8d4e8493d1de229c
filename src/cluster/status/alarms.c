/*
 * alarms.c: each look adds what it finds.
 *
 * Who knows of something else adds a look to the table, and its codes to govfs-watching(7):
 * monitoring goes by them.
 */
#include "config.h"

#include "status/alarms.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/clock.h"
#include "net/net.h"
#include "status/monitor_internal.h"
#include "tree/rules.h"

/* What is worth a warning: percent of the tree that are left. */
enum { LEFT_PERCENT = 10 };

enum level { WARNING, CRITICAL };

struct health {
	const struct survey *survey;
	const struct status *st; /* of that */
	const struct alarms *before;
	struct alarms *found;
};

/* host: whom it is about, or "" */
static void __attribute__((format(printf, 6, 7)))
add_alarm(struct health *h, enum level level, const char *code, const char *host,
    const char *remedy, const char *fmt, ...)
{
	struct alarm *a = &h->found->list[h->found->n];
	const struct alarm *was;
	va_list ap;

	if (h->found->n == LIMIT_ALARMS)
		return;
	*a = (struct alarm){.code = code, .remedy = remedy, .critical = level == CRITICAL};
	snprintf(a->host, sizeof(a->host), "%s", host);
	snprintf(a->name, sizeof(a->name), "%s%s%s", code, *host != '\0' ? "." : "", host);
	for (char *slash = a->name; (slash = strchr(slash, '/')) != NULL;)
		*slash = '_'; /* hosts name themselves */
	va_start(ap, fmt);
	vsnprintf(a->text, sizeof(a->text), fmt, ap);
	va_end(ap);
	was = alarms_get(h->before, a->name);
	a->since_ns = was != NULL ? was->since_ns : h->survey->time_ns;
	if (alarms_get(h->found, a->name) != NULL)
		return;
	h->found->n++;
	h->found->generation += was == NULL;
}

const char *
majority_remedy(const struct engine_status *e)
{
	if (e->removed || e->health == ENGINE_OK || e->health == ENGINE_SUSPENDED)
		return NULL;
	return "start govfsd on the others, and see that they reach each other; where most "
	    "of those that vote are lost for good, gov recover --from-this-host";
}

static void
look_majority(struct health *h)
{
	const struct engine_status *e = &h->st->engine;
	const char *remedy = majority_remedy(e);

	if (e->removed && e->apart)
		add_alarm(h, CRITICAL, "fenced", "", FENCED_REMEDY, "%s", e->disk);
	else if (e->removed)
		add_alarm(h, CRITICAL, "removed", h->st->name,
		    "gov join, with another state directory",
		    "%s is no host of its cluster any more", h->st->name);
	else if (e->health == ENGINE_SUSPENDED)
		add_alarm(h, WARNING, "no-leader", h->st->name,
		    "wait: it takes seconds, or is critical then",
		    "%s waits for a leader, and changes wait with it", h->st->name);
	else if (e->refused && e->disk != NULL && e->disk_is_fine)
		add_alarm(h, CRITICAL, "refused", h->st->name, "see that the others know it: gov "
		    "members, on one of them", "%s: %s", h->st->name, e->disk);
	else if (remedy != NULL && (e->disk == NULL || e->disk_is_fine)) /* else: look_disk */
		add_alarm(h, CRITICAL, "no-majority", h->st->name, remedy,
		    "%s hears %u of %u voters and has no leader: nothing can be changed",
		    h->st->name, e->n_alive, e->n_voters);
}

static void
look_voters(struct health *h)
{
	const struct engine_status *e = &h->st->engine;

	for (unsigned i = 0; i < h->st->n_members; i++) {
		const struct engine_member *m = &h->st->members[i];

		if (!m->alive)
			add_alarm(h, WARNING, "host-down", m->name,
			    "start govfsd there; if it is lost for good, gov member remove",
			    "%s (%s) isn't heard", m->name, m->role);
	}
	if (e->health == ENGINE_OK && h->st->n_members > 1 &&
	    e->n_alive <= e->n_voters / 2 + 1)
		add_alarm(h, WARNING, "no-spare", "", "have three hosts or more that vote and "
		    "are up: gov members", "%u of %u voters are up: one more failure stops all "
		    "changes", e->n_alive, e->n_voters);
}

/* Who has stopped in order may have done so for good reason. */
static void
look_observers(struct health *h)
{
	for (unsigned i = 0; i < h->survey->n_hosts; i++) {
		const struct host_row *o = &h->survey->hosts[i];

		if (o->member == NULL && o->id != h->st->id &&
		    (strcmp(o->state, "lost") == 0 || strcmp(o->state, "suspended") == 0))
			add_alarm(h, WARNING, "host-down", o->name,
			    "start govfsd there; if it is lost for good, gov member remove",
			    "%s (%s) isn't heard", o->name, o->role);
	}
}

static void
look_lag(struct health *h)
{
	for (unsigned i = 0; i < h->survey->n_hosts; i++) {
		const struct host_row *o = &h->survey->hosts[i];
		const char *remedy;
		char why[128];

		if (!host_is_late(o))
			continue;
		remedy = host_why(o, why, sizeof(why));
		add_alarm(h, WARNING, "lagging", o->name, remedy, "%s is %llu s behind: %s",
		    o->name, (unsigned long long)(o->behind_ns / NS_PER_S), why);
	}
	if (h->st->engine.catching_up || h->st->mount.lagging)
		add_alarm(h, WARNING, "lagging", h->st->name,
		    "wait; if it stays so, see what keeps this machine busy",
		    "%s shows changes late", h->st->name);
}

static void
add_clock(struct health *h, const char *host, int64_t ahead_ns)
{
	int64_t ahead_s = ahead_ns / (int64_t)NS_PER_S;

	if (ahead_ns != 0)
		add_alarm(h, WARNING, "clock", host, "set it, and have it kept right, as by "
		    "chrony", "%s's clock is %lld s %s most others', whose time counts", host,
		    (long long)(ahead_s < 0 ? -ahead_s : ahead_s),
		    ahead_ns > 0 ? "ahead of" : "behind");
}

static void
look_clocks(struct health *h)
{
	add_clock(h, h->st->name, h->st->clock_ahead_ns);
	for (unsigned i = 0; i < h->st->n_members; i++) {
		if (h->st->members[i].id != h->st->id)
			add_clock(h, h->st->members[i].name, h->st->members[i].clock_ahead_ns);
	}
	if (h->st->tree_ahead_ns != 0)
		add_alarm(h, WARNING, "time", "", "see that all clocks are right, and wait: it "
		    "goes on when they are there", "the tree's time is %llu s ahead, since a "
		    "clock was", (unsigned long long)(h->st->tree_ahead_ns / NS_PER_S));
}

static void
look_disk(struct health *h)
{
	const struct engine_status *e = &h->st->engine;
	int64_t left_mib = monitor_disk_low(h->survey->monitor);

	if (e->disk != NULL && !e->disk_is_fine)
		add_alarm(h, CRITICAL, "disk", h->st->name,
		    "mend it, or make room; the log of govfsd has more", "%s: %s", h->st->name,
		    e->disk);
	else if (left_mib >= 0)
		add_alarm(h, WARNING, "disk-low", h->st->name,
		    "make room where the state directory is", "%s has %lld MiB left on its disk",
		    h->st->name, (long long)left_mib);
}

/* Here all goes on without them. */
static void
look_others_disks(struct health *h)
{
	for (unsigned i = 0; i < h->survey->n_hosts; i++) {
		const struct host_row *o = &h->survey->hosts[i];

		if (o->id == h->st->id)
			continue;
		if (o->report.troubles & TROUBLE_DISK)
			add_alarm(h, WARNING, "disk", o->name, "gov health, there, says what to do",
			    "%s's disk fails, or is full", o->name);
		else if (o->report.troubles & TROUBLE_DISK_LOW)
			add_alarm(h, WARNING, "disk-low", o->name,
			    "make room where its state directory is",
			    "%s has little room left on its disk", o->name);
	}
}

static void
look_quota(struct health *h)
{
	const uint64_t most = 100 - LEFT_PERCENT;
	struct tree_meta m;

	if (!tree_meta_get(h->survey->txn, &m))
		return;
	if (m.bytes > m.settings.tree_bytes / 100 * most ||
	    m.n_inodes > m.settings.tree_inodes / 100 * most)
		add_alarm(h, WARNING, "tree-full", "", "remove what nobody needs: new files "
		    "will be refused", "the tree has %llu of %llu MiB, and %llu of %llu files",
		    (unsigned long long)m.bytes >> 20,
		    (unsigned long long)m.settings.tree_bytes >> 20,
		    (unsigned long long)m.n_inodes, (unsigned long long)m.settings.tree_inodes);
}

/* The copy has lost the cluster, and says so itself. */
static void
look_copy(struct health *h)
{
	struct net *links = engine_links(h->survey->monitor->engine);
	bool first = false;
	const char *twin = links == NULL ? NULL : net_twin(links, &first);

	if (twin != NULL && first)
		add_alarm(h, WARNING, "copy", h->st->name, "there, gov join with a new code",
		    "another machine, at %s, has %s's key, and nobody listens to it", twin,
		    h->st->name);
}

static void
look_glass(struct health *h)
{
	struct tree_glass g;

	if (tree_glass_get(h->survey->txn, &g) &&
	    h->survey->time_ns < g.at_ns + LIMIT_GLASS_S * NS_PER_S)
		add_alarm(h, WARNING, "break-glass", "", "look at it: gov log has the change, gov "
		    "log members all such; this ends after an hour", "%s", g.text);
}

static void
look_archive(struct health *h)
{
	const struct monitor *m = h->survey->monitor;
	const struct archive_news *a = &m->archive;
	const char *trouble = archive_trouble(m);
	uint64_t revs, behind_s = archive_behind_ns(m, &revs) / NS_PER_S;
	bool follows = h->st->engine.apart && !h->st->engine.removed;

	if (!h->st->engine.apart && a->fence[0] != '\0')
		add_alarm(h, CRITICAL, "fenced", "", "stop govfsd, unless it does so itself in a "
		    "moment: its log says why not", "%s", a->fence);
	else if (follows && a->fence[0] != '\0')
		add_alarm(h, WARNING, "fenced", "", "gov promote joins it; gov init --follow, with "
		    "another state directory, follows its archive", "%s", a->fence);
	else if (follows && a->silent_s >= LIMIT_SHIPPER_SILENT_S)
		add_alarm(h, WARNING, "archive-silent", "", "gov health, in that cluster; if it is "
		    "lost, gov promote here", "nobody has written to the archive for %llu s",
		    (unsigned long long)a->silent_s);
	if (!follows && behind_s >= LIMIT_ARCHIVE_LATE_S)
		add_alarm(h, WARNING, "archive-late", "", "see that its store is reached, and is "
		    "quick: gov status, on each host that votes",
		    "the archive is %llu s behind%s%s", (unsigned long long)behind_s,
		    trouble != NULL ? ": " : "", trouble != NULL ? trouble : "");
	else if (trouble != NULL)
		add_alarm(h, WARNING, "archive", h->st->name, "mend that: it goes on by itself; "
		    "govfs-archive(8) has what it needs", "%s", trouble);
	if (a->damage[0] != '\0')
		add_alarm(h, WARNING, "archive-damaged", "",
		    "gov checkpoint, on the host that ships, makes it whole from now on; gov "
		    "backup --verify URL tries it again", "the archive has failed its trial: %s",
		    a->damage);
}

/* What is most urgent first. */
static void (*const looks[])(struct health *) = {
	look_majority, look_disk, look_voters, look_others_disks, look_copy, look_quota,
	look_clocks, look_observers, look_lag, look_archive, look_glass,
};

void
alarms_find(const struct survey *s, const struct alarms *before, struct alarms *ret)
{
	struct health h = {.survey = s, .st = &s->st, .before = before, .found = ret};

	ret->n = 0;
	ret->generation = before->generation;
	for (size_t i = 0; i < sizeof(looks) / sizeof(looks[0]); i++)
		looks[i](&h);
	ret->generation += ret->n != before->n;
}

const char *
alarms_level(const struct alarms *all)
{
	for (unsigned i = 0; i < all->n; i++) {
		if (all->list[i].critical)
			return "critical";
	}
	return all->n > 0 ? "warning" : "ok";
}

const struct alarm *
alarms_get(const struct alarms *all, const char *name)
{
	for (unsigned i = 0; i < all->n; i++) {
		if (strcmp(all->list[i].name, name) == 0)
			return &all->list[i];
	}
	return NULL;
}

void
alarm_print(const struct alarm *a, struct buf *b)
{
	buf_printf(b, "%s: ", a->critical ? "critical" : "warning");
	buf_raw(b, a->text, strlen(a->text));
	buf_printf(b, "\n    %s\n", a->remedy);
}

json_t *
alarms_json(const struct alarms *all)
{
	json_t *list = json_array();

	for (const struct alarm *a = all->list; a < all->list + all->n; a++) {
		json_t *o = json_pack("{s:s, s:s}", "code", a->code, "level",
		    a->critical ? "critical" : "warning");

		json_set_text(o, "host", a->host);
		json_set_text(o, "text", a->text);
		json_set_text(o, "remedy", a->remedy);
		json_set_number(o, "since_s", a->since_ns / NS_PER_S);
		json_array_append_new(list, o);
	}
	return list;
}

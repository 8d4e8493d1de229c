/*
 * activity.c: who is busiest, what was slow, and what takes a while.
 *
 * A change costs a copy into a ring; it is counted when somebody looks.
 */
#include "config.h"

#include <math.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/slow.h"
#include "status/monitor_internal.h"

/* What counts as now; how many are told; and how long a slow call, and a job, are. */
enum { NOW_S = 10, BUSIEST = 10, SLOW_S = 600, JOB_S = 2 };

void
activity_note(struct monitor *m, const struct engine_applied *a)
{
	const struct change *c = a->outcome->changes, *end = c + a->outcome->n_changes;
	const struct slice program = a->command->stamp.author.program;
	struct recent *r;
	struct slice name;

	m->rates.changes += a->outcome->rev != 0;
	while (c < end && c->kind >= CHANGE_GRANT)
		c++;
	if (c == end)
		return;
	name = slice_str(c->kind == CHANGE_RENAME ? c->name2 : c->name);
	r = &m->recent[m->n_recent++ % LIMIT_RECENT];
	r->ns = clock_now_ns();
	r->host = a->command->stamp.host;
	r->node = c->node;
	r->dir = c->kind == CHANGE_RENAME ? c->dir2 : c->dir;
	r->name[slice_copy(r->name, name).len] = '\0';
	r->program[slice_copy(r->program, program).len] = '\0';
}

/* ---- who is busiest ---- */

static int
number_cmp(uint64_t x, uint64_t y)
{
	return x < y ? -1 : x > y;
}

#define RECENT(p) (*(const struct recent *const *)(p))

static int
path_cmp(const void *a, const void *b)
{
	int order = number_cmp(RECENT(a)->dir, RECENT(b)->dir);

	return order != 0 ? order : strcmp(RECENT(a)->name, RECENT(b)->name);
}

static int
program_cmp(const void *a, const void *b)
{
	return strcmp(RECENT(a)->program, RECENT(b)->program);
}

static int
origin_cmp(const void *a, const void *b)
{
	return number_cmp(RECENT(a)->host, RECENT(b)->host);
}

static bool
name_path(const struct survey *s, const struct recent *r, json_t *o)
{
	return survey_path(s, r->dir, r->name, r->node, o);
}

static bool
name_program(const struct survey *s, const struct recent *r, json_t *o)
{
	json_set_text(o, "program", r->program[0] != '\0' ? r->program : "govfs");
	return true;
}

static bool
name_origin(const struct survey *s, const struct recent *r, json_t *o)
{
	const struct host_row *h = survey_host(s, r->host);

	json_set_text(o, "host", h != NULL ? h->name : "");
	return h != NULL;
}

static const struct aspect {
	const char *key;
	int (*cmp)(const void *, const void *);
	bool (*name)(const struct survey *, const struct recent *, json_t *);
} aspects[] = {
    {"paths", path_cmp, name_path},
    {"programs", program_cmp, name_program},
    {"hosts", origin_cmp, name_origin},
};

struct tally {
	const struct recent *one;
	unsigned n;
};

static int
tally_cmp(const void *a, const void *b)
{
	return number_cmp(((const struct tally *)b)->n, ((const struct tally *)a)->n);
}

static json_t *
tell_busiest(const struct survey *s, const struct aspect *by, const struct recent **all,
    unsigned n, double seconds)
{
	struct tally tallies[LIMIT_RECENT];
	json_t *list = json_array();
	unsigned n_tallies = 0;

	qsort(all, n, sizeof(struct recent *), by->cmp);
	for (unsigned i = 0; i < n; i++) {
		if (i == 0 || by->cmp(&all[i - 1], &all[i]) != 0)
			tallies[n_tallies++] = (struct tally){all[i], 0};
		tallies[n_tallies - 1].n++;
	}
	qsort(tallies, n_tallies, sizeof(*tallies), tally_cmp);
	for (unsigned i = 0; i < n_tallies && json_array_size(list) < BUSIEST; i++) {
		json_t *o = json_pack("{s:f}", "per_s", round(10 * tallies[i].n / seconds) / 10);

		if (by->name(s, tallies[i].one, o))
			json_array_append(list, o);
		json_decref(o);
	}
	return list;
}

/* Of the last ten seconds, or as many of them as the ring has. */
static json_t *
tell_aspects(const struct survey *s)
{
	const struct monitor *m = s->monitor;
	const struct recent *all[LIMIT_RECENT];
	json_t *o = json_object();
	double seconds = NOW_S;
	unsigned n = 0;

	for (; n < LIMIT_RECENT && n < m->n_recent; n++) {
		all[n] = &m->recent[(m->n_recent - 1 - n) % LIMIT_RECENT];
		if (all[n]->ns + NOW_S * NS_PER_S < s->now_ns)
			break;
	}
	if (n == LIMIT_RECENT)
		seconds = (double)(s->now_ns - all[n - 1]->ns + 1) / NS_PER_S;
	for (const struct aspect *by = aspects; by < aspects + sizeof(aspects) / sizeof(*by); by++)
		json_object_set_new(o, by->key, tell_busiest(s, by, all, n, seconds));
	return o;
}

/* ---- slow calls ---- */

static json_t *
tell_slow(const struct survey *s)
{
	json_t *list = json_array();
	const struct slow_call *c;

	for (unsigned i = 0; (c = slow_get(i)) != NULL; i++) {
		json_t *o;

		if (c->ended_ns + SLOW_S * NS_PER_S < s->now_ns)
			break;
		o = json_pack("{s:s}", "call", c->call);
		json_set_text(o, "program", c->program);
		json_set_number(o, "took_ms", c->took_ns / NS_PER_MS);
		json_set_number(o, "time_s", (s->time_ns - (s->now_ns - c->ended_ns)) / NS_PER_S);
		(void)survey_path(s, c->dir, c->name, c->node, o);
		json_array_append_new(list, o);
	}
	return list;
}

/* ---- jobs ---- */

static bool
job_runs(const struct job *j, uint64_t now_ns)
{
	return j->told_ns != 0 && j->told_ns + JOB_S * NS_PER_S > now_ns;
}

void
monitor_job(struct monitor *m, const struct job *told)
{
	uint64_t now = clock_now_ns();
	struct job *place = NULL;
	unsigned n_his = 0;

	for (struct job *j = m->jobs; j < m->jobs + LIMIT_JOBS; j++) {
		bool is_his = job_runs(j, now) && j->uid == told->uid;

		if (is_his && j->pid == told->pid) {
			place = j;
			n_his = 0;
			break;
		}
		n_his += is_his;
		if (!job_runs(j, now))
			place = j;
	}
	if (place == NULL || (told->uid != 0 && n_his >= LIMIT_USER_JOBS))
		return;
	*place = *told;
	place->told_ns = now;
}

/* Those of this host; and hosts that get a whole tree, as one that joins does. */
static json_t *
tell_jobs(const struct survey *s)
{
	json_t *list = json_array(), *o;

	for (const struct job *j = s->monitor->jobs; j < s->monitor->jobs + LIMIT_JOBS; j++) {
		if (!job_runs(j, s->now_ns))
			continue;
		o = json_pack("{s:s, s:s, s:s}", "host", s->st.name, "what", j->what, "step",
		    j->step);
		json_set_number(o, "uid", j->uid);
		json_set_number(o, "pid", j->pid);
		json_set_number(o, "took_s", j->took_ms / 1000);
		json_set_number(o, "done", j->done);
		if (j->total != 0)
			json_set_number(o, "percent", j->done >= j->total ? 99 :
			    (uint64_t)(100.0 * (double)j->done / (double)j->total));
		json_array_append_new(list, o);
	}
	for (const struct host_row *h = s->hosts; h < s->hosts + s->n_hosts; h++) {
		if (h->report.hindrance == HINDRANCE_CATCHING_UP)
			json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:i}", "host",
			    h->name, "what", h->rev == 0 ? "join" : "catch up", "step",
			    "installing a checkpoint", "percent", h->report.got));
	}
	return list;
}

void
activity_tell(const struct survey *s, json_t *snapshot)
{
	json_object_set_new(snapshot, "busiest", tell_aspects(s));
	json_object_set_new(snapshot, "slow", tell_slow(s));
	json_object_set_new(snapshot, "jobs", tell_jobs(s));
}

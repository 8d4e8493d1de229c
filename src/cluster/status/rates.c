/*
 * rates.c: how many writes there are, and how long they take: now, and in the last hour.
 *
 * Metrics count since the start.  What they had come to is marked every five seconds; what has
 * been added since the older of two marks is the present.
 */
#include "config.h"

#include <math.h>

#include "base/clock.h"
#include "status/monitor_internal.h"

#define HALF_NS (HOUR_STEP_S * NS_PER_S / 2)

static void
mark_rates(const struct rates *r, uint64_t now_ns, struct rates_mark *ret)
{
	ret->ns = now_ns;
	ret->changes = r->changes;
	for (enum stage s = 0; s < N_STAGES; s++)
		metric_mark(stage_metric(s), &ret->stages[s]);
	metric_mark(METRIC_loop_held_time, &ret->held);
}

/* What a start has read of its log is no write. */
void
rates_begin(struct rates *r, uint64_t now_ns)
{
	mark_rates(r, now_ns, &r->newer);
	r->older = r->newer;
}

static uint64_t
window_ns(const struct rates *r)
{
	uint64_t ns = clock_now_ns() - r->older.ns;

	return ns < NS_PER_S ? NS_PER_S : ns;
}

static double
per_second(uint64_t n, uint64_t ns)
{
	return round(10.0 * (double)n * (double)NS_PER_S / (double)ns) / 10;
}

uint64_t
rates_stage(const struct rates *r, enum stage s, struct metric_since *ret)
{
	metric_since(stage_metric(s), &r->older.stages[s], ret);
	return window_ns(r);
}

bool
rates_is_busy(const struct rates *r)
{
	struct metric_since held;

	metric_since(METRIC_loop_held_time, &r->older.held, &held);
	return held.sum_ns > window_ns(r) / 3;
}

static void
add_point(struct rates *r, uint64_t time_ns)
{
	struct hour_point *p = &r->hour[r->n_points++ % HOUR_POINTS];
	struct metric_since requests;
	uint64_t ns = rates_stage(r, STAGE_REQUEST, &requests);

	*p = r->next;
	p->time_s = (uint32_t)(time_ns / NS_PER_S);
	p->changes = (float)per_second(r->changes - r->older.changes, ns);
	p->p50_ms = (float)requests.p50_ns / NS_PER_MS;
	p->p99_ms = (float)requests.p99_ns / NS_PER_MS;
	r->next = (struct hour_point){0};
}

void
rates_tick(struct rates *r, uint64_t now_ns, uint64_t time_ns)
{
	if (now_ns - r->newer.ns < HALF_NS)
		return;
	if (++r->n_marks % 2 == 0)
		add_point(r, time_ns);
	r->older = r->newer;
	mark_rates(r, now_ns, &r->newer);
}

void
rates_tell(const struct rates *r, json_t *snapshot)
{
	json_t *stages = json_array();

	json_object_set_new(snapshot, "changes_per_s",
	    json_real(per_second(r->changes - r->older.changes, window_ns(r))));
	for (enum stage s = 0; s < N_STAGES; s++) {
		struct metric_since m;
		uint64_t ns = rates_stage(r, s, &m);

		json_array_append_new(stages, json_pack("{s:s, s:f, s:I, s:I}", "stage",
		    stage_name(s), "per_s", per_second(m.n, ns), "p50_us",
		    (json_int_t)(m.p50_ns / 1000), "p99_us", (json_int_t)(m.p99_ns / 1000)));
	}
	json_object_set_new(snapshot, "stages", stages);
}

static double
round_rate(float x)
{
	return round(1000.0 * x) / 1000;
}

json_t *
rates_hour(const struct rates *r)
{
	uint64_t first = r->n_points < HOUR_POINTS ? 0 : r->n_points - HOUR_POINTS;
	json_t *points = json_array();

	for (uint64_t i = first; i < r->n_points; i++) {
		const struct hour_point *p = &r->hour[i % HOUR_POINTS];

		json_array_append_new(points, json_pack("{s:I, s:f, s:f, s:f, s:f, s:I, s:I}",
		    "time_s", (json_int_t)p->time_s, "changes_per_s", round_rate(p->changes),
		    "p50_ms", round_rate(p->p50_ms), "p99_ms", round_rate(p->p99_ms),
		    "behind_s", round_rate(p->behind_s), "locks", (json_int_t)p->n_locks,
		    "alarms", (json_int_t)p->n_alarms));
	}
	return points;
}

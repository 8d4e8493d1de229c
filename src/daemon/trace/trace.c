/*
 * trace.c: which changes are traced, and their spans as they pass the stages.
 */
#include "config.h"

#include "trace/trace.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/json.h"
#include "base/stage.h"
#include "base/traceparent.h"
#include "trace/otlp.h"
#include "tree/tree.h"

/* As OTLP has them. */
enum { KIND_INTERNAL = 1, KIND_SERVER = 2 };
/* What hasn't passed a stage by then, but for the replay, never does on this host. */
#define PASSED_NS NS_PER_S

struct traced {
	uint64_t key; /* the same on all hosts; 0: this place is free */
	char trace[TRACEPARENT_TRACE_LEN + 1];
	uint64_t index, rev, applied_ns;
	unsigned waits; /* bits: stages */
};

struct trace {
	struct engine *engine;
	uint32_t one_in;
	struct engine_subscriber subscriber;
	struct traced traced[LIMIT_TRACED];
	struct otlp otlp;
};

/* Never 0. */
static uint64_t
mix_id(uint64_t a, uint64_t b, uint64_t c)
{
	uint8_t bytes[3 * sizeof(uint64_t)];
	struct buf in = {.ptr = bytes, .cap = sizeof(bytes), .max = sizeof(bytes)};
	uint64_t hash;

	buf_u64(&in, a);
	buf_u64(&in, b);
	buf_u64(&in, c);
	hash = XXH3_64bits(bytes, sizeof(bytes));
	return hash != 0 ? hash : 1;
}

/* Of the first two there is one in the cluster. */
static uint64_t
span_id(const struct trace *t, const struct traced *c, enum stage s)
{
	return mix_id(c->key, s, s <= STAGE_PROPOSAL ? 0 : engine_self(t->engine));
}

static json_t *
make_span(const struct trace *t, const struct traced *c, enum stage s, struct stage_time time)
{
	uint64_t ahead = engine_time_ns(t->engine) - clock_now_ns();
	json_t *attributes = json_array();
	json_t *span = json_pack("{s:s, s:s, s:i, s:o, s:o, s:o}", "traceId", c->trace, "name",
	    stage_name(s), "kind", s == STAGE_REQUEST ? KIND_SERVER : KIND_INTERNAL,
	    "startTimeUnixNano", json_sprintf("%" PRIu64, time.began_ns + ahead),
	    "endTimeUnixNano", json_sprintf("%" PRIu64, time.ended_ns + ahead),
	    "attributes", attributes);

	json_set_id(span, "spanId", span_id(t, c, s));
	if (s != STAGE_REQUEST)
		json_set_id(span, "parentSpanId", span_id(t, c,
		    s == STAGE_PROPOSAL || s == STAGE_REPLAY ? STAGE_REQUEST : STAGE_PROPOSAL));
	otlp_number(attributes, "govfs.revision", c->rev);
	return span;
}

static void
describe_request(const struct trace *t, const struct engine_applied *a, json_t *span)
{
	const struct author *by = &a->command->stamp.author;
	const struct change *c = a->outcome->changes;
	json_t *attributes = json_object_get(span, "attributes");
	struct store_txn *txn = store_begin(engine_store(t->engine), STORE_READ);
	char bytes[LIMIT_PATH];
	struct slice path;

	if (by->trace.len > 0)
		json_object_set_new(span, "parentSpanId", json_stringn(
		    (const char *)by->trace.ptr + TRACEPARENT_SPAN, TRACEPARENT_SPAN_LEN));
	otlp_attribute(attributes, "govfs.command", slice_str(command_name(a->command->kind)));
	otlp_attribute(attributes, "process.executable.name", by->program);
	if (a->outcome->n_changes > 0 && c->dir != 0 && tree_name_path(txn,
	    c->kind == CHANGE_RENAME ? c->dir2 : c->dir,
	    slice_str(c->kind == CHANGE_RENAME ? c->name2 : c->name), bytes, sizeof(bytes), &path))
		otlp_attribute(attributes, "govfs.path", path);
	store_abort(txn);
}

static void
add_own_spans(struct trace *t, const struct traced *c, const struct engine_applied *a)
{
	struct stage_time time = {a->req->submitted_ns, c->applied_ns};
	json_t *request;

	otlp_add(&t->otlp, make_span(t, c, STAGE_PROPOSAL, time));
	if (a->req->asked_ns != 0)
		time.began_ns = a->req->asked_ns;
	request = make_span(t, c, STAGE_REQUEST, time);
	describe_request(t, a, request);
	otlp_add(&t->otlp, request);
}

static void
on_trace_applied(struct engine_subscriber *sub, const struct engine_applied *a)
{
	struct trace *t = container_of(sub, struct trace, subscriber);
	const struct stamp *stamp = &a->command->stamp;
	const struct slice parent = stamp->author.trace;
	uint64_t key = mix_id(stamp->host, stamp->session, stamp->seq);
	bool own = a->req != NULL && !a->req->relayed;
	struct traced *c = t->traced;

	if (a->outcome->rev == 0 || stamp->session == 0 ||
	    a->command->kind == COMMAND_session_open ||
	    (parent.len > 0 ? !traceparent_sampled(parent) : key % t->one_in != 0))
		return;
	while (c < t->traced + LIMIT_TRACED && c->key != 0)
		c++;
	if (c == t->traced + LIMIT_TRACED) {
		metric_add(METRIC_spans_dropped, 1);
		return;
	}
	*c = (struct traced){.key = key, .index = a->index, .rev = a->outcome->rev,
	    .applied_ns = clock_now_ns(), .waits = 1 << STAGE_DISK | 1 << STAGE_PEERS |
		1 << STAGE_APPLY | (own ? 0 : 1 << STAGE_REPLAY)};
	if (parent.len > 0)
		memcpy(c->trace, (const char *)parent.ptr + TRACEPARENT_TRACE,
		    TRACEPARENT_TRACE_LEN);
	else
		snprintf(c->trace, sizeof(c->trace), "%016" PRIx64 "%016" PRIx64, key,
		    mix_id(key, N_STAGES, 0));
	if (own)
		add_own_spans(t, c, a);
}

static void
follow_traced(struct trace *t, struct traced *c, uint64_t now_ns)
{
	struct stage_time time;

	for (enum stage s = 0; s < N_STAGES; s++) {
		if ((c->waits & 1 << s) == 0 ||
		    !stage_find(s, s == STAGE_REPLAY ? c->rev : c->index, &time))
			continue;
		if (s == STAGE_REPLAY)
			time.began_ns = c->applied_ns < time.ended_ns ? c->applied_ns :
			    time.ended_ns;
		otlp_add(&t->otlp, make_span(t, c, s, time));
		c->waits &= ~(1u << s);
	}
	c->waits &= ~(1u << STAGE_PEERS); /* that was before it was applied, or never */
	if (now_ns - c->applied_ns > PASSED_NS)
		c->waits &= 1 << STAGE_REPLAY;
	if (c->waits == 0 || now_ns - c->applied_ns > LIMIT_TRACED_S * NS_PER_S)
		c->key = 0;
}

struct trace *
trace_open(uv_loop_t *loop, struct engine *engine, const char *endpoint, uint32_t one_in)
{
	struct trace *t = calloc(1, sizeof(*t));

	assert(t != NULL && one_in > 0);
	t->engine = engine;
	t->one_in = one_in;
	otlp_init(&t->otlp, loop, endpoint, engine_name(engine));
	stage_keep();
	t->subscriber.applied = on_trace_applied;
	engine_subscribe(engine, &t->subscriber);
	return t;
}

void
trace_tick(struct trace *t)
{
	uint64_t now = clock_now_ns();

	for (struct traced *c = t->traced; c < t->traced + LIMIT_TRACED; c++) {
		if (c->key != 0)
			follow_traced(t, c, now);
	}
	otlp_tick(&t->otlp);
}

void
trace_stop(struct trace *t)
{
	if (t == NULL)
		return;
	engine_unsubscribe(t->engine, &t->subscriber);
	otlp_fini(&t->otlp);
}

void
trace_free(struct trace *t)
{
	free(t);
}

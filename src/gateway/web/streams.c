/*
 * streams.c: watches, and the status report as server-sent events.
 *
 * Neither queues much for a slow client.  A watch is cancelled and later resumed from its last
 * revision, and a status stream skips to the newest report.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "web/exchange.h"

#define EVENT_STREAM "text/event-stream"
enum { STATUS_INTERVAL_MS = 500, STATUS_SILENT_MS = 3000 };

static void
write_json(struct exchange *x, const char *before, const json_t *data, const char *after)
{
	char *json = json_dumps(data, JSON_COMPACT | JSON_REAL_PRECISION(10)), *text;

	if (json == NULL || asprintf(&text, "%s%s%s", before, json, after) < 0) {
		http_abort(x->call);
	} else {
		http_write(x->call, slice_str(text));
		free(text);
	}
	free(json);
}

static void
write_event(struct exchange *x, const char *name, json_t *data /* takes */)
{
	char head[32];

	snprintf(head, sizeof(head), "event: %s\ndata: ", name);
	write_json(x, head, data, "\n\n");
	json_decref(data);
}

/* ---- watches ---- */

static bool
wants_events(const struct exchange *x)
{
	return strstr(request_header(x->call, "accept"), EVENT_STREAM) != NULL;
}

static void
resume_watch(struct http_call *call)
{
	call->writable = NULL;
	exchange_set_timeout(call->state, LIMIT_API_REPLY_MS);
	exchange_forward(call->state);
}

void
start_watch(struct exchange *x)
{
	const char *last = request_header(x->call, "last-event-id");

	if (*last != '\0')
		json_set_text(x->request, "since", last);
	exchange_forward(x);
}

static void
end_watch(struct exchange *x, json_t *error)
{
	reply_to_error(error);
	if (wants_events(x))
		write_event(x, "error", json_incref(error));
	else
		write_json(x, "", error, "\n");
	http_finish(x->call);
}

/* Changes without history are not kept while a watch is paused for a slow client. */
static void
report_live_lost(struct exchange *x, const json_t *first_line)
{
	json_t *line;

	if (!json_is_true(json_object_get(x->request, "live")) ||
	    json_is_true(json_object_get(x->request, "ends")))
		return;
	line = json_pack("{s:I, s:b}", "at", gov_int(first_line, "rev"), "live_lost", true);
	write_json(x, wants_events(x) ? "data: " : "", line, wants_events(x) ? "\n\n" : "\n");
	json_decref(line);
}

void
respond_watch(struct exchange *x, json_t *line)
{
	const json_t *ok = json_object_get(line, "ok");
	const bool is_progress = json_object_get(line, "rev") == NULL;
	const long long position = gov_int(line, is_progress ? "at" : "rev");
	char head[48];

	if (!x->is_streaming) {
		if (respond_if_refused(x, line))
			return;
		http_begin(x->call, 200, wants_events(x) ? EVENT_STREAM : "application/x-ndjson");
		x->is_streaming = true;
	} else if (ok != NULL) { /* the end, or the start of a resumed watch */
		if (json_is_false(ok))
			end_watch(x, line);
		else
			report_live_lost(x, line);
		return;
	}
	snprintf(head, sizeof(head), "id: %lld\ndata: ", position);
	write_json(x, wants_events(x) ? head : "", line, wants_events(x) ? "\n\n" : "\n");
	json_set_number(x->request, "since", position);
	exchange_set_timeout(x, LIMIT_API_REPLY_MS);
	if (is_progress && json_is_true(json_object_get(x->request, "ends"))) {
		upstream_cancel(x);
		http_finish(x->call);
	} else if (!http_is_writable(x->call)) {
		upstream_cancel(x);
		x->call->writable = resume_watch;
		http_set_timer(x->call, LIMIT_API_REPLY_MS, http_abort);
	}
}

/* "events" cannot be resumed, so a slow client or a restart of govfsd ends the stream. */
void
respond_file_events(struct exchange *x, json_t *line)
{
	const json_t *ok = json_object_get(line, "ok");
	json_t *error;

	if (!x->is_streaming) {
		if (respond_if_refused(x, line))
			return;
		http_begin(x->call, 200, "application/x-ndjson");
		x->is_streaming = true;
	} else if (ok != NULL || !http_is_writable(x->call)) {
		error = json_is_false(ok) ? json_incref(line) :
		    refusal_reply(REFUSAL_events_lost, NULL);
		upstream_cancel(x);
		end_watch(x, error);
		json_decref(error);
		return;
	}
	write_json(x, "", line, "\n");
	exchange_set_timeout(x, LIMIT_API_REPLY_MS);
}

/* ---- the status report ---- */

/* NOLINTBEGIN(misc-no-recursion): govfsd's report is a few levels deep. */
/* RFC 7386. */
static json_t *
merge_patch(json_t *was, json_t *is)
{
	json_t *patch, *value, *old;
	const char *key;

	if (!json_is_object(was) || !json_is_object(is))
		return json_incref(is);
	patch = json_object();
	json_object_foreach(was, key, value) {
		if (json_object_get(is, key) == NULL)
			json_object_set_new(patch, key, json_null());
	}
	json_object_foreach(is, key, value) {
		old = json_object_get(was, key);
		if (!json_equal(old, value))
			json_object_set_new(patch, key, merge_patch(old, value));
	}
	return patch;
}
/* NOLINTEND(misc-no-recursion) */

/* A merge patch replaces arrays whole, so the hosts become an object. */
static void
write_patch(struct exchange *x, json_t *report)
{
	json_t *hosts = json_object(), *host;
	size_t i;

	json_array_foreach(json_object_get(report, "hosts"), i, host)
		json_object_set(hosts, gov_str(host, "id"), host);
	json_object_set_new(report, "hosts", hosts);
	json_object_del(report, "ok");
	write_event(x, "patch", merge_patch(x->memory, report));
	json_decref(x->memory);
	x->memory = json_incref(report);
}

/* Each report is a new request, so a revoked token ends the stream. */
static void
poll_status(struct http_call *call)
{
	struct exchange *x = call->state;

	http_set_timer(call, STATUS_SILENT_MS, poll_status);
	if (!http_is_writable(call))
		return;
	if (x->lane != NULL)
		write_event(x, "silent", json_object());
	else
		exchange_forward(x);
}

void
respond_events(struct exchange *x, json_t *reply)
{
	if (!x->is_streaming) {
		if (respond_if_refused(x, reply))
			return;
		http_begin(x->call, 200, EVENT_STREAM);
		x->is_streaming = true;
		write_event(x, "hello", json_pack("{s:s, s:I}", "person",
		    gov_str(x->caller, "person"), "uid", gov_int(x->caller, "uid")));
	}
	http_set_timer(x->call, STATUS_INTERVAL_MS, poll_status);
	if (gov_refusal(reply) == REFUSAL_NONE) {
		write_patch(x, reply);
	} else if (refusal_info(gov_refusal(reply))->http_status >= 500) {
		write_event(x, "silent", json_object());
	} else {
		reply_to_error(reply);
		write_event(x, "error", json_incref(reply));
		http_finish(x->call);
	}
}

/*
 * otlp.c: see otlp.h.  One request a second, and one at a time.
 */
#include "config.h"

#include "trace/otlp.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/json.h"
#include "base/log.h"
#include "base/metric.h"

/* After a failure. */
#define AGAIN_NS (5 * NS_PER_S)

/* As OTEL_EXPORTER_OTLP_ENDPOINT; who gives the whole path has meant it. */
void
otlp_init(struct otlp *o, uv_loop_t *loop, const char *endpoint, const char *host)
{
	static const char path[] = "/v1/traces";
	size_t len = strlen(endpoint);

	while (len > 0 && endpoint[len - 1] == '/')
		len--;
	if (len > strlen(path) && memcmp(endpoint + len - strlen(path), path, strlen(path)) == 0)
		len -= strlen(path);
	*o = (struct otlp){.loop = loop, .host = host, .spans = json_array()};
	snprintf(o->url, sizeof(o->url), "%.*s%s", (int)len, endpoint, path);
}

void
otlp_fini(struct otlp *o)
{
	child_kill(&o->curl);
	json_decref(o->spans);
}

void
otlp_add(struct otlp *o, json_t *span)
{
	if (json_array_size(o->spans) < LIMIT_SPANS)
		json_array_append(o->spans, span);
	else
		metric_add(METRIC_spans_dropped, 1);
	json_decref(span);
}

void
otlp_attribute(json_t *list, const char *key, struct slice text)
{
	json_array_append_new(list, json_pack("{s:s, s:{s:o}}", "key", key, "value",
	    "stringValue", json_of_text(text)));
}

/* 64 bits are strings there. */
void
otlp_number(json_t *list, const char *key, uint64_t n)
{
	json_array_append_new(list, json_pack("{s:s, s:{s:o}}", "key", key, "value", "intValue",
	    json_sprintf("%" PRIu64, n)));
}

static const char *
curl_says(int code)
{
	switch (code) {
	case 6:
		return "cannot resolve the OpenTelemetry collector's host name";
	case 7:
		return "cannot connect to the OpenTelemetry collector";
	case 22:
		return "the collector returned an HTTP error; check that this is its OTLP/HTTP "
		    "port";
	case 28:
		return "the request to the OpenTelemetry collector timed out";
	case 60:
		return "the OpenTelemetry collector's certificate is not trusted";
	case 127:
		return "curl is not installed";
	default:
		return "see EXIT CODES in curl(1)";
	}
}

static void
on_posted(struct child *curl)
{
	struct otlp *o = container_of(curl, struct otlp, curl);

	metric_add(curl->code == 0 ? METRIC_spans_sent : METRIC_spans_dropped,
	    (int64_t)o->n_sent);
	if (curl->code != 0 && !o->fails)
		log_warn("trace: cannot export spans, dropping them (curl status %d): %s",
		    curl->code, curl_says(curl->code));
	else if (curl->code == 0 && o->fails)
		log_info("trace: the collector accepts spans again");
	o->fails = curl->code != 0;
	if (o->fails)
		o->next_ns = clock_now_ns() + AGAIN_NS;
}

static char *
export_request(const struct otlp *o)
{
	json_t *attributes = json_array(), *request;
	char *text;

	otlp_attribute(attributes, "service.name", slice_str("govfs"));
	otlp_attribute(attributes, "service.version", slice_str(PACKAGE_VERSION));
	otlp_attribute(attributes, "service.instance.id", slice_str(o->host));
	otlp_attribute(attributes, "host.name", slice_str(o->host));
	request = json_pack("{s:[{s:{s:o}, s:[{s:{s:s}, s:O}]}]}", "resourceSpans", "resource",
	    "attributes", attributes, "scopeSpans", "scope", "name", "govfsd", "spans", o->spans);
	text = json_dumps(request, JSON_COMPACT);
	json_decref(request);
	return text;
}

void
otlp_tick(struct otlp *o)
{
	char patience[16], *text;
	const char *const argv[] = {"curl", "-q", "--silent", "--fail", "--globoff", "--max-time",
	    patience, "--output", "/dev/null", "--header", "Content-Type: application/json",
	    "--header", "Expect:", "--data-binary", "@-", "--url", o->url, NULL};
	uint64_t now = clock_now_ns();

	child_tick(&o->curl);
	if (o->curl.runs || json_array_size(o->spans) == 0 || now < o->next_ns)
		return;
	text = export_request(o);
	if (text == NULL)
		return;
	snprintf(patience, sizeof(patience), "%u", LIMIT_COLLECTOR_S);
	o->next_ns = now + NS_PER_S;
	o->n_sent = json_array_size(o->spans);
	json_array_clear(o->spans);
	child_start(&o->curl, o->loop, &(const struct child_how){.argv = argv,
	    .input = slice_str(text), .patience_s = 2 * LIMIT_COLLECTOR_S, .ended = on_posted});
	free(text);
}

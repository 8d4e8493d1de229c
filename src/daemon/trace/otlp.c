/*
 * otlp.c: see otlp.h.  One request a second, and one at a time.
 */
#include "config.h"

#include "trace/otlp.h"

#include <sys/mman.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/fullio.h"
#include "base/log.h"
#include "base/metric.h"

enum { QUEUE_BYTES = 2 << 20, RESPONSE_BYTES = 1 << 16, RETRY_AFTER_BYTES = 64 };
/* Pauses double from a second up to 1 << BACKOFF_STEPS seconds. */
enum { BACKOFF_STEPS = 4, RETRY_FOR_S = 300 };

/* As OTEL_EXPORTER_OTLP_ENDPOINT; who gives the whole path has meant it. */
void
otlp_init(struct otlp *o, uv_loop_t *loop, const char *endpoint, const char *headers_file,
    json_t *resource)
{
	static const char path[] = "/v1/traces";
	size_t len = strlen(endpoint);

	while (len > 0 && endpoint[len - 1] == '/')
		len--;
	if (len > strlen(path) && memcmp(endpoint + len - strlen(path), path, strlen(path)) == 0)
		len -= strlen(path);
	*o = (struct otlp){.loop = loop, .resource = resource, .response = -1};
	buf_init(&o->queue, QUEUE_BYTES);
	buf_init(&o->request, 2 * QUEUE_BYTES);
	snprintf(o->headers, sizeof(o->headers), "@%s",
	    *headers_file != '\0' ? headers_file : "/dev/null");
	snprintf(o->url, sizeof(o->url), "%.*s%s", (int)len, endpoint, path);
}

void
otlp_fini(struct otlp *o)
{
	child_kill(&o->curl);
	if (o->response >= 0)
		close(o->response);
	json_decref(o->resource);
	buf_fini(&o->queue);
	buf_fini(&o->request);
}

void
otlp_add(struct otlp *o, const struct span *span)
{
	if (o->n_queued < LIMIT_SPANS && span_encode(span, &o->queue))
		o->n_queued++;
	else
		metric_add(METRIC_spans_dropped, 1);
}

static const char *
curl_says(int code)
{
	switch (code) {
	case 1:
	case 52:
	case 56:
		return "the collector sent no HTTP/1.1 reply; check that it runs, and that this is "
		    "its OTLP/HTTP port, usually 4318, and not its gRPC port";
	case 6:
		return "cannot resolve the OpenTelemetry collector's host name";
	case 7:
		return "cannot connect to the OpenTelemetry collector";
	case 23:
		return "the response is too large; check that this is an OTLP/HTTP port";
	case 26:
		return "cannot read the [trace] headers file";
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

static const char *
explain_http_status(long status)
{
	if (status == 401 || status == 403)
		return "the collector denied access; check the [trace] headers file";
	if (status / 100 == 3)
		return "the collector redirects; set [trace] endpoint to the final URL";
	if (status == 429 || status >= 500)
		return "the collector is overloaded or failing";
	return "unexpected response; check that this is the collector's OTLP/HTTP port";
}

static void
log_export_trouble(struct otlp *o, const char *trouble, const char *detail)
{
	if (trouble != NULL && trouble != o->trouble)
		log_warn("trace: cannot export spans (%s): %s", detail, trouble);
	else if (trouble == NULL && o->trouble != NULL)
		log_info("trace: the collector accepts spans again");
	o->trouble = trouble;
}

static void
finish_export(struct otlp *o, uint64_t n_dropped)
{
	n_dropped = n_dropped < o->n_sending ? n_dropped : o->n_sending;
	metric_add(METRIC_spans_sent, (int64_t)(o->n_sending - n_dropped));
	metric_add(METRIC_spans_dropped, (int64_t)n_dropped);
	o->n_sending = 0;
}

/* Retry-After is a number of seconds or a date.  Jitter keeps the hosts from retrying together. */
static void
retry_export(struct otlp *o, const char *retry_after)
{
	long long wait_s = 1 << (o->n_retries < BACKOFF_STEPS ? o->n_retries : BACKOFF_STEPS);
	long long asked_s = strtoll(retry_after, NULL, 10);
	uint64_t now = clock_now_ns(), wait_ns;
	struct tm date = {0};

	if (strptime(retry_after, " %a, %d %b %Y %T GMT", &date) != NULL)
		asked_s = timegm(&date) - (long long)(o->time_ns / NS_PER_S);
	if (asked_s > 0)
		wait_s = asked_s < RETRY_FOR_S ? asked_s : RETRY_FOR_S;
	wait_ns = (uint64_t)wait_s * NS_PER_S;
	o->next_ns = now + wait_ns + now % (wait_ns / 4);
	o->n_retries++;
	if (o->next_ns > o->give_up_ns)
		finish_export(o, o->n_sending);
}

/*
 * Returns what follows the headers.  Those of a proxy or of a 1xx response can come first.
 * curl's own %header{} needs version 7.84, which RHEL 9 and Ubuntu 22.04 lack.
 */
static struct slice
skip_response_headers(struct slice output, char ret_retry_after[RETRY_AFTER_BYTES])
{
	static const char name[] = "retry-after:";
	const size_t name_len = strlen(name);

	for (bool in_headers = false; in_headers || slice_begins(output, "HTTP/");) {
		const char *line = output.ptr, *end = memchr(line, '\n', output.len);
		size_t len;

		if (end == NULL)
			return SLICE_EMPTY;
		len = (size_t)(end - line);
		if (len > name_len && strncasecmp(line, name, name_len) == 0)
			snprintf(ret_retry_after, RETRY_AFTER_BYTES, "%.*s", (int)(len - name_len),
			    line + name_len);
		in_headers = *line != '\r' && *line != '\n';
		output = slice_of(end + 1, output.len - len - 1);
	}
	return output;
}

/* The OTLP specification lists the statuses that may be retried. */
static void
handle_export_response(struct otlp *o, struct slice output, const char *summary)
{
	char retry_after[RETRY_AFTER_BYTES] = "", *size, detail[200];
	const struct slice rest = skip_response_headers(output, retry_after);
	const long status = strtol(summary, &size, 10);
	const size_t body_len = strtoul(size, NULL, 10); /* HTTP trailers can follow the body */
	const struct slice body = slice_of(rest.ptr, body_len < rest.len ? body_len : rest.len);
	int64_t n = status / 100 == 2 ? span_decode_response(body, detail, sizeof(detail)) : -1;

	if (n >= 0) {
		log_export_trouble(o, n > 0 ? "the collector rejected some spans" : NULL, detail);
		finish_export(o, (uint64_t)n);
		return;
	}
	snprintf(detail, sizeof(detail), "HTTP %ld", status);
	log_export_trouble(o, explain_http_status(status), detail);
	if (status == 429 || (status >= 502 && status <= 504))
		retry_export(o, retry_after);
	else
		finish_export(o, o->n_sending);
}

/* curl's output is the response, a newline, the status and the size of the body. */
static void
on_posted(struct child *curl)
{
	struct otlp *o = container_of(curl, struct otlp, curl);
	off_t len = lseek(o->response, 0, SEEK_CUR);
	char output[RESPONSE_BYTES + 1], *end = NULL;

	if (len > 0 && len <= RESPONSE_BYTES &&
	    full_pread(o->response, output, (size_t)len, 0) == 0) {
		output[len] = '\0';
		end = memrchr(output, '\n', (size_t)len);
	}
	close(o->response);
	o->response = -1;
	if (curl->code == 0 && end != NULL) {
		handle_export_response(o, slice_of(output, (size_t)(end - output)), end + 1);
		return;
	}
	snprintf(output, sizeof(output), "curl status %d", curl->code);
	log_export_trouble(o, curl_says(curl->code), output);
	retry_export(o, "");
}

/* The seal limits what a collector can make us store. */
static int
open_response_file(void)
{
	int fd = memfd_create("response", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	if (fd < 0 ||
	    (ftruncate(fd, RESPONSE_BYTES) == 0 && fcntl(fd, F_ADD_SEALS, F_SEAL_GROW) == 0))
		return fd;
	close(fd);
	return -1;
}

void
otlp_tick(struct otlp *o, uint64_t time_ns)
{
	char patience[16];
	const char *const argv[] = {"curl", "-q", "--silent", "--globoff", "--max-time", patience,
	    "--header", "Content-Type: application/x-protobuf", "--header", "Expect:",
	    "--header", o->headers, "--include", "--write-out", "\\n%{http_code} %{size_download}",
	    "--data-binary", "@-", "--url", o->url, NULL};
	uint64_t now = clock_now_ns();

	o->time_ns = time_ns;
	child_tick(&o->curl);
	if (o->curl.runs || o->n_queued + o->n_sending == 0 || now < o->next_ns)
		return;
	if (o->n_sending == 0) {
		buf_reset(&o->request);
		span_encode_request(buf_slice(&o->queue), o->n_queued, o->resource, &o->request);
		buf_reset(&o->queue);
		o->n_sending = o->n_queued;
		o->n_queued = o->n_retries = 0;
		o->give_up_ns = now + RETRY_FOR_S * NS_PER_S;
	}
	o->next_ns = now + NS_PER_S;
	if (buf_error(&o->request) != 0 || (o->response = open_response_file()) < 0) {
		finish_export(o, o->n_sending);
		return;
	}
	snprintf(patience, sizeof(patience), "%u", LIMIT_COLLECTOR_S);
	child_start(&o->curl, o->loop, &(const struct child_how){.argv = argv,
	    .input = buf_slice(&o->request), .output = o->response,
	    .patience_s = 2 * LIMIT_COLLECTOR_S, .ended = on_posted});
}

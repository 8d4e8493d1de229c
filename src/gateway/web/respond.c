/*
 * respond.c: response headers, JSON bodies and errors, and the routes that describe the server.
 */
#include "config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "govcommon/result.h"
#include "web/exchange.h"

#define PAGE_POLICY \
	"default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " \
	"img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " \
	"require-trusted-types-for 'script'"
/* Everything except the console's own files can contain users' bytes, and must never run. */
#define DATA_POLICY "default-src 'none'; frame-ancestors 'none'; sandbox"

/* Since this process started. */
static struct {
	uint64_t requests, client_errors, server_errors, failed_logins;
} counts;

/* Every request gets these headers once. */
void
respond_headers(struct http_call *call, bool is_page)
{
	counts.requests++;
	http_add_header(call, "content-security-policy", is_page ? PAGE_POLICY : DATA_POLICY);
	http_add_header(call, "x-content-type-options", "nosniff");
	http_add_header(call, "referrer-policy", "no-referrer");
	http_add_header(call, "cross-origin-resource-policy", "same-origin");
	http_add_header(call, "cache-control", "no-store");
	http_add_header(call, "x-accel-buffering", "no"); /* nginx must not hold back streams */
}

void
respond_json(struct http_call *call, unsigned status, const json_t *body)
{
	char *text = json_dumps(body, JSON_COMPACT | JSON_REAL_PRECISION(10));
	size_t len;

	if (text == NULL) {
		http_abort(call);
		return;
	}
	len = strlen(text);
	text[len] = '\n';
	http_respond(call, status, "application/json", slice_of(text, len + 1));
	free(text);
}

json_t *
refusal_reply(enum refusal refusal, const char *text)
{
	const struct refusal_info *info = refusal_info(refusal);

	return json_pack("{s:b, s:s, s:o}", "ok", false, "refusal", info->code, "text",
	    json_of_text(slice_str(text != NULL ? text : info->text)));
}

void
reply_to_error(json_t *reply)
{
	const struct gov_result result = gov_result_of(reply);

	json_set_text(reply, "code", refusal_info(result.refusal)->code);
	json_set_text(reply, "cause", result.text);
	json_object_set_new(reply, "ok", json_false());
	json_object_del(reply, "refusal");
	json_object_del(reply, "text");
	json_object_del(reply, "error");
}

/* A browser takes any 401 as a rejection of the proxy's password, and prompts for it again. */
static bool
is_console_behind_basic_auth(const struct http_call *call)
{
	return strncasecmp(request_header(call, "authorization"), "Basic ", 6) == 0 &&
	    *request_header(call, "x-govfs-csrf") != '\0';
}

/* govfsd calls a failure "internal" if its errno has no refusal code, even if the client erred. */
static void
recode_client_mistake(json_t *reply)
{
	static const struct {
		const char *error;
		enum refusal refusal;
	} mistakes[] = {{"ENOLCK", REFUSAL_not_found}, {"ERANGE", REFUSAL_invalid},
	    {"EMLINK", REFUSAL_invalid}, {"EALREADY", REFUSAL_busy}, {"EDEADLK", REFUSAL_busy}};

	for (size_t i = 0; i < sizeof(mistakes) / sizeof(*mistakes); i++) {
		if (gov_refusal(reply) == REFUSAL_internal &&
		    strcmp(gov_str(reply, "error"), mistakes[i].error) == 0)
			json_set_text(reply, "refusal", refusal_info(mistakes[i].refusal)->code);
	}
}

void
respond_error(struct exchange *x, unsigned status, json_t *reply)
{
	recode_client_mistake(reply);
	if (status == 0)
		status = (unsigned)gov_result_of(reply).http_status;
	counts.client_errors += status / 100 == 4;
	counts.server_errors += status / 100 == 5;
	counts.failed_logins += gov_refusal(reply) == REFUSAL_login_failed ||
	    gov_refusal(reply) == REFUSAL_too_many_logins;
	if (status == 401 && is_console_behind_basic_auth(x->call))
		status = 403;
	if (status == 401)
		http_add_header(x->call, "www-authenticate", "Bearer realm=\"govfs\"");
	if (status == 429 || status == 503)
		http_add_header(x->call, "retry-after", status == 429 ? "30" : "1");
	reply_to_error(reply);
	if (!slice_begins(x->call->path, "/api/v1/"))
		json_set_text(reply, "error", gov_str(reply, "cause"));
	respond_json(x->call, status, reply);
}

bool
respond_refusal(struct exchange *x, enum refusal refusal, const char *fmt, ...)
{
	char text[512];
	json_t *reply;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	reply = refusal_reply(refusal, text);
	respond_error(x, 0, reply);
	json_decref(reply);
	return false;
}

bool
respond_if_refused(struct exchange *x, json_t *reply)
{
	if (gov_refusal(reply) == REFUSAL_NONE)
		return false;
	respond_error(x, 0, reply);
	return true;
}

void
respond_reply(struct exchange *x, json_t *reply)
{
	if (!respond_if_refused(x, reply))
		respond_json(x->call, 200, reply);
}

/* Only govfsd's refusals have "error".  This server's own are errors of the HTTP API. */
void
respond_control(struct exchange *x, json_t *reply)
{
	if (json_is_false(json_object_get(reply, "ok")) && json_object_get(reply, "error") == NULL)
		respond_error(x, 0, reply);
	else
		respond_json(x->call, 200, reply);
}

void
start_health(struct exchange *x)
{
	json_object_set_new(x->request, "brief", json_true());
	exchange_set_timeout(x, LIMIT_API_HEALTH_MS);
	exchange_forward(x);
}

/* Anybody may ask, so only one word of the status is passed on. */
void
respond_health(struct exchange *x, json_t *reply)
{
	const char *health = gov_str(reply, "health");

	if (respond_if_refused(x, reply))
		return;
	/* A mount that lags does not affect the API. */
	if (strcmp(health, "ok") == 0 ||
	    (strcmp(health, "lagging") == 0 && json_object_get(reply, "catching_up") == NULL))
		http_respond(x->call, 200, "application/json", slice_str("{\"ok\":true}\n"));
	else
		(void)respond_refusal(x, REFUSAL_no_quorum, "this host cannot commit writes "
		    "(health: %s); run 'gov health' on it", health);
}

#define COUNTER(name, help) \
	"# HELP govfs_http_" name " " help "\n# TYPE govfs_http_" name " counter\n" \
	"govfs_http_" name " %" PRIu64 "\n"

void
respond_metrics(struct exchange *x, json_t *reply)
{
	char *text;

	if (respond_if_refused(x, reply))
		return;
	if (asprintf(&text, "%s" COUNTER("requests_total", "HTTP requests")
	    COUNTER("client_errors_total", "HTTP API responses with a 4xx status")
	    COUNTER("server_errors_total", "HTTP API responses with a 5xx status")
	    COUNTER("failed_logins_total", "Logins over HTTP that were wrong or throttled"),
	    gov_str(reply, "text"), counts.requests, counts.client_errors, counts.server_errors,
	    counts.failed_logins) < 0) {
		http_abort(x->call);
		return;
	}
	http_respond(x->call, 200, "text/plain; version=0.0.4; charset=utf-8", slice_str(text));
	free(text);
}

/*
 * grpc_client.c: see grpc_client.h.
 */
#include "config.h"

#include "govimport/grpc_client.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <endian.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hex.h"
#include "base/library.h"
#include "base/line.h"
#include "govcommon/govcommon.h"

#define RESPONSE_BYTES ((size_t)1 << 31)
#define CONNECT_S 10L
enum { PREFIX_BYTES = 5, NO_STATUS = -1, ERROR_BYTES = 512 };

#define CURL_SYMBOLS(X) X(curl_easy_init) X(curl_easy_setopt) X(curl_easy_cleanup) \
	X(curl_slist_append) X(curl_slist_free_all) X(curl_multi_init) X(curl_multi_cleanup) \
	X(curl_multi_add_handle) X(curl_multi_remove_handle) X(curl_multi_perform) \
	X(curl_multi_wait) X(curl_multi_info_read)

static struct {
	CURL_SYMBOLS(LIBRARY_FIELD)
} lib;

struct grpc_client {
	const struct grpc_target *target;
	CURLM *multi;
	CURL *easy;
	struct curl_slist *headers;
	struct buf request, input;
	size_t n_taken; /* bytes of the input that were returned as messages */
	bool is_running;
	int status;
	char error[ERROR_BYTES], curl_error[CURL_ERROR_SIZE];
};

static size_t
on_data(const char *bytes, size_t size, size_t n, void *arg)
{
	struct grpc_client *c = arg;

	buf_raw(&c->input, bytes, size * n);
	return buf_error(&c->input) == 0 ? size * n : 0;
}

static void
take_error(struct grpc_client *c, const char *encoded)
{
	uint8_t text[ERROR_BYTES];
	size_t len = 0;

	for (const char *p = encoded; *p != '\0' && len < sizeof(text); p++, len++) {
		text[len] = (uint8_t)*p;
		if (*p == '%' && p[1] != '\0' &&
		    hex_parse((const char[]){p[1], p[2], '\0'}, &text[len], 1) == 0)
			p += 2;
	}
	c->error[line_clean(slice_of(text, len), c->error, sizeof(c->error) - 1)] = '\0';
}

/* Gets the trailers too. */
static size_t
on_header(const char *bytes, size_t size, size_t n, void *arg)
{
	struct grpc_client *c = arg;
	char line[ERROR_BYTES];

	(void)snprintf(line, sizeof(line), "%.*s", (int)(size * n), bytes);
	if (slice_begins(slice_str(line), "grpc-status:"))
		c->status = (int)strtol(strchr(line, ':') + 1, NULL, 10);
	else if (slice_begins(slice_str(line), "grpc-message:"))
		take_error(c, strchr(line, ':') + 1);
	return size * n;
}

static void
set_options(struct grpc_client *c)
{
	const struct grpc_target *t = c->target;
	const bool is_tls = slice_begins(slice_str(t->base), "https:");

	lib.curl_easy_setopt(c->easy, CURLOPT_ERRORBUFFER, c->curl_error);
	lib.curl_easy_setopt(c->easy, CURLOPT_WRITEFUNCTION, on_data);
	lib.curl_easy_setopt(c->easy, CURLOPT_WRITEDATA, c);
	lib.curl_easy_setopt(c->easy, CURLOPT_HEADERFUNCTION, on_header);
	lib.curl_easy_setopt(c->easy, CURLOPT_HEADERDATA, c);
	lib.curl_easy_setopt(c->easy, CURLOPT_CONNECTTIMEOUT, CONNECT_S);
	lib.curl_easy_setopt(c->easy, CURLOPT_TCP_KEEPALIVE, 1L);
	lib.curl_easy_setopt(c->easy, CURLOPT_PROXY, ""); /* the values may be secrets */
	lib.curl_easy_setopt(c->easy, CURLOPT_HTTP_VERSION,
	    (long)(is_tls ? CURL_HTTP_VERSION_2TLS : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE));
	/* libcurl 7.88 fails when it reuses an HTTP/2 connection without TLS. */
	lib.curl_easy_setopt(c->easy, CURLOPT_FORBID_REUSE, (long)!is_tls);
	lib.curl_easy_setopt(c->easy, CURLOPT_SSLCERT, t->cert_file);
	lib.curl_easy_setopt(c->easy, CURLOPT_SSLKEY, t->key_file);
	if (t->ca_file != NULL)
		lib.curl_easy_setopt(c->easy, CURLOPT_CAINFO, t->ca_file);
}

struct grpc_client *
grpc_client_open(const struct grpc_target *target)
{
	static const struct library_symbol symbols[] = {CURL_SYMBOLS(LIBRARY_SYMBOL) {NULL, NULL}};
	struct grpc_client *c = calloc(1, sizeof(*c));

	if (c == NULL)
		exit(gov_fail("out of memory"));
	if (library_load("libcurl.so.4", symbols) || library_load("libcurl-gnutls.so.4", symbols)) {
		c->easy = lib.curl_easy_init();
		c->multi = lib.curl_multi_init();
	}
	if (c->easy == NULL || c->multi == NULL)
		exit(gov_fail("cannot load libcurl; install the package libcurl4"));
	c->target = target;
	buf_init(&c->request, SIZE_MAX);
	buf_init(&c->input, RESPONSE_BYTES);
	set_options(c);
	return c;
}

void
grpc_client_close(struct grpc_client *c)
{
	if (c == NULL)
		return;
	if (c->is_running)
		lib.curl_multi_remove_handle(c->multi, c->easy);
	lib.curl_easy_cleanup(c->easy);
	lib.curl_multi_cleanup(c->multi);
	lib.curl_slist_free_all(c->headers);
	buf_fini(&c->request);
	buf_fini(&c->input);
	free(c);
}

static void
set_headers(struct grpc_client *c)
{
	char token[sizeof(c->target->token) + 8];

	lib.curl_slist_free_all(c->headers);
	c->headers = lib.curl_slist_append(NULL, "content-type: application/grpc");
	c->headers = lib.curl_slist_append(c->headers, "te: trailers");
	c->headers = lib.curl_slist_append(c->headers, "hasleader: true");
	(void)snprintf(token, sizeof(token), "token: %s", c->target->token);
	if (c->target->token[0] != '\0')
		c->headers = lib.curl_slist_append(c->headers, token);
	lib.curl_easy_setopt(c->easy, CURLOPT_HTTPHEADER, c->headers);
}

void
grpc_client_begin(struct grpc_client *c, const char *method, struct slice request, long timeout_s)
{
	const uint32_t len = htobe32((uint32_t)request.len);
	char url[sizeof(c->target->base) + 64];

	buf_reset(&c->request);
	buf_u8(&c->request, 0); /* not compressed */
	buf_raw(&c->request, &len, sizeof(len));
	buf_raw(&c->request, request.ptr, request.len);
	if (buf_error(&c->request) != 0)
		exit(gov_fail("out of memory"));
	buf_reset(&c->input);
	c->n_taken = 0;
	c->status = NO_STATUS;
	c->error[0] = c->curl_error[0] = '\0';
	(void)snprintf(url, sizeof(url), "%s%s", c->target->base, method);
	set_headers(c);
	lib.curl_easy_setopt(c->easy, CURLOPT_URL, url);
	lib.curl_easy_setopt(c->easy, CURLOPT_POSTFIELDS, c->request.ptr);
	lib.curl_easy_setopt(c->easy, CURLOPT_POSTFIELDSIZE, (long)c->request.len);
	lib.curl_easy_setopt(c->easy, CURLOPT_TIMEOUT, timeout_s);
	lib.curl_multi_add_handle(c->multi, c->easy);
	c->is_running = true;
}

static void
transfer(struct grpc_client *c, int wait_ms)
{
	static bool has_answered; /* any call of this import, so its settings are right */
	const CURLMsg *done;
	int n = 0;

	if (lib.curl_multi_wait(c->multi, NULL, 0, wait_ms, NULL) != CURLM_OK ||
	    lib.curl_multi_perform(c->multi, &n) != CURLM_OK)
		exit(gov_fail("cannot read from %s: libcurl failed", c->target->base));
	done = lib.curl_multi_info_read(c->multi, &n);
	if (done == NULL)
		return;
	/* A server may reset the stream after it has sent the status. */
	if (done->data.result != CURLE_OK && c->status == NO_STATUS)
		exit(gov_fail("cannot read from %s: %s; %s", c->target->base, c->curl_error,
		    has_answered ? "check that etcd still runs, then repeat the import" :
		    "check the address and the certificates, and use etcds:// for TLS"));
	if (c->status == NO_STATUS)
		exit(gov_fail("%s did not answer with gRPC; give the address of etcd's client "
		    "port, not that of an HTTP proxy", c->target->base));
	has_answered = true;
	lib.curl_multi_remove_handle(c->multi, c->easy);
	c->is_running = false;
}

static bool
take_message(struct grpc_client *c, struct slice *ret)
{
	const size_t left = c->input.len - c->n_taken;
	uint32_t len;

	if (left < PREFIX_BYTES)
		return false;
	memcpy(&len, c->input.ptr + c->n_taken + 1, sizeof(len));
	len = be32toh(len);
	if (left - PREFIX_BYTES < len)
		return false;
	*ret = slice_of(c->input.ptr + c->n_taken + PREFIX_BYTES, len);
	c->n_taken += PREFIX_BYTES + len;
	return true;
}

enum grpc_progress
grpc_client_next(struct grpc_client *c, int wait_ms, struct slice *ret)
{
	if (take_message(c, ret))
		return GRPC_CLIENT_MESSAGE;
	if (!c->is_running)
		return GRPC_CLIENT_ENDED;
	if (c->n_taken > 0) {
		c->input.len -= c->n_taken;
		memmove(c->input.ptr, c->input.ptr + c->n_taken, c->input.len);
		c->n_taken = 0;
	}
	transfer(c, wait_ms);
	return take_message(c, ret) ? GRPC_CLIENT_MESSAGE : GRPC_CLIENT_WAITING;
}

int
grpc_client_finish(struct grpc_client *c, struct slice *ret)
{
	while (c->is_running)
		transfer(c, 1000);
	if (c->status == GRPC_CLIENT_OK && !take_message(c, ret))
		exit(gov_fail("%s sent an incomplete response", c->target->base));
	return c->status;
}

const char *
grpc_client_error(const struct grpc_client *c)
{
	return c->error;
}

/*
 * http1.c: HTTP/1.0 and HTTP/1.1, with llhttp, or with http-parser where the system lacks that.
 *
 * A connection has one call at a time.  Pipelined requests wait in the socket's buffer.
 */
#include "config.h"

#include "httpd/httpd_internal.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

/* The libraries agree on callbacks and the fields used here; run_parser() has the difference. */
#ifdef HAVE_LLHTTP
#include <llhttp.h>
typedef llhttp_t http_parser;
typedef llhttp_settings_t http_parser_settings;
#define http_method_str llhttp_method_name
#define http_should_keep_alive llhttp_should_keep_alive
#else
#include <http_parser.h>
#endif

/* Closing a socket with unread input resets it, and the client may lose the response.  After the
 * last response, input is therefore discarded until the client closes, or for this long. */
#define LINGER_S 5

enum http1_state { HTTP1_OPEN, HTTP1_CLOSING, HTTP1_LINGERING };

struct http1 {
	http_parser parser;
	int status; /* the parser's: HPE_OK, HPE_PAUSED or an error */
	enum http1_state state;
	bool in_value; /* the call's headers end with a value that has no NUL yet */
	bool keeps_alive;
};

static void
set_deadline(struct httpd_conn *c, uint64_t seconds)
{
	c->deadline_ms = uv_now(c->pub.base.gate->loop) + seconds * 1000;
}

static struct httpd_call *
current_call(const http_parser *p)
{
	return ((struct httpd_conn *)p->data)->calls;
}

static int
on_begin(http_parser *p)
{
	struct httpd_conn *c = p->data;
	struct httpd_call *call = httpd_call_open(c);

	if (call == NULL)
		return -1;
	c->deadline_ms = 0;
	buf_raw(&call->headers, ":path", sizeof(":path"));
	((struct http1 *)p)->in_value = true;
	return 0;
}

static void
end_text(struct buf *headers)
{
	while (headers->len > 0 && isblank(headers->ptr[headers->len - 1]))
		headers->len--;
	buf_u8(headers, '\0');
}

/* Names and values arrive in pieces.  Trailers are ignored. */
static int
add_text(http_parser *p, struct slice text, bool is_value)
{
	struct httpd_call *call = current_call(p);
	struct http1 *h = (struct http1 *)p;

	if (call->request != REQUEST_HEADERS)
		return 0;
	if (memchr(text.ptr, '\0', text.len) != NULL ||
	    (!is_value && memchr(text.ptr, ' ', text.len) != NULL))
		return -1;
	if (h->in_value != is_value)
		end_text(&call->headers);
	h->in_value = is_value;
	buf_raw(&call->headers, text.ptr, text.len);
	httpd_call_charge(call);
	if (buf_error(&call->headers) != 0)
		httpd_call_end_headers(call);
	return httpd_is_over(call) ? -1 : 0;
}

static int
on_name(http_parser *p, const char *at, size_t len)
{
	return add_text(p, slice_of(at, len), false);
}

static int
on_value(http_parser *p, const char *at, size_t len)
{
	return add_text(p, slice_of(at, len), true);
}

static int
on_headers(http_parser *p)
{
	struct httpd_call *call = current_call(p);
	struct slice expect;

	if (!((struct http1 *)p)->in_value || p->http_major != 1)
		return -1;
	p->upgrade = 0; /* an offer such as "Upgrade: h2c" is declined by ignoring it */
	end_text(&call->headers);
	httpd_field_add(&call->headers, slice_str(":method"),
	    slice_str(http_method_str(p->method)));
	call->may_chunk = p->http_minor > 0;
	httpd_call_end_headers(call);
	if (httpd_is_over(call))
		return -1;
	expect = http_header(&call->pub, "expect");
	if (call->may_chunk && expect.len > 0 && strcasecmp(expect.ptr, "100-continue") == 0)
		buf_printf(&call->pub.conn->base.stream.out, "HTTP/1.1 100 Continue\r\n\r\n");
	return 0;
}

static int
on_body(http_parser *p, const char *at, size_t len)
{
	httpd_call_add_body(current_call(p), slice_of(at, len));
	return httpd_is_over(current_call(p)) ? -1 : 0;
}

static int
on_complete(http_parser *p)
{
	((struct http1 *)p)->keeps_alive = http_should_keep_alive(p);
	httpd_call_end_request(current_call(p));
#ifdef HAVE_LLHTTP
	return HPE_PAUSED;
#else
	http_parser_pause(p, 1);
	return 0;
#endif
}

static const http_parser_settings callbacks = {.on_message_begin = on_begin, .on_url = on_value,
    .on_header_field = on_name, .on_header_value = on_value, .on_headers_complete = on_headers,
    .on_body = on_body, .on_message_complete = on_complete};

/* Returns the number of bytes used.  The parser pauses at the end of a request. */
static size_t
run_parser(struct http1 *h, struct slice in)
{
	size_t used;

	assert(h->status == HPE_OK && in.len > 0);
#ifdef HAVE_LLHTTP
	h->status = (int)llhttp_execute(&h->parser, in.ptr, in.len);
	used = in.len;
	if (h->status == HPE_PAUSED)
		used = (size_t)(llhttp_get_error_pos(&h->parser) - (const char *)in.ptr);
#else
	used = http_parser_execute(&h->parser, &callbacks, in.ptr, in.len);
	h->status = (int)h->parser.http_errno;
#endif
	assert(used <= in.len);
	return used;
}

static void
expect_request(struct httpd_conn *c)
{
	struct http1 *h = c->parser;

	*h = (struct http1){.status = HPE_OK};
#ifdef HAVE_LLHTTP
	llhttp_init(&h->parser, HTTP_REQUEST, &callbacks);
#else
	http_parser_init(&h->parser, HTTP_REQUEST);
#endif
	h->parser.data = c;
}

static bool
open_http1(struct httpd_conn *c)
{
	c->parser = malloc(sizeof(struct http1));
	if (c->parser != NULL)
		expect_request(c);
	return c->parser != NULL;
}

static void
parse_http1(struct httpd_conn *c)
{
	struct stream *s = &c->pub.base.stream;
	struct slice in = stream_input(s);
	struct http1 *h = c->parser;

	if (h->state != HTTP1_OPEN) {
		stream_take(s, in.len);
		return;
	}
	if (in.len > 0 && h->status == HPE_OK && (c->calls == NULL || !httpd_is_over(c->calls)))
		stream_take(s, run_parser(h, in));
	/* With a full buffer the socket is not read, so a disconnect would go unnoticed. */
	if (stream_input(s).len >= HTTPD_SOCKET_BYTES)
		set_deadline(c, LIMIT_HTTP_IDLE_S);
	if (h->status == HPE_OK || h->status == HPE_PAUSED)
		return;
	if (c->calls != NULL || httpd_call_open(c) != NULL)
		httpd_refuse(c->calls, 400, "The request is not valid HTTP/1.1.\n");
	else
		gate_conn_close(&c->pub.base, "out of memory");
}

/* llhttp has none.  Clients must not depend on them (RFC 9112, section 4). */
static const char *
reason_phrase(unsigned status)
{
	static const char *const phrases[] = {[200] = "OK", [202] = "Accepted",
	    [204] = "No Content", [304] = "Not Modified", [400] = "Bad Request",
	    [401] = "Unauthorized", [403] = "Forbidden", [404] = "Not Found",
	    [405] = "Method Not Allowed", [408] = "Request Timeout", [409] = "Conflict",
	    [410] = "Gone", [412] = "Precondition Failed", [413] = "Payload Too Large",
	    [415] = "Unsupported Media Type", [422] = "Unprocessable Entity", [423] = "Locked",
	    [429] = "Too Many Requests", [431] = "Request Header Fields Too Large",
	    [500] = "Internal Server Error", [501] = "Not Implemented",
	    [503] = "Service Unavailable", [504] = "Gateway Timeout",
	    [507] = "Insufficient Storage"};

	if (status >= sizeof(phrases) / sizeof(*phrases) || phrases[status] == NULL)
		return "";
	return phrases[status];
}

static void
put_headers(struct httpd_call *call, struct http1 *h, struct buf *out)
{
	char *name, *value;

	call->sent_headers = true;
	h->keeps_alive &= call->has_length || call->is_chunked || !call->has_body;
	buf_printf(out, "HTTP/1.1 %u %s\r\n", call->status, reason_phrase(call->status));
	for (size_t at = 0; httpd_field_next(&call->out_headers, &at, &name, &value);) {
		/* Some clients look headers up in their customary spelling. */
		for (size_t i = 0; name[i] != '\0'; i++)
			buf_u8(out, (uint8_t)(i == 0 || name[i - 1] == '-' ? toupper(name[i]) :
			    name[i]));
		buf_raw(out, ": ", 2);
		buf_raw(out, value, strlen(value));
		buf_raw(out, "\r\n", 2);
	}
	if (!h->keeps_alive || !call->may_chunk)
		buf_printf(out, "Connection: %s\r\n", h->keeps_alive ? "keep-alive" : "close");
	buf_printf(out, "%s\r\n", call->is_chunked ? "Transfer-Encoding: chunked\r\n" : "");
}

static void
put_response(struct httpd_conn *c, struct httpd_call *call)
{
	size_t len = httpd_unsent(call);
	struct http1 *h = c->parser;

	if (!call->sent_headers)
		put_headers(call, h, &c->pub.base.stream.out);
	httpd_move_output(call, len < LIMIT_HTTP_CALL_UNSENT ? len : LIMIT_HTTP_CALL_UNSENT);
	if (httpd_unsent(call) > 0) {
		gate_conn_flush_later(&c->pub.base);
	} else if (call->response == RESPONSE_FINISHED) {
		httpd_call_free(call);
		set_deadline(c, LIMIT_HTTP_IDLE_S);
		if (h->keeps_alive)
			expect_request(c);
		else
			h->state = HTTP1_CLOSING;
		parse_http1(c);
	}
}

static void
flush_http1(struct httpd_conn *c)
{
	enum httpd_response_state response = c->calls != NULL ? c->calls->response : RESPONSE_NONE;
	struct stream *s = &c->pub.base.stream;
	struct http1 *h = c->parser;

	if (response == RESPONSE_ABORTED)
		gate_conn_close(&c->pub.base, "the response was aborted");
	else if (response != RESPONSE_NONE && stream_unsent(s) < HTTPD_SOCKET_BYTES)
		put_response(c, c->calls);
	stream_flush(s);
	if (h->state == HTTP1_CLOSING && stream_unsent(s) == 0) {
		h->state = HTTP1_LINGERING;
		gate_conn_shutdown(&c->pub.base);
		set_deadline(c, LINGER_S);
	}
}

static void
close_http1(struct httpd_conn *c)
{
	free(c->parser);
}

const struct httpd_framing httpd_http1 = {
    .open = open_http1,
    .parse = parse_http1,
    .flush = flush_http1,
    .close = close_http1,
};

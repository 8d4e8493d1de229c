/*
 * http.c: the framing of HTTP/1.1, HTTP/2 and gRPC, for libFuzzer.
 *
 * The server runs in this process, on a loopback port.  An input is sent twice: at once, and in
 * pieces.  In HTTP/1.1, the handler must get the same requests both times.  The first byte of the
 * input sets the size of the pieces, and the second selects a valid start for the rest.
 */
#include "config.h"

#include <sys/socket.h>

#include <assert.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "httpd/grpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define START(text) {text, sizeof(text) - 1}
#define HTTP2 "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
/* HEADERS of stream 1: POST, http, the path /Echo, and gRPC's content type. */
#define GRPC_CALL "\0\0\37\1\4\0\0\0\1\x83\x86\4\5/Echo\1\1x\x0f\x10\20application/grpc"

static const struct slice starts[] = {
    START(""),
    START("GET /a?b=c HTTP/1.1\r\n"),
    START("GET / HTTP/1.1\r\nCookie: "),
    START("POST / HTTP/1.1\r\nContent-Length: 3\r\n"),
    START("PUT / HTTP/1.1\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n"),
    START("GET / HTTP/1.1\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\nHEAD / HTTP/1."),
    START(HTTP2),
    START(HTTP2 GRPC_CALL),
};

static struct gate gate;
static struct sockaddr_in address;
static struct buf *handled; /* describes the requests of the current connection */
static bool is_connected;

static void
record(struct slice text)
{
	buf_u64(handled, text.len);
	buf_raw(handled, text.ptr, text.len);
}

static void
on_request(struct http_call *call)
{
	record(call->method);
	record(call->target);
	record(call->body);
	record(http_header(call, "cookie"));
	record(http_cookie(call, "a"));
	record(http_param(call, "b"));
	if (call->query.len == 0) {
		http_respond(call, 200, NULL, call->body);
		return;
	}
	http_begin(call, 200, "text/plain");
	http_write(call, call->query);
	http_finish(call);
}

static void
finish_call(struct http_call *call)
{
	grpc_finish(call, GRPC_OK, NULL);
}

static void
on_closed(struct http_conn *conn, void *arg)
{
	is_connected = false;
}

static void
start_server(void)
{
	static const struct grpc_method methods[] = {
	    {"/Echo", grpc_send, true, NULL, finish_call}, {0}};
	static const struct conf conf = {.connections_per_address = 16};
	socklen_t len = sizeof(address);

	signal(SIGPIPE, SIG_IGN);
	log_set_level(LOG_LEVEL_ERROR);
	gate_init(&gate, uv_default_loop(), &conf, "fuzz", "127.0.0.1:0");
	gate.bound_fd = gate_bind(gate.address);
	assert(getsockname(gate.bound_fd, (struct sockaddr *)&address, &len) == 0);
	assert(http_listen(&gate, &(const struct http_conf){.max_request = 256,
	    .request = on_request, .methods = methods, .closed = on_closed}));
}

/* Runs the server until it has no more to say.  Loopback delivers before send(2) returns. */
static void
run_server(int client)
{
	char output[4096];

	for (unsigned n_silent = 0; n_silent < 3;) {
		uv_run(gate.loop, UV_RUN_NOWAIT);
		n_silent++;
		if (recv(client, output, sizeof(output), MSG_DONTWAIT) > 0)
			n_silent = 0;
	}
}

static void
converse(struct slice start, struct slice rest, size_t piece_len, struct buf *ret)
{
	const struct linger reset = {1, 0}; /* leaves no port in TIME_WAIT */
	int client = socket(AF_INET, SOCK_STREAM, 0);

	buf_init(ret, 1 << 20);
	handled = ret;
	assert(setsockopt(client, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) == 0);
	assert(setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0);
	assert(connect(client, (struct sockaddr *)&address, sizeof(address)) == 0);
	is_connected = true;
	(void)send(client, start.ptr, start.len, 0);
	for (size_t at = 0; at < rest.len; at += piece_len) {
		(void)send(client, (const char *)rest.ptr + at,
		    piece_len < rest.len - at ? piece_len : rest.len - at, 0);
		run_server(client);
	}
	close(client);
	while (is_connected)
		uv_run(gate.loop, UV_RUN_ONCE);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice start, rest;
	struct buf whole, pieces;

	if (size < 3 || size > 4096)
		return 0;
	if (gate.loop == NULL)
		start_server();
	start = starts[data[1] % (sizeof(starts) / sizeof(*starts))];
	rest = slice_of(data + 2, size - 2);
	converse(start, rest, rest.len, &whole);
	converse(start, rest, 1 + data[0] % 16, &pieces);
	/* In HTTP/2, a later frame may cancel a request before its handler runs. */
	if (!slice_begins(start.len > 0 ? start : rest, "PRI "))
		assert(slice_eq(buf_slice(&whole), buf_slice(&pieces)));
	buf_fini(&whole);
	buf_fini(&pieces);
	return 0;
}

/*
 * request.h: sends an input as one complete HTTP request to a server in this process.
 *
 * The input's first line is "METHOD TARGET", its second line has headers that are separated by
 * tabs, and the rest is the body.  http.c fuzzes the framing.
 */
#ifndef FUZZ_REQUEST_H
#define FUZZ_REQUEST_H

#include <sys/socket.h>

#include <errno.h>
#include <netinet/in.h>
#include <uv.h>

#include "base/buf.h"
#include "base/clock.h"
#include "tests/fuzz/input.h"

/* A long poll gets no response. */
#define REQUEST_PATIENCE_NS (20 * NS_PER_MS)

static inline void
request_format(struct slice input, struct buf *ret)
{
	const struct slice line = input_field(&input, '\n');
	struct slice headers = input_field(&input, '\n');

	buf_raw(ret, line.ptr, line.len);
	buf_printf(ret, " HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n", input.len);
	while (headers.len > 0) {
		const struct slice header = input_field(&headers, '\t');

		buf_raw(ret, header.ptr, header.len);
		buf_printf(ret, "\r\n");
	}
	buf_printf(ret, "\r\n");
	buf_raw(ret, input.ptr, input.len);
}

/* Runs the default loop until the response begins. */
static inline void
request_send(const struct sockaddr_in *address, struct slice input)
{
	const uint64_t deadline_ns = clock_now_ns() + REQUEST_PATIENCE_NS;
	const struct linger reset = {1, 0}; /* leaves no port in TIME_WAIT */
	const int client = socket(AF_INET, SOCK_STREAM, 0);
	struct buf request;
	char first;

	buf_init(&request, SIZE_MAX);
	request_format(input, &request);
	assert(setsockopt(client, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) == 0);
	assert(connect(client, (const struct sockaddr *)address, sizeof(*address)) == 0);
	(void)send(client, request.ptr, request.len, MSG_DONTWAIT | MSG_NOSIGNAL);
	do
		uv_run(uv_default_loop(), UV_RUN_NOWAIT);
	while (recv(client, &first, 1, MSG_DONTWAIT) < 0 && errno == EAGAIN &&
	    clock_now_ns() < deadline_ns);
	close(client);
	buf_fini(&request);
}

#endif

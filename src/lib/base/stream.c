/*
 * stream.c: see stream.h.
 */
#include "config.h"

#include "base/stream.h"

#include <assert.h>
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/container.h"

/* Read at once: more than a record of TLS has, so that none is left half taken. */
#define READ_BYTES (64u << 10)
/* Most streams are idle: their buffers keep so much.  Those that are busy, more. */
#define KEEP_BYTES(s) ((s)->in_max > (16u << 20) ? 1u << 20 : 4096u)

static void on_poll(uv_poll_t *, int status, int events);

static void
poll_for(struct stream *s)
{
	int events = (s->finishing || stream_input(s).len >= s->in_max ? 0 : UV_READABLE) |
	    (s->waits ? UV_WRITABLE : 0);

	if (s->closing || events == s->events)
		return;
	s->events = events;
	if (events == 0)
		(void)uv_poll_stop(&s->poll);
	else
		(void)uv_poll_start(&s->poll, events, on_poll);
}

void
stream_open(struct stream *s, uv_loop_t *loop, int fd, const struct stream_ops *ops,
    size_t in_max, size_t out_max)
{
	int err;

	*s = (struct stream){.fd = fd, .ops = ops, .in_max = in_max};
	buf_init(&s->in, in_max + READ_BYTES);
	buf_init(&s->out, out_max);
	err = uv_poll_init(loop, &s->poll, fd);
	assert(err == 0);
	poll_for(s);
}

struct slice
stream_input(const struct stream *s)
{
	return s->in.len == 0 ? SLICE_EMPTY : slice_of(s->in.ptr + s->taken, s->in.len - s->taken);
}

void
stream_take(struct stream *s, size_t len)
{
	assert(len <= s->in.len - s->taken);
	s->taken += len;
	if (s->taken == s->in.len) {
		buf_reuse(&s->in, KEEP_BYTES(s));
		s->taken = 0;
	}
	poll_for(s);
}

/* What is done with goes from its front. */
static void
shift_buffer(struct buf *b, size_t *done)
{
	if (*done == 0)
		return;
	memmove(b->ptr, b->ptr + *done, b->len - *done);
	b->len -= *done;
	*done = 0;
}

/* True: something has come. */
static bool
stream_receive(struct stream *s)
{
	static uint8_t bytes[READ_BYTES];
	ssize_t n = s->ops->recv != NULL ? s->ops->recv(s, bytes, sizeof(bytes)) :
	    recv(s->fd, bytes, sizeof(bytes), 0);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	if (n == 0) {
		stream_finish(s); /* it may still listen */
		return false;
	}
	shift_buffer(&s->in, &s->taken);
	if (n > 0)
		buf_raw(&s->in, bytes, (size_t)n);
	if (n < 0 || buf_error(&s->in) != 0)
		stream_close(s);
	else
		s->ops->input(s);
	return !s->closing;
}

static void
on_poll(uv_poll_t *poll, int status, int events)
{
	struct stream *s = container_of(poll, struct stream, poll);

	if (events & UV_READABLE)
		(void)stream_receive(s);
	/* What it has said before its end counts. */
	while (status < 0 && !s->finishing && stream_input(s).len < s->in_max && stream_receive(s))
		;
	if (status < 0)
		stream_close(s);
	if (!s->closing && (events & UV_WRITABLE)) {
		s->waits = false;
		stream_flush(s);
		if (!s->closing && !s->waits)
			s->ops->drained(s);
	}
	poll_for(s);
}

void
stream_flush(struct stream *s)
{
	ssize_t n = 0;

	if (buf_error(&s->out) != 0)
		stream_close(s);
	if (s->closing || s->waits)
		return;
	while (stream_unsent(s) > 0 && n >= 0) {
		n = s->ops->send != NULL ? s->ops->send(s, s->out.ptr + s->sent, stream_unsent(s)) :
		    send(s->fd, s->out.ptr + s->sent, stream_unsent(s), MSG_NOSIGNAL);
		s->sent += n > 0 ? (size_t)n : 0;
	}
	if (n < 0 ? errno != EAGAIN && errno != EINTR : s->finishing) {
		stream_close(s);
	} else if (n < 0) {
		if (s->sent >= stream_unsent(s))
			shift_buffer(&s->out, &s->sent);
		stream_yield(s);
	} else {
		buf_reuse(&s->out, KEEP_BYTES(s));
		s->sent = 0;
	}
}

size_t
stream_unsent(const struct stream *s)
{
	return s->out.len - s->sent;
}

size_t
stream_memory(const struct stream *s)
{
	return s->in.cap + s->out.cap;
}

void
stream_yield(struct stream *s)
{
	s->waits = true;
	poll_for(s);
}

void
stream_finish(struct stream *s)
{
	s->finishing = true;
	stream_flush(s);
	poll_for(s);
}

static void
on_closed(uv_handle_t *handle)
{
	struct stream *s = container_of((uv_poll_t *)handle, struct stream, poll);

	(void)close(s->fd);
	buf_fini(&s->in);
	buf_fini(&s->out);
	s->taken = s->sent = 0;
	s->ops->closed(s);
}

void
stream_close(struct stream *s)
{
	if (s->closing)
		return;
	s->closing = true;
	uv_close((uv_handle_t *)&s->poll, on_closed);
}

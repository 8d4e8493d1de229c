/*
 * stream.h: a socket with what has come by it, and what is still to go.
 *
 * Its owner adds to `out' and says when that is to be sent: so answers of one turn leave
 * together.  It stops reading while in_max bytes wait to be taken.  Whatever ends it, the
 * owner hears by `closed' alone, later, from the loop: until then `closing' is set, and all
 * calls are harmless.
 */
#ifndef BASE_STREAM_H
#define BASE_STREAM_H

#include <sys/types.h>
#include <uv.h>

#include "base/buf.h"

struct stream;

struct stream_ops {
	void (*input)(struct stream *);	  /* more has come */
	void (*drained)(struct stream *); /* all is sent, of which some had to wait */
	void (*closed)(struct stream *);  /* it may be freed */
	/* Instead of recv(2) and send(2); NULL is fine. */
	ssize_t (*recv)(struct stream *, void *, size_t);
	ssize_t (*send)(struct stream *, const void *, size_t);
};

struct stream {
	struct buf out; /* with more than its max, the stream ends */
	bool closing;
	int fd;
	/* The rest is stream.c's. */
	const struct stream_ops *ops;
	uv_poll_t poll;
	struct buf in;
	size_t in_max, taken, sent;
	int events; /* that are polled for */
	bool finishing, waits;
};

/* fd doesn't block, and is the stream's from now on. */
void stream_open(struct stream *, uv_loop_t *, int fd, const struct stream_ops *, size_t in_max,
    size_t out_max);
struct slice stream_input(const struct stream *); /* until more comes, or some is taken */
void stream_take(struct stream *, size_t len);
void stream_flush(struct stream *);
size_t stream_unsent(const struct stream *);
size_t stream_memory(const struct stream *);
/* `drained' is called in a later turn of the loop, even if nothing has to wait. */
void stream_yield(struct stream *);
void stream_finish(struct stream *); /* it is closed when all is sent */
void stream_close(struct stream *);

#endif

/*
 * connection.h: a persistent connection to the control socket; see govfs-control(7).
 *
 * Any number of requests and watches share the connection, and each reply carries the
 * "request_id" of its request.  A program with an event loop polls `fd` for
 * gov_connection_events() and calls gov_connection_receive() until that returns 0.  Other programs
 * use gov_connection_call() and gov_connection_wait().  Nothing here prints or exits.
 */
#ifndef GOVCOMMON_CONNECTION_H
#define GOVCOMMON_CONNECTION_H

#include <jansson.h>

#include "base/buf.h"

struct gov_connection {
	const char *control; /* the socket's path; borrowed */
	int fd;		     /* -1: not connected */
	json_int_t last_id;
	struct buf in, out;
	size_t taken, scanned; /* bytes of `in` that were returned, and searched for a newline */
	size_t sent;	       /* bytes of `out` */
	json_t *head;	       /* a reply whose "raw_bytes" are still arriving, or NULL */
	/* NULL, or sees each line with its newline before it is parsed.  True: the line was used
	 * up, and may have been modified.  Such a line must not announce "raw_bytes". */
	bool (*takes_line)(struct gov_connection *, char *line, size_t len);
};

void gov_connection_init(struct gov_connection *, const char *control);
/* Forgets all requests in progress and frees all memory.  The next request reconnects. */
void gov_connection_close(struct gov_connection *);

/* Connects if necessary and queues a request.  Returns its ID, or -errno; -ENOBUFS if too much
 * is queued.  Only the connect can block, and only while govfsd's backlog is full. */
json_int_t gov_connection_send(struct gov_connection *, json_t *request);
short gov_connection_events(const struct gov_connection *); /* for poll(2) */
/*
 * Sends and receives without blocking.  1: the caller owns the line in *ret.  0: no line yet.
 * The content of a "raw" get becomes the line's "content", a string that need not be UTF-8.
 * After an error, call gov_connection_close().  -ERESTART: no unanswered request had any effect,
 * so all can be sent again.  With any other error, the outcome of unanswered writes is unknown.
 */
int gov_connection_receive(struct gov_connection *, json_t **ret);
/* The same, but returns 0 only after that much time without any traffic. */
int gov_connection_wait(struct gov_connection *, int timeout_ms, json_t **ret);

/* One request and its reply, which may be a refusal, on a connection with nothing else in
 * progress.  Repeats the request after a restart of govfsd if that is safe.  0, or an error for
 * gov_fail_daemon(). */
int gov_connection_call(struct gov_connection *, json_t *request, json_t **ret_reply);

#endif

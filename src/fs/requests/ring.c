/*
 * ring.c: the one file that knows liburing.
 */
#include "config.h"

#include "requests/ring.h"

#include <assert.h>
#include <errno.h>
#include <liburing.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/log.h"

/* Fewer gain nothing; so a host with few writers never has a ring. */
#define RING_MIN 3

struct ring {
	int fd;
	enum { RING_UNTRIED, RING_OPEN, RING_REFUSED } state;
	struct io_uring uring; /* while it is open */
	unsigned n;	       /* of answers */
	struct answer {
		unsigned len;
		char bytes[LIMIT_REPLY_BYTES];
	} answers[LIMIT_TURN_REPLIES];
};

static bool write_together(struct ring *);
static int submit_answers(struct ring *);

struct ring *
ring_new(int fd)
{
	struct ring *r = calloc(1, sizeof *r);

	assert(r != NULL);
	r->fd = fd;
	/* A seccomp filter may kill the process for io_uring_setup(2), as systemd's filters do. */
	if (prctl(PR_GET_SECCOMP) > 0)
		r->state = RING_REFUSED;
	return r;
}

void
ring_free(struct ring *r)
{
	if (r != NULL && r->state == RING_OPEN)
		io_uring_queue_exit(&r->uring);
	free(r);
}

size_t
ring_add(struct ring *r, const struct iovec *iov, int n)
{
	struct answer *a;

	if (r->n == LIMIT_TURN_REPLIES)
		ring_write(r);
	a = &r->answers[r->n++];
	a->len = 0;
	for (int i = 0; i < n; i++) {
		assert(iov[i].iov_len <= sizeof a->bytes - a->len);
		memcpy(a->bytes + a->len, iov[i].iov_base, iov[i].iov_len);
		a->len += (unsigned)iov[i].iov_len;
	}
	return a->len;
}

void
ring_write(struct ring *r)
{
	if (r->n < RING_MIN || r->state == RING_REFUSED || !write_together(r))
		for (unsigned i = 0; i < r->n; i++)
			(void)!write(r->fd, r->answers[i].bytes, r->answers[i].len);
	r->n = 0;
}

/* False: some may be missing. */
static bool
write_together(struct ring *r)
{
	int err = r->state == RING_OPEN ? 0 : io_uring_queue_init(LIMIT_TURN_REPLIES, &r->uring, 0);

	if (err == 0) {
		r->state = RING_OPEN;
		err = submit_answers(r);
	}
	if (err == 0)
		return true;
	if (r->state == RING_OPEN)
		io_uring_queue_exit(&r->uring);
	r->state = RING_REFUSED;
	log_debug("mount: io_uring: %s; falling back to one write per FUSE reply", strerror(-err));
	return false;
}

static int
submit_answers(struct ring *r)
{
	struct io_uring_cqe *done;
	int n, waited, err;

	for (unsigned i = 0; i < r->n; i++)
		io_uring_prep_write(io_uring_get_sqe(&r->uring), r->fd, r->answers[i].bytes,
		    r->answers[i].len, 0);
	n = io_uring_submit(&r->uring);
	err = n < 0 ? n : (unsigned)n < r->n ? -EAGAIN : 0;
	while (n-- > 0) {
		do
			waited = io_uring_wait_cqe(&r->uring, &done);
		while (waited == -EINTR);
		if (waited != 0)
			return waited;
		if (done->res < 0 && done->res != -ENOENT)
			err = done->res;
		io_uring_cqe_seen(&r->uring, done);
	}
	return err;
}

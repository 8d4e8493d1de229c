/*
 * errand.c: questions that may be kept waiting by the process they are about.
 *
 * So other processes ask them, and the loop goes on.  Not threads: where one sleeps in
 * the kernel until we answer a request, we could neither end nor run the next govfsd,
 * for the kernel waits for all threads then.  A runner that is kept for too long is left
 * to itself, and another takes its place; there are a few.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utlist.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "caller/caller_internal.h"

/* How often it is looked whether one is late, while there are any. */
#define LATE_MS 50

struct runner {
	struct errands *all;
	uv_poll_t poll;
	int fd;
	struct errand *at; /* NULL: it has none, or is late */
	bool late;
	uint32_t uid; /* then: of that errand */
	struct runner *next;
};

struct errands {
	uv_loop_t *loop;
	uv_timer_t clock;
	struct errand *todo;
	struct runner *runners;
	unsigned n_runners;
	uint64_t failed_ns; /* one couldn't be started, or has ended; 0 */
};

static void hand_out(struct errands *);
static void on_clock(uv_timer_t *);
static void on_runner_answer(uv_poll_t *, int status, int events);

struct errands *
errands_new(uv_loop_t *loop)
{
	struct errands *k = calloc(1, sizeof *k);

	assert(k != NULL);
	k->loop = loop;
	uv_timer_init(loop, &k->clock);
	k->clock.data = k;
	/* Whoever waits for an answer has his request with the kernel: that is
	 * no reason to run on. */
	uv_unref((uv_handle_t *)&k->clock);
	hand_out(k);
	return k;
}

void
errand_begin(struct callers *all, struct errand *e)
{
	struct errands *k = all->errands;

	assert(e->size <= LIMIT_ERRAND_BYTES);
	e->began_ns = clock_now_ns();
	LL_APPEND(k->todo, e);
	if (!uv_is_active((uv_handle_t *)&k->clock))
		uv_timer_start(&k->clock, on_clock, LATE_MS, LATE_MS);
	hand_out(k);
}

bool
errand_welcome(struct callers *all, uint32_t uid)
{
	const struct runner *r;
	unsigned n_late = 0, n_theirs = 0;

	LL_FOREACH (all->errands->runners, r) {
		n_late += r->late;
		n_theirs += r->late && r->uid == uid;
	}
	return all->errands->runners != NULL && n_late < LIMIT_ERRANDS / 2 &&
	    n_theirs < LIMIT_USER_ERRANDS;
}

/* The end of the daemon: the loop runs no more.  They end when nobody listens. */
void
errands_stop(struct errands *k)
{
	const struct runner *r;

	LL_FOREACH (k->runners, r)
		(void)close(r->fd);
}

/* ---- runners ---- */

static void
on_process_closed(uv_handle_t *process)
{
	free(process);
}

/* It has left a child, which is no child of ours. */
static void
on_forked(uv_process_t *process, int64_t status, int sig)
{
	uv_close((uv_handle_t *)process, on_process_closed);
}

static int
spawn_runner(struct errands *k, int theirs)
{
	char name[] = "govfs-errands", flag[] = ERRANDS_OPTION;
	char *args[] = {name, flag, NULL};
	uv_stdio_container_t stdio[ERRANDS_FD + 1];
	uv_process_options_t opt = {.exit_cb = on_forked,
	    .file = "/proc/self/exe", .args = args,
	    .stdio_count = ERRANDS_FD + 1, .stdio = stdio};
	uv_process_t *process = calloc(1, sizeof *process);
	int err;

	assert(process != NULL);
	/* A program that doesn't look for the option would start itself, without end. */
	assert(strcmp(program_invocation_short_name, name) != 0);
	for (int i = 0; i <= ERRANDS_FD; i++)
		stdio[i] = (uv_stdio_container_t){.flags = UV_INHERIT_FD,
		    .data.fd = i == ERRANDS_FD ? theirs : i};
	err = uv_spawn(k->loop, process, &opt);
	if (err != 0)
		uv_close((uv_handle_t *)process, on_process_closed);
	else
		uv_unref((uv_handle_t *)process);
	return err;
}

/* NULL: not now. */
static struct runner *
runner_new(struct errands *k)
{
	struct runner *r;
	int fds[2], err;

	if (k->n_runners == LIMIT_ERRANDS || (k->failed_ns != 0 &&
	    clock_now_ns() - k->failed_ns < NS_PER_S) ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) != 0)
		return NULL;
	err = spawn_runner(k, fds[1]);
	(void)close(fds[1]);
	if (err != 0) {
		log_error("caller: cannot start the helper process that reads /proc: %s",
		    strerror(-err));
		(void)close(fds[0]);
		k->failed_ns = clock_now_ns();
		return NULL;
	}
	r = calloc(1, sizeof *r);
	assert(r != NULL);
	r->all = k;
	r->fd = fds[0];
	uv_poll_init(k->loop, &r->poll, r->fd);
	r->poll.data = r;
	uv_poll_start(&r->poll, UV_READABLE, on_runner_answer);
	uv_unref((uv_handle_t *)&r->poll);
	LL_PREPEND(k->runners, r);
	k->n_runners++;
	return r;
}

static void
on_runner_closed(uv_handle_t *poll)
{
	struct runner *r = poll->data;

	(void)close(r->fd);
	free(r);
}

static void
runner_end(struct runner *r)
{
	struct errands *k = r->all;

	LL_DELETE(k->runners, r);
	k->n_runners--;
	k->failed_ns = clock_now_ns();
	uv_close((uv_handle_t *)&r->poll, on_runner_closed);
}

/* One who has nothing to do; if all who could are stuck, another. */
static struct runner *
find_runner(struct errands *k)
{
	struct runner *r;
	bool all_late = true;

	LL_FOREACH (k->runners, r) {
		if (r->at == NULL && !r->late)
			return r;
		all_late &= r->late;
	}
	return all_late ? runner_new(k) : NULL;
}

static void
hand_out(struct errands *k)
{
	struct runner *r;
	struct errand *e;

	while ((r = find_runner(k)) != NULL && (e = k->todo) != NULL) {
		if (send(r->fd, e->question, e->size, MSG_NOSIGNAL | MSG_DONTWAIT) !=
		    (ssize_t)e->size) {
			runner_end(r);
			continue;
		}
		LL_DELETE(k->todo, e);
		r->at = e;
	}
}

/* ---- answers ---- */

/* -1: there is none. */
static ssize_t
recv_answer(struct runner *r, struct errand_answer *a)
{
	union {
		struct cmsghdr head;
		char room[CMSG_SPACE(sizeof a->fds)];
	} control;
	struct iovec iov = {a->bytes, sizeof a->bytes};
	struct msghdr msg = {.msg_iov = &iov, .msg_iovlen = 1,
	    .msg_control = &control, .msg_controllen = sizeof control};
	const struct cmsghdr *c;
	ssize_t n = recvmsg(r->fd, &msg, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);

	a->n_fds = 0;
	if (n < 0)
		return n;
	a->size = (size_t)n;
	c = CMSG_FIRSTHDR(&msg);
	if (c != NULL && c->cmsg_type == SCM_RIGHTS) {
		a->n_fds = (unsigned)((c->cmsg_len - CMSG_LEN(0)) / sizeof(int));
		memcpy(a->fds, CMSG_DATA(c), a->n_fds * sizeof(int));
	}
	return n;
}

static void
on_runner_answer(uv_poll_t *poll, int status, int events)
{
	struct runner *r = poll->data;
	struct errands *k = r->all;
	struct errand *e = r->at;
	struct errand_answer a;
	ssize_t n = recv_answer(r, &a);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	r->at = NULL;
	r->late = false;
	if (n <= 0)
		runner_end(r);
	if (e != NULL)
		e->back(e, n <= 0 ? NULL : &a);
	for (unsigned i = 0; i < a.n_fds; i++)
		if (a.fds[i] >= 0)
			(void)close(a.fds[i]);
	hand_out(k);
}

static bool
is_late(const struct errand *e)
{
	return e != NULL && clock_now_ns() - e->began_ns > e->patience_ms * NS_PER_MS;
}

/* Takes one that is late from its runner, or from those that none has. */
static struct errand *
take_late(struct errands *k)
{
	struct runner *r;
	struct errand *e;

	LL_FOREACH (k->runners, r) {
		if (!is_late(r->at))
			continue;
		e = r->at;
		r->at = NULL;
		r->late = true;
		r->uid = e->uid;
		return e;
	}
	LL_FOREACH (k->todo, e) {
		if (!is_late(e))
			continue;
		LL_DELETE(k->todo, e);
		return e;
	}
	return NULL;
}

static void
on_clock(uv_timer_t *timer)
{
	struct errands *k = timer->data;
	const struct runner *r;
	struct errand *e;
	bool busy;

	while ((e = take_late(k)) != NULL)
		e->back(e, NULL);
	hand_out(k);
	busy = k->todo != NULL || k->runners == NULL;
	LL_FOREACH (k->runners, r)
		busy |= r->at != NULL;
	if (!busy)
		uv_timer_stop(timer);
}

/*
 * worker.h: a thread that does one thing after another for a loop.
 *
 * libuv's pool has four threads and one queue for all that is given to it.  What must not
 * wait behind the rest of that, or must not hold it up, has a worker of its own.
 */
#ifndef BASE_WORKER_H
#define BASE_WORKER_H

#include <uv.h>

struct worker {
	uv_async_t back; /* data: the owner's */
	/* The rest is worker.c's. */
	uv_sem_t begun;
	uv_thread_t thread;
	int nice;
	void (*work)(struct worker *); /* under way; NULL: nothing is */
	void (*done)(struct worker *);
};

/* 0 or -errno.  nice: as nice(1) has it, beside the process' other threads. */
int worker_open(struct worker *, uv_loop_t *, int nice);
/* work() on the thread, then done() on the loop, which may begin the next one.  Only when
 * nothing is under way. */
void worker_begin(struct worker *, void (*work)(struct worker *),
    void (*done)(struct worker *));
/* Nothing is under way.  closed() has the handle `back`. */
void worker_close(struct worker *, uv_close_cb closed);

#endif

/*
 * worker.c: a thread that does one thing after another for a loop.
 */
#include "config.h"

#include "base/worker.h"

#include <assert.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/container.h"

/* libuv is not instrumented, so ThreadSanitizer cannot see that uv_async_send() orders memory. */
#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#else
#define __tsan_release(object) ((void)0)
#define __tsan_acquire(object) ((void)0)
#endif

static void end_thread(struct worker *);
static void run_worker(void *);
static void worker_back(uv_async_t *);

int
worker_open(struct worker *w, uv_loop_t *loop, int nice)
{
	int err = uv_sem_init(&w->begun, 0);

	if (err != 0)
		return err;
	w->nice = nice;
	w->work = w->done = NULL;
	err = uv_thread_create(&w->thread, run_worker, w);
	if (err != 0) {
		uv_sem_destroy(&w->begun);
		return err;
	}
	err = uv_async_init(loop, &w->back, worker_back);
	if (err == 0)
		uv_unref((uv_handle_t *)&w->back);
	else
		end_thread(w);
	return err;
}

void
worker_begin(struct worker *w, void (*work)(struct worker *), void (*done)(struct worker *))
{
	assert(w->work == NULL && work != NULL);
	w->work = work;
	w->done = done;
	uv_ref((uv_handle_t *)&w->back);
	uv_sem_post(&w->begun);
}

void
worker_close(struct worker *w, uv_close_cb closed)
{
	end_thread(w);
	uv_close((uv_handle_t *)&w->back, closed);
}

/* Woken without work it ends. */
static void
end_thread(struct worker *w)
{
	assert(w->work == NULL);
	uv_sem_post(&w->begun);
	uv_thread_join(&w->thread);
	uv_sem_destroy(&w->begun);
}

static void
run_worker(void *arg)
{
	struct worker *w = arg;

	if (w->nice != 0)
		(void)setpriority(PRIO_PROCESS, (id_t)gettid(), w->nice);
	for (;;) {
		uv_sem_wait(&w->begun);
		if (w->work == NULL)
			return;
		w->work(w);
		__tsan_release(w);
		uv_async_send(&w->back);
	}
}

static void
worker_back(uv_async_t *back)
{
	struct worker *w = container_of(back, struct worker, back);

	__tsan_acquire(w);
	assert(w->work != NULL);
	w->work = NULL;
	uv_unref((uv_handle_t *)back);
	w->done(w);
}

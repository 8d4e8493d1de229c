/*
 * busy.c: a name, and since when.
 */
#include "config.h"

#include "base/busy.h"

#include <stdatomic.h>
#include <stddef.h>
#include <time.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/metric.h"

static const char *_Atomic doing;
static bool begun; /* else nobody would say when the loop sleeps */
static bool runs;  /* a start, which may read a long log, holds up nobody */
static uint64_t since_ns;
static uint64_t worked_ns; /* by this thread, when the loop last slept, or a turn before */
static uint64_t asked_ns;  /* for that, which takes a system call */
static uint64_t said_ns;

static void on_rest(uv_prepare_t *);
static void tell_held(const char *what, uint64_t now, uint64_t ns);

void
busy(const char *what)
{
	const char *last = atomic_load_explicit(&doing, memory_order_relaxed);
	uint64_t now;

	if (!begun)
		return;
	now = clock_now_ns();
	if (runs && last != NULL && now - since_ns > LIMIT_TURN_MS * NS_PER_MS)
		tell_held(last, now, now - since_ns);
	since_ns = now;
	atomic_store_explicit(&doing, what, memory_order_relaxed);
}

uint64_t
busy_worked_ns(void)
{
	struct timespec ts = {0};

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ts);
	return (uint64_t)ts.tv_sec * NS_PER_S + (uint64_t)ts.tv_nsec;
}

/* What was begun first is called last. */
void
busy_begin(uv_loop_t *loop)
{
	static uv_prepare_t rests;

	begun = true;
	uv_prepare_init(loop, &rests);
	uv_prepare_start(&rests, on_rest);
	uv_unref((uv_handle_t *)&rests);
}

static void
on_rest(uv_prepare_t *rests)
{
	busy(NULL);
	runs = true;
	if (since_ns - asked_ns < LIMIT_TURN_MS * NS_PER_MS)
		return;
	asked_ns = since_ns;
	worked_ns = busy_worked_ns();
}

const char *
busy_with(void)
{
	const char *what = atomic_load_explicit(&doing, memory_order_relaxed);

	return what != NULL ? what : "unknown activity";
}

/* Who has worked little has waited: for a disk, a lock, or a processor. */
static void
tell_held(const char *what, uint64_t now, uint64_t ns)
{
	metric_time(METRIC_loop_held_time, ns);
	if (ns < LIMIT_HELD_MS * NS_PER_MS || now - said_ns < NS_PER_S)
		return;
	said_ns = now;
	log_warn("loop: %s blocked the event loop for %u ms, and worked for %u ms of CPU time at "
	    "most",
	    what, (unsigned)(ns / NS_PER_MS),
	    (unsigned)((busy_worked_ns() - worked_ns) / NS_PER_MS));
}

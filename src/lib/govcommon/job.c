/*
 * job.c: a command that takes a while tells its daemon how far it is, for gov top, and
 * shows the same on a terminal.
 *
 * A thread does, so that it is seen while the command waits, too; and the command never
 * waits for that.
 */
#include "config.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/thread.h"
#include "govcommon/govcommon.h"
#include "govcommon/remote.h"

/* What is done within the first needs no telling. */
enum { FIRST_MS = 700, AGAIN_MS = 400 };

static struct {
	struct gov_place place;
	const char *what;
	const char *_Atomic step;
	_Atomic uint64_t done, total;
	uint64_t began_ns;
} job = {.step = ""};

/* The progress line on standard error. */
static struct {
	pthread_mutex_t lock; /* held while the line is drawn or cleared */
	bool drawn;
	_Atomic bool enabled, hidden;
} line = {.lock = PTHREAD_MUTEX_INITIALIZER};

#define CLEAR_LINE "\r\033[K"

static void
draw_progress(void)
{
	uint64_t done = job.done, total = job.total;
	const char *step = job.step;
	char count[32] = "";

	/* This also fails for a background job, and if standard error is not our terminal. */
	if (tcgetpgrp(STDERR_FILENO) != getpgrp())
		return;
	if (total != 0)
		snprintf(count, sizeof(count), ": %" PRIu64 " %%",
		    done >= total ? 99 : 100 * done / total);
	else if (done != 0)
		snprintf(count, sizeof(count), ": %" PRIu64, done);
	pthread_mutex_lock(&line.lock);
	if (line.enabled && !line.hidden) {
		dprintf(STDERR_FILENO, CLEAR_LINE "%s%s%s%s (%u s)", job.what,
		    *step != '\0' ? ": " : "", step, count,
		    (unsigned)((clock_now_ns() - job.began_ns) / NS_PER_S));
		line.drawn = true;
	}
	pthread_mutex_unlock(&line.lock);
}

static void *
tell_job(void *arg)
{
	for ((void)poll(NULL, 0, FIRST_MS);; (void)poll(NULL, 0, AGAIN_MS)) {
		draw_progress();
		if (job.place.control == NULL)
			continue;
		json_decref(gov_try(&job.place, json_pack("{s:s, s:i, s:s, s:s, s:I, s:I, s:I}",
		    "request", "progress", "pid", (int)getpid(), "what", job.what, "step", job.step,
		    "done", (json_int_t)job.done, "total", (json_int_t)job.total, "took_ms",
		    (json_int_t)((clock_now_ns() - job.began_ns) / NS_PER_MS))));
	}
	return NULL;
}

/* Signals are the command's. */
void
gov_job_begin(const struct gov_place *place, const char *what)
{
	const char *term = getenv("TERM");

	if (job.what != NULL)
		return;
	job.place.control = place != NULL && !gov_is_remote() ? strdup(place->control) : NULL;
	line.enabled = (term == NULL || strcmp(term, "dumb") != 0) &&
	    atexit(gov_job_hide_forever) == 0;
	job.what = what;
	job.began_ns = clock_now_ns();
	json_object_seed(0);
	(void)thread_start(tell_job, NULL, NULL);
}

void
gov_job_step(const char *step)
{
	gov_job_count(0, 0);
	job.step = step;
}

void
gov_job_count(uint64_t done, uint64_t total)
{
	job.done = done;
	job.total = total;
	line.hidden = false;
}

void
gov_job_hide(void)
{
	pthread_mutex_lock(&line.lock);
	if (line.drawn)
		dprintf(STDERR_FILENO, CLEAR_LINE);
	line.drawn = false;
	line.hidden = true;
	pthread_mutex_unlock(&line.lock);
}

void
gov_job_hide_forever(void)
{
	line.enabled = false;
	gov_job_hide();
}

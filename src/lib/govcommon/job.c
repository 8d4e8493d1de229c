/*
 * job.c: a command that takes a while tells its daemon how far it is, for gov top.
 *
 * A thread does, so that it is seen while the command waits, too; and the command never
 * waits for that.
 */
#include "config.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "govcommon/govcommon.h"

/* What is done within the first needs no telling. */
enum { FIRST_MS = 700, AGAIN_MS = 400 };

static struct {
	struct gov_place place;
	const char *what;
	const char *_Atomic step;
	_Atomic uint64_t done, total;
	uint64_t began_ns;
} job = {.step = ""};

static void *
tell_job(void *arg)
{
	for ((void)poll(NULL, 0, FIRST_MS);; (void)poll(NULL, 0, AGAIN_MS))
		json_decref(gov_try(&job.place, json_pack("{s:s, s:i, s:s, s:s, s:I, s:I, s:I}",
		    "request", "progress", "pid", (int)getpid(), "what", job.what, "step", job.step,
		    "done", (json_int_t)job.done, "total", (json_int_t)job.total, "took_ms",
		    (json_int_t)((clock_now_ns() - job.began_ns) / NS_PER_MS))));
	return NULL;
}

/* Signals are the command's. */
void
gov_job_begin(const struct gov_place *place, const char *what)
{
	sigset_t all, before;
	pthread_t thread;

	if (job.what != NULL || (job.place.control = strdup(place->control)) == NULL)
		return;
	job.what = what;
	job.began_ns = clock_now_ns();
	json_object_seed(0);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&thread, NULL, tell_job, NULL) == 0)
		pthread_detach(thread);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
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
}

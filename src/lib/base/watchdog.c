/*
 * watchdog.c: a thread, two numbers, and the end.
 */
#include "config.h"

#include "base/watchdog.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/busy.h"
#include "base/fullio.h"
#include "base/log.h"

/* For what the end does on its way: none of it may keep the process alive. */
#define LAST_WORDS_S 3

static struct watchdog_conf conf;
static pthread_t watched;
static _Atomic unsigned signs;
static _Atomic bool armed;

static void *watch_loop(void *);
static void watchdog_bite(void);
static void read_line(const char *path, const char *key, char *ret, size_t len);

int
watchdog_start(const struct watchdog_conf *c)
{
	sigset_t all, before;
	pthread_t thread;
	int err;

	conf = *c;
	watched = pthread_self();
	/* Signals are the loop's. */
	(void)sigfillset(&all);
	(void)sigdelset(&all, SIGALRM);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	err = pthread_create(&thread, NULL, watch_loop, NULL);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (err == 0)
		(void)pthread_detach(thread);
	return -err;
}

void
watchdog_alive(void)
{
	if (atomic_load_explicit(&armed, memory_order_relaxed) &&
	    !pthread_equal(pthread_self(), watched))
		return;
	atomic_fetch_add_explicit(&signs, 1, memory_order_relaxed);
}

void
watchdog_arm(bool on)
{
	watchdog_alive();
	atomic_store(&armed, on);
}

static void *
watch_loop(void *arg)
{
	unsigned seen = atomic_load(&signs), now, missed = 0;

	for (;;) {
		(void)sleep(1);
		now = atomic_load(&signs);
		if (now != seen) {
			seen = now;
			missed = 0;
			conf.alive();
		} else if (++missed >= conf.limit_s && atomic_load(&armed)) {
			watchdog_bite();
			missed = 0;
		}
	}
	return arg;
}

static void
watchdog_bite(void)
{
	char tracer[16], place[64], path[64];

	/* Somebody looks at a single thread of it, perhaps for this very reason. */
	read_line("/proc/self/status", "TracerPid:", tracer, sizeof(tracer));
	if (atoi(tracer) != 0)
		return;
	(void)alarm(LAST_WORDS_S);
	(void)snprintf(path, sizeof(path), "/proc/self/task/%d/wchan",
	    (int)getpid());
	read_line(path, "", place, sizeof(place));
	log_error("watchdog: the event loop has been stuck for %u s (%s; kernel: %s); exiting, so "
	    "that the mount fails rather than hangs",
	    conf.limit_s, busy_with(), place);
	conf.end();
	(void)kill(getpid(), SIGKILL);
}

/* What stands behind key.  No memory: the loop may have stopped with its lock. */
static void
read_line(const char *path, const char *key, char *ret, size_t len)
{
	char text[4096], *at;
	ssize_t n = full_load(AT_FDCWD, path, text, sizeof(text) - 1);

	text[n > 0 ? n : 0] = '\0';
	at = strstr(text, key);
	at = at == NULL ? text : at + strlen(key);
	at += strspn(at, " \t");
	at[strcspn(at, "\n")] = '\0';
	(void)snprintf(ret, len, "%s", at);
}

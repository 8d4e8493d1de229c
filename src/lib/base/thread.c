/*
 * thread.c: see thread.h.
 */
#include "config.h"

#include "base/thread.h"

#include <signal.h>

int
thread_start(void *(*run)(void *), void *arg, pthread_t *ret)
{
	sigset_t all, before;
	pthread_t thread;
	int err;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	err = -pthread_create(ret != NULL ? ret : &thread, NULL, run, arg);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (err == 0 && ret == NULL)
		pthread_detach(thread);
	return err;
}

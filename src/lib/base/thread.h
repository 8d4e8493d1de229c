/*
 * thread.h: a thread that leaves all signals to the program's own threads.
 */
#ifndef BASE_THREAD_H
#define BASE_THREAD_H

#include <pthread.h>

/* 0 or -errno.  If `ret' is NULL, the thread is detached. */
int thread_start(void *(*run)(void *), void *arg, pthread_t *ret);

#endif

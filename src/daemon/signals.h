/*
 * signals.h: what this process is told by kill(2).
 *
 * All threads block these signals, so that they wait in the kernel until the loop reads
 * them: none is lost between one govfsd and the next, which finds what this one has left.
 */
#ifndef SIGNALS_H
#define SIGNALS_H

#include <stdbool.h>
#include <uv.h>

enum {
	TOLD_END = 1,	  /* SIGTERM, SIGINT */
	TOLD_REPLACE = 2, /* SIGHUP, SIGURG: another is to take over */
	TOLD_LEAVE = 4,	  /* SIGWINCH: one that the service manager starts */
};

/* Starts libuv's threads, deaf to them: what comes before signals_hold() may need those, and
 * one that hears a signal would end the daemon without a word. */
void signals_spare_pool(uv_loop_t *);
/* Before there is any other thread. */
void signals_hold(void);
/* told() gets all that has come. */
void signals_open(uv_loop_t *, void (*told)(void *arg, unsigned), void *arg);
void signals_listen(bool); /* false: what comes is for the next one */
/* Is that what waits to be read?  Any thread. */
bool signals_say_end(void);
void signals_close(void);

#endif

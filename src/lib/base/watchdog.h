/*
 * watchdog.h: ends a process whose loop stands still.
 *
 * Whoever looks at the mount of a daemon that hangs hangs as well, for good; when
 * it is dead they get an error, and its next start mounts again.
 *
 * A thread counts the seconds in which nobody called watchdog_alive().  It counts
 * those that it has seen itself, not the clock's: a process that was stopped as a
 * whole (SIGSTOP, a debugger), or a machine that slept, has missed none.
 */
#ifndef BASE_WATCHDOG_H
#define BASE_WATCHDOG_H

#include <stdbool.h>

struct watchdog_conf {
	unsigned limit_s;    /* without a sign of life, once armed */
	void (*alive)(void); /* each second that had one, on the thread */
	void (*end)(void);   /* before the process is killed, on the thread */
};

int watchdog_start(const struct watchdog_conf *); /* once; 0 or -errno */
/* From the loop once a second, and from work that keeps it, or the start, long. */
void watchdog_alive(void);
/* It bites only while there is a loop to give signs of life. */
void watchdog_arm(bool);

#endif

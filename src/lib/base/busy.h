/*
 * busy.h: what holds the loop, by name.
 *
 * While one callback runs all others wait, and with them the host's programs.  So what
 * the loop calls says first what it is.  What lasts longer than LIMIT_TURN_MS is counted
 * (loop_held_time); longer than LIMIT_HELD_MS it is logged as well.
 *
 * On the loop's thread alone, but for busy_with().
 */
#ifndef BASE_BUSY_H
#define BASE_BUSY_H

#include <uv.h>

/* Once, before anything else is done before this loop sleeps. */
void busy_begin(uv_loop_t *);
/* From here on, until the next one, or until the loop sleeps; static text. */
void busy(const char *what);
/* For the watchdog, on any thread; "nothing that has a name". */
const char *busy_with(void);
/* How long this thread has had a processor. */
uint64_t busy_worked_ns(void);

#endif

/*
 * slow.h: the last calls of programs that took longer than LIMIT_SLOW_MS.
 *
 * On the loop's thread.
 */
#ifndef BASE_SLOW_H
#define BASE_SLOW_H

#include "base/limits.h"
#include "base/slice.h"

struct slow_call {
	uint64_t ended_ns, took_ns; /* clock_now_ns() */
	const char *call;	    /* static */
	char program[LIMIT_COMM];
	uint64_t dir, node;	    /* where: a name in that directory, or else that node */
	char name[LIMIT_NAME + 1];
};

struct slow_call *slow_add(void); /* zeroed, to be filled; the oldest goes */
const struct slow_call *slow_get(unsigned i); /* 0 is the newest; NULL: no more */

#endif

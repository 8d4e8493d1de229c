/*
 * traceparent.h: which trace something is a part of, as W3C Trace Context writes it.
 *
 *	00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
 *	   the trace                        the parent span  flags
 */
#ifndef BASE_TRACEPARENT_H
#define BASE_TRACEPARENT_H

#include "base/slice.h"

enum { /* its length, and where its parts are */
	TRACEPARENT_LEN = 55,
	TRACEPARENT_TRACE = 3,
	TRACEPARENT_TRACE_LEN = 32,
	TRACEPARENT_SPAN = 36,
	TRACEPARENT_SPAN_LEN = 16,
};

/* Exactly as above: version 00. */
bool traceparent_valid(struct slice);
/* Of what a program says, which may have blanks around it or be of a later version; empty:
 * it is none, and is to be ignored.  There is no NUL behind it. */
struct slice traceparent_take(struct slice, char ret[TRACEPARENT_LEN]);
/* Of a valid one: does who began the trace record it? */
bool traceparent_sampled(struct slice);

#endif

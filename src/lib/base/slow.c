/*
 * slow.c: a ring.
 */
#include "config.h"

#include "base/slow.h"

static struct slow_call calls[LIMIT_SLOW_CALLS];
static uint64_t n_calls;

struct slow_call *
slow_add(void)
{
	struct slow_call *c = &calls[n_calls++ % LIMIT_SLOW_CALLS];

	*c = (struct slow_call){0};
	return c;
}

const struct slow_call *
slow_get(unsigned i)
{
	return i < n_calls && i < LIMIT_SLOW_CALLS ?
	    &calls[(n_calls - 1 - i) % LIMIT_SLOW_CALLS] : NULL;
}

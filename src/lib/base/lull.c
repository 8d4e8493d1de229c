/*
 * lull.c: a time that is polled.  For a lock the loop might wait behind a thread at nice 19.
 */
#include "config.h"

#include "base/lull.h"

#include <stdatomic.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"

#define LOOK_US 2000
#define NOT_YET UINT64_MAX

static atomic_uint_fast64_t begins_ns;

void
lull_set(bool is)
{
	if (!is)
		atomic_store(&begins_ns, NOT_YET);
	else if (atomic_load(&begins_ns) == NOT_YET)
		atomic_store(&begins_ns, clock_now_ns() + LIMIT_LULL_AFTER_MS * NS_PER_MS);
}

bool
lull_await(void)
{
	uint64_t now_ns = clock_now_ns(), until_ns = now_ns + LIMIT_LULL_MS * NS_PER_MS;

	for (; now_ns < atomic_load(&begins_ns); now_ns = clock_now_ns()) {
		if (now_ns >= until_ns)
			return false;
		(void)usleep(LOOK_US);
	}
	return true;
}

/*
 * grid.c: timers on the grid come together, and never later than their period.
 */
#include "config.h"

#include "base/grid.h"
#include "tests/tap.h"

static void
on_timer(uv_timer_t *timer)
{
}

static uint64_t
due_in_ms(uv_timer_t *timer, uint64_t period_ms)
{
	grid_start(timer, on_timer, period_ms);
	return uv_timer_get_due_in(timer);
}

int
main(void)
{
	uv_loop_t *loop = uv_default_loop();
	bool in_time = true, together = true;
	uv_timer_t timer;
	uint64_t point_ms;

	uv_timer_init(loop, &timer);
	point_ms = uv_now(loop) + due_in_ms(&timer, GRID_MS);
	for (unsigned i = 0; i < 1000; i++, loop->time++) {
		for (uint64_t period_ms = 5; period_ms <= 1000; period_ms += 5) {
			const uint64_t ms = due_in_ms(&timer, period_ms);

			in_time &= ms > 0 && ms <= period_ms && ms + GRID_MS > period_ms;
			if (period_ms % GRID_MS == 0)
				together &= (uv_now(loop) + ms - point_ms) % GRID_MS == 0;
		}
	}
	ok(in_time, "a tick is never late, and less than one step early");
	ok(together, "timers that start at different times wake the process together");
	ok(GRID_MS <= 250, "an idle host notices a failure at most 250 ms later than a busy one");
	return done_testing();
}

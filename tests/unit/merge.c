/*
 * merge.c: when the event of a new content waits for a newer one (W3).
 */
#include "config.h"

#include "replay/replay_internal.h"
#include "tests/fake/clock.h"
#include "tests/tap.h"

/* Of so many that wait, the oldest for so long: how long does it wait on? */
static int
waits_ms(struct replay *r, unsigned n, unsigned age_ms)
{
	const struct op op = {.shown = true,
	    .queued_ns = now_ns - age_ms * NS_PER_MS};
	uint64_t until;

	r->n_queued = n;
	until = merge_until(r, &op);
	return until <= now_ns ? 0 : (int)((until - now_ns) / NS_PER_MS);
}

int
main(void)
{
	enum { MANY = 10 * LIMIT_REPLAY_FEW, LATE = LIMIT_REPLAY_LATE_MS + 1,
		ALL = LIMIT_REPLAY_SILENT_MS };
	struct replay r = {0};
	struct op rename = {0};

	is_int(waits_ms(&r, 1, 0), 0, "an event comes at once");
	is_int(waits_ms(&r, MANY, 1), 0, "so do many, where the helper is quick");
	is_int(waits_ms(&r, 1, LATE), 0, "and a late one, if it is alone");
	is_int(waits_ms(&r, MANY, LATE), ALL - LATE,
	    "of many that are late each waits for newer ones");
	is_int(waits_ms(&r, MANY, 0), ALL, "so do those behind it");
	is_int(waits_ms(&r, MANY, ALL), 0, "but not for ever");
	r.queue = &rename;
	is_int(waits_ms(&r, MANY, 0), 0, "nor where a change of names waits for them");
	r.queue = NULL;
	r.behind_rev = 1;
	is_int(waits_ms(&r, MANY, 0), 0, "or names that lag");
	r.behind_rev = 0;
	is_int(waits_ms(&r, 1, 0), 0, "and when few are left they come at once");
	is_int(waits_ms(&r, MANY, 0), 0, "as do all again");
	return done_testing();
}

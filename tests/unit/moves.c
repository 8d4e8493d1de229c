/*
 * moves.c: since when a strict mount's kernel goes by no name that the view has taken away.
 */
#include "config.h"

#include "caller/caller.h"
#include "requests/requests.h"
#include "tests/fake/clock.h"
#include "tests/tap.h"

enum { TICK_MS = 100, RENAMER = 77 };

static struct requests rq = {.strict = true};
static bool starves; /* the renamer */

bool
caller_runnable(pid_t tid)
{
	return tid == RENAMER && starves;
}

const struct fuse_ctx *
fuse_req_ctx(fuse_req_t req)
{
	static const struct fuse_ctx ctx = {.pid = RENAMER};

	return &ctx;
}

static void
tick_for(unsigned ms)
{
	for (; ms >= TICK_MS; ms -= TICK_MS) {
		now_ns += TICK_MS * NS_PER_MS;
		moves_tick(&rq, TICK_MS);
	}
}

/* Between two ticks; returns when. */
static uint64_t
rename_now(void)
{
	now_ns += NS_PER_MS;
	moves_told(&rq, NULL);
	return now_ns;
}

int
main(void)
{
	uint64_t renamed_ns;

	tick_for(3 * LIMIT_WALK_MS - TICK_MS);
	renamed_ns = rename_now();
	tick_for(LIMIT_WALK_MS);
	ok(rq.moves.walked_ns < renamed_ns, "O4: who has just found the old name has time to open");
	tick_for(LIMIT_WALK_MS);
	ok(rq.moves.walked_ns > renamed_ns, "then no walk goes by it any more");

	starves = true;
	renamed_ns = rename_now();
	tick_for(10 * LIMIT_WALK_MS);
	ok(rq.moves.walked_ns < renamed_ns, "O4: it may while who has renamed gets no processor");
	starves = false;
	tick_for(LIMIT_WALK_MS);
	ok(rq.moves.walked_ns < renamed_ns, "O4: and a reader's time begins only after that");
	tick_for(LIMIT_WALK_MS);
	ok(rq.moves.walked_ns > renamed_ns, "which ends, too");

	starves = true;
	renamed_ns = rename_now();
	tick_for(LIMIT_STARVED_MS + 2 * LIMIT_WALK_MS);
	ok(rq.moves.walked_ns > renamed_ns, "one that never sleeps has run in the end");

	starves = false;
	renamed_ns = rename_now();
	now_ns += 60 * NS_PER_S;
	tick_for(2 * TICK_MS);
	ok(rq.moves.walked_ns < renamed_ns, "O4: time in which the daemon stood still is nobody's");
	tid_free_all(&rq);
	return done_testing();
}

/*
 * session_backoff.c: when a host asks for its next session, after sessions that opened too late.
 */
#include "config.h"

#include <assert.h>

#include "base/log.h"
#include "engine/engine_internal.h"
#include "session/session.h"
#include "tests/fake/clock.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/tree.h"

static uv_loop_t loop;
static struct engine engine;
static struct session *session;
static struct engine_req *opening;

static int
submit(struct engine *e, struct engine_req *req)
{
	assert(req->command.kind == COMMAND_session_open && opening == NULL);
	opening = req;
	return 0;
}

static bool
writable(struct engine *e)
{
	return true;
}

static bool
alone(struct engine *e)
{
	return false;
}

static void
start(unsigned n_hosts, bool observes)
{
	static const struct engine_ops ops = {.submit = submit, .writable = writable,
	    .alone = alone};
	const struct tree_member m = {.name = "h", .address = "h:1", .observes = observes};
	struct store_txn *txn;

	engine = (struct engine){.self = 1};
	engine_init(&engine, &ops);
	assert(uv_loop_init(&loop) == 0 && store_open_mem(&engine.store) == 0);
	txn = store_begin(engine.store, STORE_WRITE);
	for (unsigned id = 1; id <= n_hosts; id++)
		tree_member_put(txn, id, &m);
	assert(store_commit(txn) == 0);
	assert(session_open(&(struct session_conf){.loop = &loop, .engine = &engine},
	    &session) == 0);
}

static void
answer_late(int err)
{
	struct engine_req *req = opening;

	opening = NULL;
	now_ns += SESSION_TTL_MS * NS_PER_MS;
	req->done(req, &(const struct outcome){.err = err});
}

static void
finish(void)
{
	session_close(session);
	answer_late(-EROFS);
	(void)uv_run(&loop, UV_RUN_DEFAULT);
	assert(uv_loop_close(&loop) == 0);
	store_close(engine.store);
}

static unsigned
longest_delay_ms(unsigned n_attempts, int err)
{
	unsigned longest = 0, ms;

	while (n_attempts-- > 0) {
		answer_late(err);
		for (ms = 0; opening == NULL; ms++) {
			now_ns += NS_PER_MS;
			engine_publish_turn(&engine);
		}
		longest = ms > longest ? ms : longest;
	}
	return longest;
}

static void
ignore(struct engine_req *req, const struct outcome *outcome)
{
}

int
main(void)
{
	struct engine_req req = {.done = ignore, .owner = &req};
	unsigned ms;

	log_set_level(LOG_LEVEL_ERROR);
	start(1000, true);
	is_int(longest_delay_ms(1, 0), 0, "the first retry is immediate");
	ms = longest_delay_ms(1, -ETIMEDOUT);
	ok(ms > 0 && ms <= 1000, "the second waits for up to 1 ms per host");
	ms = longest_delay_ms(50, 0);
	ok(ms > 4000 && ms <= 8000, "later ones wait for up to 8 ms per host");
	now_ns += 60 * NS_PER_S;
	is_int(longest_delay_ms(1, 0), 0, "old timeouts are forgotten");
	answer_late(0);
	now_ns += NS_PER_S;
	(void)uv_run(&loop, UV_RUN_ONCE);
	ok(opening != NULL, "the delay also ends in an idle cluster");
	answer_late(0);
	ok(opening == NULL && session_submit(session, &req) == 0 && opening != NULL,
	    "a request does not wait for the delay");
	finish();
	start(99, true);
	is_int(longest_delay_ms(5, 0), 0, "a small cluster has no delay");
	finish();
	start(1000, false);
	is_int(longest_delay_ms(5, 0), 0, "nor has a voter");
	finish();
	return done_testing();
}

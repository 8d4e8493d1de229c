/*
 * report_deltas.c: a stream of deltas gives back the exact reports, in a quarter of the bytes.
 */
#include "config.h"

#include <assert.h>

#include "base/limits.h"
#include "reports/deltas.h"
#include "reports/reports.h"
#include "tests/random.h"
#include "tests/tap.h"

static struct deltas sender, receiver;
static struct buf plain, frame, decoded;
static struct random dice;

/* An idle host names another of its users in each report.  A busy one changes all figures. */
static void
add_report(uint64_t host, bool is_busy)
{
	enum { SEQ_AT = 2 + 8 + 4 };
	struct reports *own = reports_new(host * UINT64_C(0x9e3779b97f4a7c15));
	const uint64_t noise = is_busy ? random_u64(&dice) >> 1 : 12345;
	const size_t start = plain.len;

	reports_own(own, &(struct report){.life = (uint32_t)host, .feeder = ~noise, .applied = noise,
	    .rev = noise, .replayed = noise, .p99_us = (uint32_t)noise, .backup_s = (uint32_t)noise,
	    .user = {random_below(&dice, 65536), (uint32_t)random_u64(&dice),
		random_below(&dice, 65536)}}, 1);
	reports_give(own, REPORTS_DOWN, &plain);
	buf_put_u32_at(&plain, start + SEQ_AT, sender.next_frame);
	reports_free(own);
}

static void
send_frame(uint64_t first, unsigned n, bool is_busy)
{
	buf_reset(&plain);
	buf_reset(&frame);
	for (uint64_t host = first; host < first + n; host++)
		add_report(host, is_busy);
	deltas_encode(&sender, buf_slice(&plain), &frame);
	assert(buf_error(&frame) == 0);
}

static bool
is_accepted(void)
{
	buf_reset(&decoded);
	return deltas_decode(&receiver, buf_slice(&frame), &decoded);
}

static bool
arrives(void)
{
	return is_accepted() && slice_eq(buf_slice(&decoded), buf_slice(&plain));
}

static void
test_exactness(void)
{
	unsigned n_wrong = 0;

	send_frame(1, 1000, false);
	ok(arrives() && frame.len <= plain.len, "the first frame is no longer than its reports");
	send_frame(1, 1000, false);
	ok(arrives() && frame.len <= plain.len / 5, "idle hosts then take a fifth: %zu of %zu bytes",
	    frame.len, plain.len);
	for (unsigned i = 0; i < 300; i++) {
		send_frame(1 + random_below(&dice, 2000), random_below(&dice, 100), i % 3 == 0);
		n_wrong += !arrives();
	}
	is_int(n_wrong, 0, "random reports of random hosts arrive exactly");
	for (uint64_t i = 1; i <= 20; i++) {
		send_frame(i * 10000, LIMIT_HOSTS + 1, true);
		n_wrong += !arrives();
	}
	is_int(n_wrong, 0, "also if the largest fleet is replaced 20 times");
}

static void
test_loss(void)
{
	deltas_restart(&sender);
	send_frame(1, 10, true);
	assert(arrives());
	send_frame(1, 10, true);
	send_frame(1, 10, true);
	ok(!is_accepted(), "the frame after a lost one is refused");
	deltas_restart(&sender);
	send_frame(1, 10, true);
	ok(arrives(), "a restart repairs the stream");
	deltas_restart(&sender);
	send_frame(20, 10, true);
	send_frame(20, 10, true);
	ok(!is_accepted(), "a lost restart is noticed, although as many frames follow as came before");
}

static void
test_damage(void)
{
	unsigned n_refused = 0;

	for (unsigned i = 0; i < 5000; i++) {
		deltas_restart(&sender);
		send_frame(1, 3, true);
		frame.ptr[random_below(&dice, (unsigned)frame.len)] = (uint8_t)random_u64(&dice);
		frame.len -= random_below(&dice, 2);
		n_refused += !is_accepted();
	}
	deltas_restart(&sender);
	send_frame(1, 3, true);
	ok(n_refused > 2000 && arrives(), "damaged frames do not affect the next stream");
}

int
main(void)
{
	random_init(&dice, default_seed());
	buf_init(&plain, LIMIT_FRAME);
	buf_init(&frame, LIMIT_FRAME);
	buf_init(&decoded, LIMIT_FRAME);
	test_exactness();
	test_loss();
	test_damage();
	deltas_restart(&sender);
	deltas_restart(&receiver);
	buf_fini(&plain);
	buf_fini(&frame);
	buf_fini(&decoded);
	return done_testing();
}

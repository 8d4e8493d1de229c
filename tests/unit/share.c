/*
 * share.c: a link that has a rate, a delay and a queue, and who takes his share of it.
 *
 * Time is simulated.  Pieces are asked for and come one after the other; what somebody
 * else sends just then would wait for all that stand in the queue.
 */
#include "config.h"

#include "tests/random.h"
#include "tests/tap.h"
#include "base/clock.h"
#include "catchup/share.h"

#define PIECE 32768

struct link {
	uint64_t bytes_s; /* its rate */
	uint64_t way_ns;  /* there and back */
	uint64_t late_ns; /* a busy host answers later, by up to that */
	uint64_t until_ns; /* others have it for themselves until then */
};

struct seen {
	double part;	     /* of the rate that was used */
	double queue_ms;     /* on average, after the first second */
};

/* What `seconds` of it come to. */
static struct seen
run(struct link_share *s, const struct link *l, unsigned seconds, uint64_t *now)
{
	static uint64_t due[SHARE_PIECES]; /* when those under way are here */
	const uint64_t took = PIECE * NS_PER_S / l->bytes_s;
	const uint64_t begin = *now, end = begin + seconds * NS_PER_S;
	uint64_t free_ns = begin, n = 0, queue = 0, n_queue = 0;
	unsigned first = 0, last = 0;
	struct random rng;

	random_init(&rng, 7);
	while (*now < end) {
		while (share_may(s)) {
			uint64_t at = *now + l->way_ns / 2;

			/* Three times of four. */
			if (l->late_ns != 0 && random_below(&rng, 4) != 0)
				at += random_below(&rng, (uint32_t)l->late_ns);

			if (*now > begin + NS_PER_S && ++n_queue != 0)
				queue += free_ns > at ? free_ns - at : 0;
			free_ns = (free_ns > at ? free_ns : at) + took;
			due[last++ % SHARE_PIECES] = free_ns + l->way_ns / 2;
			share_asked(s, *now);
		}
		*now = due[first++ % SHARE_PIECES];
		share_came(s, *now);
		n++;
	}
	share_lost(s);
	return (struct seen){(double)(n * PIECE) / seconds / (double)l->bytes_s,
	    (double)queue / (double)(n_queue + 1) / 1e6};
}

static void
test_links(void)
{
	static const struct { unsigned mb_s, way_ms; } links[] = {
	    {1, 0}, {1, 50}, {10, 0}, {10, 5}, {10, 50}, {10, 100}, {60, 50},
	    {100, 1}, {1000, 0}};

	for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++) {
		const struct link l = {.bytes_s = links[i].mb_s * UINT64_C(1000000),
		    .way_ns = links[i].way_ms * NS_PER_MS + 200000};
		const double piece_ms = PIECE * 1e3 / (double)l.bytes_s;
		struct link_share s;
		struct seen seen;
		uint64_t now = NS_PER_S;

		share_begin(&s);
		seen = run(&s, &l, 30, &now);
		diag("%u MB/s, %u ms: %.0f %%, others wait %.1f ms", links[i].mb_s,
		    links[i].way_ms, seen.part * 100, seen.queue_ms);
		ok(seen.part > 0.85 && seen.queue_ms < 10 + 1.5 * piece_ms,
		    "%u MB/s with %u ms there and back are used, nobody waits long",
		    links[i].mb_s, links[i].way_ms);
	}
}

static void
test_changes(void)
{
	struct link l = {.bytes_s = 10000000, .way_ns = 5 * NS_PER_MS};
	uint64_t now = NS_PER_S;
	struct link_share s;
	struct seen seen;

	share_begin(&s);
	(void)run(&s, &l, 15, &now);
	l.way_ns = 60 * NS_PER_MS;
	(void)run(&s, &l, 15, &now);
	seen = run(&s, &l, 10, &now);
	ok(seen.part > 0.85 && seen.queue_ms < 15,
	    "a way that has become longer is filled, too");
	l.bytes_s = 2000000;
	(void)run(&s, &l, 3, &now);
	seen = run(&s, &l, 10, &now);
	ok(seen.part > 0.85 && seen.queue_ms < 30,
	    "one that has become narrower has no queue for long");
	l = (struct link){.bytes_s = 200000000, .way_ns = NS_PER_MS,
	    .late_ns = 5 * NS_PER_MS};
	(void)run(&s, &l, 3, &now);
	seen = run(&s, &l, 10, &now);
	ok(seen.part > 0.2, "a busy host's delays don't look like a queue");
	l = (struct link){.bytes_s = 10000000, .way_ns = 50 * NS_PER_MS,
	    .late_ns = 20 * NS_PER_MS};
	share_begin(&s);
	seen = run(&s, &l, 20, &now);
	diag("a busy host, far away: %.0f %%", seen.part * 100);
	ok(seen.part > 0.5, "nor where it is far away");
}

int
main(void)
{
	test_links();
	test_changes();
	return done_testing();
}

/*
 * clocks.c: what most clocks say.
 */
#include "config.h"

#include <stdlib.h>

#include "tests/tap.h"
#include "base/clock.h"
#include "clocks/clocks.h"

#define S ((int64_t)NS_PER_S)
#define DAY (86400 * S)
/* The right time, and how long this host runs by then. */
#define TIME (1796196615 * S)
#define NOW (5000 * S)

/* How far is a host's clock ahead, by what the others' are, 0 at the end; in seconds. */
static int64_t
ahead_s(int64_t own, int64_t tree, const int64_t *others)
{
	struct clocks c = {0};
	int64_t ahead;

	for (unsigned i = 0; others[i] != 0; i++)
		clocks_heard(&c, i + 2, (uint64_t)(TIME + others[i]), NOW);
	ahead = clocks_own_ahead(&c, (uint64_t)(TIME + own), NOW, (uint64_t)(TIME + tree));
	return (ahead + (ahead < 0 ? -S / 2 : S / 2)) / S;
}
#define AHEAD(own, tree, ...) ahead_s(own, tree, (const int64_t[]){__VA_ARGS__, 0})

int
main(void)
{
	struct clocks c = {0};

	is_int(AHEAD(400 * DAY, -S, 1, -1), 400 * 86400, "O8: of three the one in the middle counts");
	is_int(AHEAD(-9 * DAY, -S, 1, 7 * DAY), -9 * 86400, "also where two are wrong, each its way");
	is_int(AHEAD(S, -S, -S, 1), 0, "a clock that is two seconds off is right");
	is_int(AHEAD(7 * DAY, -S, 7 * DAY, 1), 0, "two that are wrong alike are believed");
	is_int(clocks_own_ahead(&c, TIME, NOW, 0), 0, "so is one alone");

	is_int(AHEAD(DAY, -S, 1), 86400, "of two the earlier one counts");
	is_int(AHEAD(1, -S, DAY), 0, "whoever has it");
	is_int(AHEAD(1, -S, -TIME + S), 0, "but not one that was not set yet");
	is_int(AHEAD(-TIME + S, -S, 1), -(TIME - S) / S, "whoever has that");
	is_int(AHEAD(1, DAY, -10 * S), 10, "a tree that is ahead of both says nothing");
	is_int(AHEAD(DAY, -S, 1, 2, 9 * DAY), 86400, "the same of four");

	for (unsigned i = 0; i < 3 * LIMIT_MEMBERS; i++)
		clocks_heard(&c, i, UINT64_MAX, i);
	is_int(c.n, LIMIT_MEMBERS, "more than there can be members are not heard");
	ok(clocks_own_ahead(&c, 0, NOW, UINT64_MAX) < 0, "any number is a time");
	clocks_heard(&c, 0, TIME, NOW);
	ok(c.said[0].zero_ns == TIME - NOW, "who speaks again has said that");
	return done_testing();
}

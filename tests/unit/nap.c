/*
 * nap.c: when requests of the kernel are left to gather, and when not.
 */
#include "config.h"

#include "base/limits.h"
#include "mount/nap.h"
#include "tests/tap.h"

static struct nap nap;
static uint64_t now_ms = 1000000;

/* So many threads touch in turns.  Would the one behind the last wait? */
static bool
naps_after(unsigned ms, unsigned threads, unsigned pause_ms)
{
	static unsigned n;

	for (uint64_t end = now_ms + ms; now_ms < end; now_ms += pause_ms)
		nap_touched(&nap, 100 + n++ % threads, now_ms);
	return nap_pays(&nap, 1);
}

int
main(void)
{
	ok(!naps_after(900, 50, 1), "not in the first second");
	ok(naps_after(200, 50, 1), "then a thousand touches a second by many threads wait");
	ok(!nap_pays(&nap, 0), "not when the last nap has found nothing");
	ok(!nap_pays(&nap, 16), "nor behind callers who have woken together");
	nap_never(&nap, now_ms);
	ok(!nap_pays(&nap, 1) && !naps_after(900, 50, 1), "another request ends it for a second");
	ok(naps_after(200, 50, 1), "and no longer");
	ok(!naps_after(2, 1, 1), "a thread that comes again at once ends it");
	ok(!naps_after(5000, 1, 1), "and never waits, however long it goes on");
	ok(!naps_after(5000, 2, LIMIT_NAP_MS), "nor do two");
	ok(!naps_after(5000, 50, 2), "too few touches don't");
	(void)naps_after(2500, 50, 1);
	now_ms += 10000;
	ok(!naps_after(1, 50, 1), "nor does the first after a long pause");
	return done_testing();
}

/*
 * when.c: moments as people write them.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "tests/tap.h"
#include "base/clock.h"
#include "base/when.h"

/* 2026-12-02 08:30:15 in Berlin, and a part of a second. */
#define NOW (UINT64_C(1796196615) * NS_PER_S + 5)

static void
says(const char *text, const char *utc)
{
	uint64_t ns = 0;
	char got[32] = "none";
	time_t at;
	struct tm tm;

	if (when_parse(text, NOW, &ns)) {
		at = (time_t)(ns / NS_PER_S);
		strftime(got, sizeof got, "%F %T", gmtime_r(&at, &tm));
	}
	ok(strcmp(got, utc) == 0, "%s is %s in UTC, got %s", text, utc, got);
}

static void
ahead_is(const char *text, uint64_t want_s)
{
	uint64_t ns = 0;

	ok(when_parse_ahead(text, NOW, &ns) && ns / NS_PER_S == NOW / NS_PER_S + want_s,
	    "ahead, %s is in %" PRIu64 " s", text, want_s);
}

int
main(void)
{
	static const char *const wrong[] = {"", "x", "1", "1x", "h", "1h5", "-1h",
	    "2026-13-01", "2026-12-01x", "2026-12-01T", "2026-12-01T10:00x", "25:00",
	    "@", "@1x", "yesterday ", "99999999999999999999h", "99999999999w", "T10:00"};
	uint64_t ns;

	setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
	ahead_is("2h", 7200);
	ahead_is("08:31", 45);
	ahead_is("08:30", 86400 - 15);
	ahead_is("tomorrow", 15 * 3600 + 29 * 60 + 45);
	ahead_is("2026-12-02T09:30:15", 3600);
	says("now", "2026-12-02 07:30:15");
	says("2026-12-01", "2026-11-30 23:00:00");
	says("2026-12-01T10:00", "2026-12-01 09:00:00");
	says("2026-12-01 10:00:07", "2026-12-01 09:00:07");
	says("2026-12-01T10:00Z", "2026-12-01 10:00:00");
	says("2026-12-01T10:00:00+05:30", "2026-12-01 04:30:00");
	says("2026-07-01T10:00", "2026-07-01 08:00:00");
	says("07:15", "2026-12-02 06:15:00");
	says("08:30", "2026-12-02 07:30:00");
	says("08:31", "2026-12-01 07:31:00");
	says("23:50", "2026-12-01 22:50:00");
	says("23:50Z", "2026-12-01 23:50:00");
	says("12:30+05:30", "2026-12-02 07:00:00");
	says("23:00-12:00", "2026-12-01 11:00:00");
	says("06:00+14:00", "2026-12-01 16:00:00");
	says("today", "2026-12-01 23:00:00");
	says("yesterday", "2026-12-01 07:30:15");
	says("90s", "2026-12-02 07:28:45");
	says("30m", "2026-12-02 07:00:15");
	says("1h30m", "2026-12-02 06:00:15");
	says("2d", "2026-11-30 07:30:15");
	says("1w", "2026-11-25 07:30:15");
	says("@1700000000", "2023-11-14 22:13:20");
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
		ok(!when_parse(wrong[i], NOW, &ns), "\"%s\" is no time", wrong[i]);
	return done_testing();
}

/*
 * when.c: see when.h.
 */
#include "config.h"

#include "base/when.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/duration.h"

/* Digits and nothing else; false: there are none, or too many. */
static bool
take_digits(const char **at, uint64_t *ret)
{
	const char *from = *at;

	for (*ret = 0; isdigit((unsigned char)**at); ++*at)
		*ret = *ret * 10 + (uint64_t)(**at - '0');
	return *at > from && *at - from < 18;
}

static bool
parse_ago(const char *text, uint64_t now_ns, uint64_t *ret_ns)
{
	uint64_t ns;

	if (!duration_parse(slice_str(text), DURATION_NEEDS_UNIT, &ns) || ns > now_ns)
		return false;
	*ret_ns = now_ns - ns;
	return true;
}

/* Fractional seconds, in nanoseconds.  date -Ins writes them after a comma. */
static uint64_t
take_fraction(const char **at)
{
	uint64_t ns = 0, digit_ns = NS_PER_S;

	if ((**at != '.' && **at != ',') || !isdigit((unsigned char)(*at)[1]))
		return 0;
	for (++*at; isdigit((unsigned char)**at); ++*at) {
		digit_ns /= 10;
		ns += digit_ns * (uint64_t)(**at - '0');
	}
	return ns;
}

/* strptime(3) accepts February 31, and mktime(3) would turn it into a day in March. */
static bool
date_exists(const struct tm *tm)
{
	struct tm day = {.tm_year = tm->tm_year, .tm_mon = tm->tm_mon, .tm_mday = tm->tm_mday};

	(void)timegm(&day);
	return day.tm_mday == tm->tm_mday;
}

/* What follows a time: nothing, or a zone. */
static bool
to_epoch(struct tm *tm, const char *zone, uint64_t *ret_ns)
{
	struct tm of = {0};
	time_t at;

	if (*zone == '\0') {
		tm->tm_isdst = -1;
		at = mktime(tm);
	} else {
		zone = strptime(strcmp(zone, "z") == 0 ? "Z" : zone, "%z", &of);
		if (zone == NULL || *zone != '\0')
			return false;
		at = timegm(tm) - of.tm_gmtoff;
	}
	*ret_ns = (uint64_t)at * NS_PER_S;
	return at >= 0 && (uint64_t)at < UINT64_MAX / NS_PER_S;
}

/* The last time that it was so late of a day: after midnight 23:50 is yesterday's. */
static bool
of_day(const struct tm *tm, const char *zone, uint64_t now_ns, uint64_t *ret_ns)
{
	/* The day of a zone may be the next one, or that before yesterday. */
	for (int day = 2; day >= -3; day--) {
		struct tm at = *tm;

		at.tm_mday += day;
		if (!to_epoch(&at, zone, ret_ns))
			return false;
		if (*ret_ns <= now_ns)
			return true;
	}
	return false;
}

static bool
parse_calendar(const char *text, const struct tm *today, uint64_t now_ns, uint64_t *ret_ns)
{
	static const char *const formats[] = {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S",
	    "%Y-%m-%dt%H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M", "%Y-%m-%d",
	    "%H:%M:%S", "%H:%M"};

	for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
		struct tm tm = {.tm_year = today->tm_year, .tm_mon = today->tm_mon,
		    .tm_mday = today->tm_mday};
		const char *rest = strptime(text, formats[i], &tm);
		uint64_t fraction_ns;

		if (rest == NULL || !date_exists(&tm))
			continue;
		fraction_ns = strchr(formats[i], 'S') != NULL ? take_fraction(&rest) : 0;
		if ((*rest == '\0' || strchr(formats[i], 'M') != NULL) &&
		    (formats[i][1] == 'H' ? of_day(&tm, rest, now_ns - fraction_ns, ret_ns) :
		    to_epoch(&tm, rest, ret_ns))) {
			*ret_ns += fraction_ns;
			return true;
		}
	}
	return false;
}

bool
when_parse(const char *text, uint64_t now_ns, uint64_t *ret_ns)
{
	time_t now = (time_t)(now_ns / NS_PER_S);
	const char *rest = text + 1;
	struct tm tm;
	uint64_t n;

	if (localtime_r(&now, &tm) == NULL)
		return false;
	if (strcmp(text, "now") == 0) {
		*ret_ns = now_ns;
		return true;
	}
	if (strcmp(text, "yesterday") == 0) {
		tm.tm_mday--;
		return to_epoch(&tm, "", ret_ns);
	}
	if (strcmp(text, "today") == 0) {
		tm.tm_hour = tm.tm_min = tm.tm_sec = 0;
		return to_epoch(&tm, "", ret_ns);
	}
	if (*text == '@' && take_digits(&rest, &n) && *rest == '\0' && n < UINT64_MAX / NS_PER_S) {
		*ret_ns = n * NS_PER_S;
		return true;
	}
	return parse_ago(text, now_ns, ret_ns) || parse_calendar(text, &tm, now_ns, ret_ns);
}

bool
when_parse_ahead(const char *text, uint64_t now_ns, uint64_t *ret_ns)
{
	const uint64_t day_ns = 86400 * NS_PER_S;

	if (parse_ago(text, now_ns, ret_ns)) {
		*ret_ns = now_ns + (now_ns - *ret_ns);
		return *ret_ns > now_ns;
	}
	if (strcmp(text, "tomorrow") == 0)
		return when_parse("today", now_ns + day_ns, ret_ns);
	/* The last time that it is so late, a day from now. */
	return !isalpha((unsigned char)*text) && when_parse(text, now_ns + day_ns, ret_ns) &&
	    *ret_ns > now_ns;
}

bool
when_parse_duration(const char *text, uint64_t most_s, uint64_t *ret_ns)
{
	return duration_parse(slice_str(text + strspn(text, " \t")), DURATION_S, ret_ns) &&
	    *ret_ns <= most_s * NS_PER_S;
}

bool
when_parse_span(const char *text, uint64_t most, uint64_t *ret_s)
{
	uint64_t ns;

	if (!when_parse_duration(text, most, &ns) || ns == 0)
		return false;
	*ret_s = (ns + NS_PER_S - 1) / NS_PER_S;
	return true;
}

const char *
when_print(uint64_t seconds, char ret[WHEN_BYTES])
{
	time_t t = (time_t)seconds;
	struct tm tm;

	if (localtime_r(&t, &tm) == NULL || strftime(ret, WHEN_BYTES, "%F %T", &tm) == 0)
		strcpy(ret, "?");
	return ret;
}

/*
 * times.c: frozen times, by the day, the week or the calendar.
 *
 * Zones are offsets: hosts' tables of summer times may differ, and their answers must not.
 */
#include "config.h"

#include "rules/rules.h"

enum { DAY_S = 86400, WEEK_S = 7 * DAY_S };

struct cursor {
	const char *p, *end;
};

/* One end of a window. */
struct point {
	int64_t s;	/* from the beginning of its period; the epoch was a Thursday */
	int64_t period; /* 0: it comes once */
};

static bool
take_text(struct cursor *c, const char *text)
{
	size_t len = strlen(text);

	if ((size_t)(c->end - c->p) < len)
		return false;
	for (size_t i = 0; i < len; i++) {
		int letter = c->p[i] >= 'A' && c->p[i] <= 'Z' ? c->p[i] - 'A' + 'a' : c->p[i];

		if (letter != text[i])
			return false;
	}
	c->p += len;
	return true;
}

static void
take_blanks(struct cursor *c)
{
	while (take_text(c, " "))
		;
}

/* -1: there are not so many. */
static int
take_digits(struct cursor *c, int least, int most)
{
	int value = 0, n = 0;

	for (; n < most && c->p < c->end && *c->p >= '0' && *c->p <= '9'; n++)
		value = value * 10 + (*c->p++ - '0');
	return n < least ? -1 : value;
}

/* Seconds; -1: none is there, and nothing was taken. */
static int
take_clock(struct cursor *c)
{
	struct cursor at = *c;
	int hours = take_digits(&at, 1, 2);
	int minutes = take_text(&at, ":") ? take_digits(&at, 2, 2) : -1;

	if (hours < 0 || minutes < 0 || minutes > 59 || hours * 60 + minutes > 24 * 60)
		return -1;
	*c = at;
	return (hours * 60 + minutes) * 60;
}

/* Days since the epoch; likewise.  They are counted in years that begin with March. */
static int
take_date(struct cursor *c)
{
	static const int lengths[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
	struct cursor at = *c;
	int year = take_digits(&at, 4, 4);
	int month = take_text(&at, "-") ? take_digits(&at, 2, 2) : -1;
	int day = take_text(&at, "-") ? take_digits(&at, 2, 2) : -1;
	bool leaps = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);

	if (year < 1970 || month < 1 || month > 12 || day < 1 ||
	    day > lengths[month - 1] + (month == 2 && leaps))
		return -1;
	*c = at;
	year -= month < 3;
	return year * 365 + year / 4 - year / 100 + year / 400 +
	    (153 * ((month + 9) % 12) + 2) / 5 + day - 1 - 719468;
}

static int
take_weekday(struct cursor *c)
{
	static const char *const names[] = {"thu", "fri", "sat", "sun", "mon", "tue", "wed"};

	for (int i = 0; i < 7; i++) {
		if (take_text(c, names[i]))
			return i;
	}
	return -1;
}

/* A day without a time is all of it. */
static bool
take_point(struct cursor *c, bool ends, struct point *ret)
{
	int day, clock;

	take_blanks(c);
	ret->period = (day = take_date(c)) >= 0 ? 0 : (day = take_weekday(c)) >= 0 ? WEEK_S : DAY_S;
	take_blanks(c);
	clock = take_clock(c);
	take_blanks(c);
	if (clock < 0 && day < 0)
		return false;
	ret->s = (int64_t)(day < 0 ? 0 : day) * DAY_S + (clock >= 0 ? clock : ends ? DAY_S : 0);
	return true;
}

/* As rule_frozen_for(), of one. */
static int64_t
take_window(struct cursor *c, int64_t now)
{
	struct point from, to;
	int64_t length, into;

	if (!take_point(c, false, &from) || !take_text(c, "-") || !take_point(c, true, &to) ||
	    from.period != to.period)
		return -1;
	length = to.s - from.s;
	into = now - from.s;
	if (from.period != 0) {
		length += length < 0 ? from.period : 0;
		into = (into % from.period + from.period) % from.period;
	}
	return length <= 0 ? -1 : into >= 0 && into < length ? length - into : 0;
}

/* It is taken off the end.  A minus belongs to it if there is a blank before, and none behind. */
static int
take_zone(struct cursor *c)
{
	const char *blank = memrchr(c->p, ' ', (size_t)(c->end - c->p));
	struct cursor zone = {blank != NULL ? blank + 1 : c->end, c->end};
	bool utc = take_text(&zone, "utc");
	int sign = take_text(&zone, "+") ? 1 : take_text(&zone, "-") ? -1 : 0;
	int offset = sign == 0 ? 0 : take_clock(&zone);

	if ((!utc && sign == 0) || offset < 0 || offset > 14 * 3600 || zone.p != zone.end)
		return 0;
	c->end = blank;
	return sign * offset;
}

int64_t
rule_frozen_for(struct slice value, uint64_t now_s)
{
	struct cursor c = {value.ptr, value.ptr};
	int64_t now, longest = 0;

	if (value.len == 0)
		return -1;
	c.end += value.len;
	now = (int64_t)now_s + take_zone(&c);
	do {
		int64_t left = take_window(&c, now);

		if (left < 0)
			return -1;
		longest = left > longest ? left : longest;
	} while (take_text(&c, ","));
	return c.p == c.end ? longest : -1;
}

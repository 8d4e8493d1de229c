/*
 * duration.c: see duration.h.  Uses neither floating point nor the locale, because all hosts
 * must compute the same result.
 */
#include "config.h"

#include "base/duration.h"

#include <string.h>

#define DAY_NS (86400 * DURATION_S)
#define SIGNIFICAND_MAX UINT64_C(100000000000000000)

enum { EXPONENT_MAX = 100 };

/* significand * 10^exponent */
struct decimal {
	uint64_t significand;
	int exponent;
};

static bool
is_digit(const char *p, const char *end)
{
	return p < end && *p >= '0' && *p <= '9';
}

static const char *
skip_blanks(const char *p, const char *end)
{
	while (p < end && (*p == ' ' || *p == '\t'))
		p++;
	return p;
}

/* Scripts that compute a timeout print small values in the form 1e-05. */
static int
take_exponent(const char **at, const char *end)
{
	const char *p = *at;
	int sign = 1, value = 0;

	if (p == end || (*p != 'e' && *p != 'E'))
		return 0;
	p++;
	if (p < end && (*p == '+' || *p == '-'))
		sign = *p++ == '-' ? -1 : 1;
	while (is_digit(p, end) && value < EXPONENT_MAX) {
		value = value * 10 + (*p++ - '0');
		*at = p;
	}
	return sign * value;
}

static bool
take_decimal(const char **at, const char *end, struct decimal *ret)
{
	const char *p = *at;
	struct decimal d = {0};
	bool has_digits = false;

	if (p < end && *p == '+')
		p++;
	for (; is_digit(p, end); p++) {
		if (d.significand >= SIGNIFICAND_MAX)
			return false;
		d.significand = d.significand * 10 + (uint64_t)(*p - '0');
		has_digits = true;
	}
	if (p < end && *p == '.')
		p++;
	for (; is_digit(p, end); p++) {
		if (d.significand < SIGNIFICAND_MAX && d.exponent > -EXPONENT_MAX) {
			d.significand = d.significand * 10 + (uint64_t)(*p - '0');
			d.exponent--;
		}
		has_digits = true;
	}
	d.exponent += take_exponent(&p, end);
	*at = skip_blanks(p, end);
	*ret = d;
	return has_digits;
}

/* Returns the unit in nanoseconds, or 0 if the letters at *at are not a unit. */
static uint64_t
take_unit(const char **at, const char *end)
{
	static const struct {
		const char *name;
		uint64_t ns;
	} units[] = {
	    {"ms", DURATION_MS}, {"s", DURATION_S}, {"m", 60 * DURATION_S},
	    {"min", 60 * DURATION_S}, {"h", 3600 * DURATION_S}, {"d", DAY_NS},
	    {"w", 7 * DAY_NS}, {"y", 365 * DAY_NS},
	};
	const char *p = *at;
	char name[sizeof("min") + 1] = "";

	for (size_t n = 0; p < end && n < sizeof(name) - 1; p++) {
		int lower = *p >= 'A' && *p <= 'Z' ? *p - 'A' + 'a' : *p;

		if (lower < 'a' || lower > 'z')
			break;
		name[n++] = (char)lower;
	}
	if (p - *at == 1 && **at == 'M')
		return 0;
	*at = p;
	for (size_t i = 0; i < sizeof(units) / sizeof(*units); i++) {
		if (strcmp(name, units[i].name) == 0)
			return units[i].ns;
	}
	return 0;
}

/* Scales the unit down first, which is exact; only then are fractional digits dropped. */
static bool
scale_decimal(struct decimal d, uint64_t unit_ns, uint64_t *ret_ns)
{
	for (; d.exponent < 0; d.exponent++) {
		if (unit_ns % 10 == 0)
			unit_ns /= 10;
		else
			d.significand /= 10;
	}
	for (; d.exponent > 0; d.exponent--) {
		if (d.significand > UINT64_MAX / 10)
			return false;
		d.significand *= 10;
	}
	if (unit_ns == 0 || d.significand > UINT64_MAX / unit_ns)
		return false;
	*ret_ns = d.significand * unit_ns;
	return true;
}

bool
duration_parse(struct slice text, uint64_t bare_ns, uint64_t *ret_ns)
{
	const char *p = text.ptr, *end;
	uint64_t sum = 0, term;
	struct decimal d;

	if (text.len == 0)
		return false;
	end = p + text.len;
	if (take_decimal(&p, end, &d) && p == end)
		return scale_decimal(d, bare_ns, ret_ns);
	for (p = text.ptr; p < end; p = skip_blanks(p, end)) {
		if (!duration_take_term(&p, end, &term) || term > UINT64_MAX - sum)
			return false;
		sum += term;
	}
	*ret_ns = sum;
	return true;
}

bool
duration_take_term(const char **at, const char *end, uint64_t *ret_ns)
{
	const char *p = *at;
	struct decimal d;

	if (!take_decimal(&p, end, &d) || !scale_decimal(d, take_unit(&p, end), ret_ns))
		return false;
	*at = p;
	return true;
}

/*
 * traceparent.c: see traceparent.h.
 */
#include "config.h"

#include "base/traceparent.h"

static const char digits[] = "0123456789abcdef";

static bool
is_number(const char *text, size_t len, bool may_be_zero)
{
	for (size_t i = 0; i < len; i++) {
		if (memchr(digits, text[i], 16) == NULL)
			return false;
		may_be_zero = may_be_zero || text[i] != '0';
	}
	return may_be_zero;
}

bool
traceparent_valid(struct slice s)
{
	const char *text = s.ptr;

	return s.len == TRACEPARENT_LEN && slice_begins(s, "00-") &&
	    is_number(text + TRACEPARENT_TRACE, TRACEPARENT_TRACE_LEN, false) &&
	    text[TRACEPARENT_SPAN - 1] == '-' &&
	    is_number(text + TRACEPARENT_SPAN, TRACEPARENT_SPAN_LEN, false) &&
	    text[TRACEPARENT_LEN - 3] == '-' && is_number(text + TRACEPARENT_LEN - 2, 2, true);
}

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Later versions may have more behind another dash; ff is none. */
struct slice
traceparent_take(struct slice said, char ret[TRACEPARENT_LEN])
{
	const char *text = said.ptr;
	size_t len = said.len;

	for (; len > 0 && is_blank(*text); len--)
		text++;
	while (len > 0 && is_blank(text[len - 1]))
		len--;
	if (len < TRACEPARENT_LEN || !is_number(text, 2, true) || memcmp(text, "ff", 2) == 0)
		return SLICE_EMPTY;
	if (len > TRACEPARENT_LEN && (memcmp(text, "00", 2) == 0 || text[TRACEPARENT_LEN] != '-'))
		return SLICE_EMPTY;
	memcpy(ret, text, TRACEPARENT_LEN);
	ret[0] = ret[1] = '0';
	said = slice_of(ret, TRACEPARENT_LEN);
	return traceparent_valid(said) ? said : SLICE_EMPTY;
}

bool
traceparent_sampled(struct slice s)
{
	return (strchr(digits, ((const char *)s.ptr)[TRACEPARENT_LEN - 1]) - digits) % 2 == 1;
}

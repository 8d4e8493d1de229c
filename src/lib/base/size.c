/*
 * size.c: see size.h.
 */
#include "config.h"

#include "base/size.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { N_UNITS = 4, N_SPELLINGS = 3, UNIT_BITS = 10 };

static const char *const units[N_UNITS][N_SPELLINGS] = {
    {"B", "", ""}, {"KiB", "KB", "K"}, {"MiB", "MB", "M"}, {"GiB", "GB", "G"}};

bool
size_parse(const char *text, uint64_t *ret)
{
	uint64_t value;
	char *end;

	if (*text < '0' || *text > '9')
		return false;
	value = strtoull(text, &end, 10);
	end += strspn(end, " \t");
	for (unsigned i = 0; i < N_UNITS && value <= (uint64_t)INT64_MAX >> i * UNIT_BITS; i++) {
		for (unsigned j = 0; j < N_SPELLINGS; j++) {
			if (strcasecmp(units[i][j], end) != 0)
				continue;
			*ret = value << i * UNIT_BITS;
			return true;
		}
	}
	return false;
}

bool
size_parse_count(const char *text, uint64_t *ret)
{
	return text[strspn(text, "0123456789 \t")] == '\0' && size_parse(text, ret);
}

const char *
size_print(uint64_t bytes, char ret[SIZE_TEXT])
{
	unsigned i = 0;

	while (i + 1 < N_UNITS && bytes >> (i + 1) * UNIT_BITS != 0)
		i++;
	snprintf(ret, SIZE_TEXT, "%.*f %s", i != 0,
	    (double)bytes / (double)(UINT64_C(1) << i * UNIT_BITS), units[i][0]);
	return ret;
}

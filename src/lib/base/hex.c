/*
 * hex.c: hexadecimal digits, whatever the locale.
 */
#include "config.h"

#include "base/hex.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char either_case[] = "0123456789abcdefABCDEF";

void
hex_print(const uint8_t *bytes, size_t len, char *ret)
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < len; i++) {
		*ret++ = digits[bytes[i] >> 4];
		*ret++ = digits[bytes[i] & 15];
	}
	*ret = '\0';
}

int
hex_parse(const char *text, uint8_t *ret, size_t len)
{
	if (strlen(text) != 2 * len || strspn(text, either_case) != 2 * len)
		return -EINVAL;
	for (size_t i = 0; i < len; i++)
		(void)sscanf(text + 2 * i, "%2hhx", &ret[i]);
	return 0;
}

int
hex_parse_u64(const char *text, uint64_t *ret)
{
	size_t len = strlen(text);

	if (len == 0 || len > 16 || strspn(text, either_case) != len)
		return -EINVAL;
	*ret = strtoull(text, NULL, 16);
	return 0;
}

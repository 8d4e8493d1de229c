/*
 * sum.c: finds a flipped bit, and a cut end; no defence against who means harm.
 */
#include "config.h"

#include <stddef.h>

#include <xxhash.h>

#include "backup/format.h"
#include "base/hex.h"

struct sum *
sum_new(void)
{
	XXH3_state_t *s = XXH3_createState();

	if (s != NULL)
		(void)XXH3_128bits_reset(s);
	return (struct sum *)s;
}

void
sum_free(struct sum *s)
{
	(void)XXH3_freeState((XXH3_state_t *)s);
}

void
sum_add(struct sum *s, const void *bytes, size_t len)
{
	if (len != 0)
		(void)XXH3_128bits_update((XXH3_state_t *)s, bytes, len);
}

void
sum_print(const struct sum *s, char ret[FORMAT_SUM + 1])
{
	XXH128_canonical_t bytes;

	XXH128_canonicalFromHash(&bytes,
	    XXH3_128bits_digest((const XXH3_state_t *)s));
	hex_print(bytes.digest, sizeof(bytes.digest), ret);
}

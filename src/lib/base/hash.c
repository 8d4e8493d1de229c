/*
 * hash.c: see hash.h.
 */
#include "config.h"

#include "base/hash.h"

#include <sys/random.h>

#include <stdbool.h>
#include <stdlib.h>
#include <xxhash.h>

/* A secret, since with a seed alone some inputs collide whatever it is. */
unsigned
hash_seeded(const void *key, size_t len)
{
	static unsigned char secret[XXH3_SECRET_SIZE_MIN];
	static bool drawn;

	if (!drawn && getrandom(secret, sizeof(secret), 0) != sizeof(secret))
		abort(); /* only before the kernel has booted */
	drawn = true;
	return (unsigned)XXH3_64bits_withSecret(key, len, secret, sizeof(secret));
}

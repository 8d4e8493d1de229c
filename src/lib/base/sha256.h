/*
 * sha256.h: the checksum by which a client compares a file without fetching it.
 */
#ifndef BASE_SHA256_H
#define BASE_SHA256_H

#include <sodium/crypto_hash_sha256.h>

#include "base/hex.h"
#include "base/slice.h"

enum { SHA256_TEXT_BYTES = 2 * crypto_hash_sha256_BYTES + 1 };

/* As sha256sum(1) prints it. */
static inline const char *
sha256_text(struct slice bytes, char ret[SHA256_TEXT_BYTES])
{
	uint8_t hash[crypto_hash_sha256_BYTES];

	(void)crypto_hash_sha256(hash, bytes.ptr, bytes.len);
	hex_print(hash, sizeof(hash), ret);
	return ret;
}

#endif

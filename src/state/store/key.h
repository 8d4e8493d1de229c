/*
 * key.h: comparing and hashing the store's keys.
 *
 * One write looks up about a hundred keys, each a few words long.  A call of memcmp(3) costs more
 * than comparing such a key, so these functions are inline and work on whole words.  The last word
 * of a key may overlap the word before it.
 */
#ifndef STORE_KEY_H
#define STORE_KEY_H

#include <endian.h>

#include "base/slice.h"

#define STORE_GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15)

enum { STORE_WORD = sizeof(uint64_t) };

static inline uint8_t
store_key_family(struct slice key)
{
	return *(const uint8_t *)key.ptr;
}

static inline uint64_t
store_key_word(struct slice key, size_t offset)
{
	uint64_t word;

	memcpy(&word, (const uint8_t *)key.ptr + offset, sizeof(word));
	return word;
}

/* The order of slice_cmp(), which is also LMDB's own. */
static inline int
store_key_cmp(struct slice a, struct slice b)
{
	const size_t len = a.len < b.len ? a.len : b.len;
	const uint8_t *p = a.ptr, *q = b.ptr;
	uint64_t x = 0, y = 0;

	if (len < STORE_WORD) {
		for (size_t i = 0; i < len; i++) {
			if (p[i] != q[i])
				return p[i] - q[i];
		}
	} else {
		size_t at = 0;

		while (at < len - STORE_WORD && store_key_word(a, at) == store_key_word(b, at))
			at += STORE_WORD;
		at = at < len - STORE_WORD ? at : len - STORE_WORD;
		x = store_key_word(a, at);
		y = store_key_word(b, at);
	}
	if (x != y)
		return be64toh(x) < be64toh(y) ? -1 : 1;
	return (a.len > len) - (b.len > len);
}

static inline bool
store_key_eq(struct slice a, struct slice b)
{
	if (a.len != b.len || a.len < STORE_WORD)
		return slice_eq(a, b);
	if (store_key_family(a) != store_key_family(b))
		return false;
	for (size_t at = 1; at < a.len - STORE_WORD; at += STORE_WORD) {
		if (store_key_word(a, at) != store_key_word(b, at))
			return false;
	}
	return store_key_word(a, a.len - STORE_WORD) == store_key_word(b, a.len - STORE_WORD);
}

static inline uint64_t
store_hash_mix(uint64_t hash, uint64_t word)
{
	hash = (hash ^ word) * STORE_GOLDEN_RATIO;
	return hash ^ hash >> 32;
}

/*
 * For hash tables in memory; use the high bits.  The words begin after the family, where callers
 * have just stored their numbers: a load that straddles two recent stores stalls the processor.
 */
static inline uint64_t
store_key_hash(struct slice key)
{
	uint64_t hash = key.len << 8 | store_key_family(key);

	if (key.len < STORE_WORD) {
		for (size_t i = 1; i < key.len; i++)
			hash = hash << 8 | ((const uint8_t *)key.ptr)[i];
		return hash * STORE_GOLDEN_RATIO;
	}
	hash *= STORE_GOLDEN_RATIO;
	for (size_t at = 1; at < key.len - STORE_WORD; at += STORE_WORD)
		hash = store_hash_mix(hash, store_key_word(key, at));
	return store_hash_mix(hash, store_key_word(key, key.len - STORE_WORD)) * STORE_GOLDEN_RATIO;
}

#endif

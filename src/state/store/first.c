/*
 * first.c: the first key with a prefix.
 *
 * Each write asks for its file's name, and for that of each directory above.  So the writer
 * keeps such answers in its cache, under the prefix behind a zero, which is no key's family.
 * They hold until a key that may have the prefix comes or goes.
 */
#include "config.h"

#include <assert.h>

#include "store/store_internal.h"

struct first {
	uint64_t n_moves; /* moves_of() the prefix, when that was so */
	uint8_t key[STORE_KEY_MAX]; /* as long as the rest of the value; empty: none */
};

static struct slice
seek_first(struct store_txn *t, struct slice prefix)
{
	struct slice key, value;

	return store_seek(t, prefix, false, &key, &value) && key.len >= prefix.len &&
	    memcmp(key.ptr, prefix.ptr, prefix.len) == 0 ? key : SLICE_EMPTY;
}

struct slice
store_first(struct store_txn *t, struct slice prefix)
{
	const size_t head = offsetof(struct first, key);
	uint8_t bytes[1 + STORE_KEY_MAX];
	struct slice name = {.ptr = bytes, .len = 1 + prefix.len}, key, value;
	struct cached *kept;
	struct first first;

	assert(prefix.len > 0 && prefix.len <= STORE_KEY_MAX);
	if (t->mode != STORE_WRITE || t->lens != NULL || t->error != 0 || !is_replicated(prefix))
		return seek_first(t, prefix);
	bytes[0] = 0;
	(void)slice_copy(bytes + 1, prefix);
	first.n_moves = *moves_of(t->store, prefix);
	kept = cache_find(t->cache, name);
	if (kept != NULL && memcmp(kept->value.ptr, &first, head) == 0)
		return slice_of((const uint8_t *)kept->value.ptr + head, kept->value.len - head);
	key = seek_first(t, prefix);
	value = slice_of(&first, head + slice_copy(first.key, key).len);
	if (kept != NULL)
		(void)cache_set(t->cache, kept, value);
	else
		(void)cache_add(t->cache, &(const struct cached){.key = name, .value = value});
	return key;
}

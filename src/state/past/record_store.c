/*
 * record_store.c: encoded records, in rows or in packs.  See pack.h.
 */
#include "config.h"

#include "past/pack.h"

#include <sys/param.h>

struct slice
record_key(struct key *k, uint64_t rev)
{
	return schema_prefix(k, FAMILY_RECORD, 1, rev, 0);
}

bool
record_row_next(struct store_txn *txn, uint64_t rev, uint64_t *ret_rev, struct slice *ret)
{
	struct slice key;
	struct key k;

	/* A lookup is cheaper than a seek, but only a seek notices an interrupt. */
	if ((rev + 1) % PAST_BLOCK != 0 && store_get(txn, record_key(&k, rev + 1), ret)) {
		*ret_rev = rev + 1;
		return true;
	}
	return store_seek(txn, record_key(&k, rev), true, &key, ret) &&
	    schema_parse(key, FAMILY_RECORD, ret_rev, NULL, NULL);
}

bool
record_load(struct store_txn *txn, uint64_t rev, struct slice *ret)
{
	struct key k;

	if (!pack_peek_cached(txn, rev, ret)) {
		if (store_get(txn, record_key(&k, rev), ret))
			return true;
		if (!pack_peek(txn, rev, ret))
			return false;
	}
	*ret = record_cache_lend(txn, rev, *ret);
	return true;
}

/* The revisions after `rev' and before the returned one are known to have no rows. */
static uint64_t
rowless_until(struct store_txn *txn, uint64_t rev)
{
	const struct record_cache *cache = store_memo(txn);

	return cache != NULL && rev >= cache->rowless_after ? cache->rowless_before : 0;
}

/* Returns the next revision, or 0.  `ret_row' is empty if that record is packed. */
static uint64_t
find_next(struct store_txn *txn, uint64_t rev, struct slice *ret_row)
{
	struct record_cache *cache = store_memo(txn);
	const uint64_t rowless = rowless_until(txn, rev);
	uint64_t row = 0, packed;
	struct slice record;

	*ret_row = SLICE_EMPTY;
	if (rev == UINT64_MAX)
		return 0;
	if (pack_peek_cached(txn, rev + 1, &record))
		return rev + 1;
	if (rev + 1 < rowless && (packed = pack_after(txn, rev)) != 0 && packed < rowless)
		return packed;
	if (!record_row_next(txn, rev, &row, &record))
		return pack_after(txn, rev);
	packed = row == rev + 1 ? 0 : pack_after(txn, rev);
	if (packed == 0 || packed > row) {
		*ret_row = record;
		return row;
	}
	if (cache != NULL) {
		cache->rowless_after = rev;
		cache->rowless_before = row;
	}
	return packed;
}

bool
record_load_next(struct store_txn *txn, uint64_t rev, uint64_t *ret_rev, struct slice *ret)
{
	*ret_rev = find_next(txn, rev, ret);
	return *ret_rev != 0 && (ret->len != 0 || record_load(txn, *ret_rev, ret));
}

bool
record_load_in_block(struct store_txn *txn, uint64_t block, uint64_t rev, uint64_t *ret_rev,
    struct slice *ret)
{
	if (rev >= (block + 1) * PAST_BLOCK - 1)
		return false;
	rev = MAX(rev, MAX(block * PAST_BLOCK, 1) - 1);
	if (rowless_until(txn, rev) >= (block + 1) * PAST_BLOCK) {
		*ret_rev = pack_after_in_block(txn, rev);
		return *ret_rev != 0 && pack_peek(txn, *ret_rev, ret);
	}
	*ret_rev = find_next(txn, rev, ret);
	return *ret_rev != 0 && *ret_rev / PAST_BLOCK == block &&
	    (ret->len != 0 || pack_peek(txn, *ret_rev, ret));
}

uint64_t
record_after(struct store_txn *txn, uint64_t rev)
{
	struct slice row;

	return find_next(txn, rev, &row);
}

uint64_t
record_last(struct store_txn *txn, uint64_t before)
{
	struct packing packing;
	struct slice key, value;
	uint64_t row, packed;
	struct key k;

	if (!store_seek_back(txn, record_key(&k, before), &key, &value) ||
	    !schema_parse(key, FAMILY_RECORD, &row, NULL, NULL))
		row = 0;
	packing_get(txn, &packing);
	if (row / PAST_BLOCK >= packing.next_block)
		return row;
	packed = pack_before(txn, before);
	return MAX(row, packed);
}

/* A changed record leaves its pack for good. */
void
record_overwrite(struct store_txn *txn, uint64_t rev, struct slice record)
{
	struct record_cache *cache = store_memo(txn);
	struct key k;

	if (cache != NULL)
		cache->rowless_before = MIN(cache->rowless_before, rev);
	store_put(txn, record_key(&k, rev), record);
	(void)pack_remove(txn, rev);
	record_cache_forget(txn, rev);
}

void
record_remove(struct store_txn *txn, uint64_t rev)
{
	struct key k;

	if (!pack_remove(txn, rev))
		store_del(txn, record_key(&k, rev));
	record_cache_forget(txn, rev);
}

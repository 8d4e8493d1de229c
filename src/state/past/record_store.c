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

/* Returns the next revision, or 0.  `ret_row' is empty if that record is packed. */
static uint64_t
find_next(struct store_txn *txn, uint64_t rev, struct slice *ret_row)
{
	uint64_t row = 0, packed;
	struct slice record;

	*ret_row = SLICE_EMPTY;
	if (rev != UINT64_MAX && pack_peek_cached(txn, rev + 1, &record))
		return rev + 1;
	if (!record_row_next(txn, rev, &row, &record))
		return pack_after(txn, rev);
	packed = row == rev + 1 ? 0 : pack_after(txn, rev);
	if (packed != 0 && packed < row)
		return packed;
	*ret_row = record;
	return row;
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
	*ret_rev = find_next(txn, MAX(rev, MAX(block * PAST_BLOCK, 1) - 1), ret);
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
	struct key k;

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

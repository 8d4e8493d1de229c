/*
 * index_rows.c: the entries of the index, in both forms.  See pack.h.
 *
 * An entry of a block before `grouped_from' is an empty row of its own.  Those rows are not
 * converted; they go with their records.  Later entries share a row for each node and group of
 * blocks, which lists their offsets in the group in order.  The index of busy files then fits in
 * few pages, so that the kernel has little of it to write back.
 */
#include "config.h"

#include "past/pack.h"

#include <assert.h>

enum { GROUP_BLOCKS = 512, OFFSET_LEN = 2 }; /* changing these needs a new feature level */

/* A row of offsets, borrowed from the store. */
struct group {
	uint64_t first_block; /* without ITSELF */
	const uint8_t *offsets;
	size_t n;
};

struct index_rows
index_rows_of(struct store_txn *txn)
{
	struct packing packing;

	packing_get(txn, &packing);
	return (struct index_rows){.txn = txn, .grouped_from = packing.grouped_from};
}

static bool
is_grouped(const struct index_rows *rows, uint64_t block)
{
	return (block & ~ITSELF) >= rows->grouped_from;
}

static struct slice
single_key(struct key *k, uint64_t ino, uint64_t block)
{
	return schema_prefix(k, FAMILY_RECORD_NODE, 2, ino, block);
}

static struct slice
group_key(struct key *k, uint64_t ino, uint64_t block)
{
	return schema_prefix(k, FAMILY_RECORD_GROUP, 2, ino, block - block % GROUP_BLOCKS);
}

/* The key's block without ITSELF; UINT64_MAX: the key is of another node or flag. */
static uint64_t
block_of_key(struct slice key, enum family family, uint64_t ino, uint64_t like)
{
	uint64_t of, block;

	if (!schema_parse(key, family, &of, &block, NULL) || of != ino ||
	    (block & ITSELF) != (like & ITSELF))
		return UINT64_MAX;
	return block & ~ITSELF;
}

static struct group
group_of(uint64_t first_block, struct slice value)
{
	const size_t n = value.len / OFFSET_LEN;

	return (struct group){first_block, value.ptr, n <= GROUP_BLOCKS ? n : 0};
}

static uint64_t
block_at(const struct group *g, size_t i)
{
	return g->first_block + (g->offsets[OFFSET_LEN * i] | g->offsets[OFFSET_LEN * i + 1] << 8);
}

/* How many of its entries come before that block. */
static size_t
count_before(const struct group *g, uint64_t block)
{
	size_t low = 0, high = g->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (block_at(g, middle) < (block & ~ITSELF))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Finds the entry's group, and the place where the entry is or belongs. */
static bool
find_entry(struct store_txn *txn, uint64_t ino, uint64_t block, struct group *ret, size_t *ret_at)
{
	struct slice value = SLICE_EMPTY;
	struct key k;

	(void)store_get(txn, group_key(&k, ino, block), &value);
	*ret = group_of((block & ~ITSELF) - block % GROUP_BLOCKS, value);
	*ret_at = count_before(ret, block);
	return *ret_at < ret->n && block_at(ret, *ret_at) == (block & ~ITSELF);
}

/* Adds or removes an entry.  False: it was so already. */
static bool
set_entry(struct store_txn *txn, uint64_t ino, uint64_t block, bool present)
{
	uint8_t bytes[(GROUP_BLOCKS + 1) * OFFSET_LEN];
	struct buf b = schema_value(bytes, sizeof(bytes));
	struct group g;
	struct key k;
	size_t at;

	if (find_entry(txn, ino, block, &g, &at) == present)
		return false;
	buf_raw(&b, g.offsets, at * OFFSET_LEN);
	if (present)
		buf_u16(&b, (uint16_t)(block % GROUP_BLOCKS));
	else
		at++;
	if (at < g.n)
		buf_raw(&b, g.offsets + at * OFFSET_LEN, (g.n - at) * OFFSET_LEN);
	assert(buf_error(&b) == 0);
	if (b.len != 0)
		store_put(txn, group_key(&k, ino, block), buf_slice(&b));
	else
		store_del(txn, group_key(&k, ino, block));
	return true;
}

bool
index_row_has(const struct index_rows *rows, uint64_t ino, uint64_t block)
{
	struct slice value;
	struct group g;
	struct key k;
	size_t at;

	if (is_grouped(rows, block))
		return find_entry(rows->txn, ino, block, &g, &at);
	return store_get(rows->txn, single_key(&k, ino, block), &value);
}

void
index_row_add(const struct index_rows *rows, uint64_t ino, uint64_t block)
{
	struct key k;

	if (is_grouped(rows, block))
		(void)set_entry(rows->txn, ino, block, true);
	else
		store_add(rows->txn, single_key(&k, ino, block), SLICE_EMPTY);
}

bool
index_row_del(const struct index_rows *rows, uint64_t ino, uint64_t block)
{
	struct key k;

	if (is_grouped(rows, block))
		return set_entry(rows->txn, ino, block, false);
	if (!index_row_has(rows, ino, block))
		return false;
	store_del(rows->txn, single_key(&k, ino, block));
	return true;
}

uint64_t
index_row_from(const struct index_rows *rows, uint64_t ino, uint64_t block)
{
	struct slice key, value;
	uint64_t found;
	struct key k;

	if (!is_grouped(rows, block) &&
	    store_seek(rows->txn, single_key(&k, ino, block), false, &key, &value) &&
	    (found = block_of_key(key, FAMILY_RECORD_NODE, ino, block)) != UINT64_MAX)
		return found;
	if (rows->grouped_from == UINT64_MAX)
		return UINT64_MAX;
	key = group_key(&k, ino, block);
	for (bool after = false; store_seek(rows->txn, key, after, &key, &value) &&
	    (found = block_of_key(key, FAMILY_RECORD_GROUP, ino, block)) != UINT64_MAX;
	    after = true) {
		const struct group g = group_of(found, value);
		const size_t at = count_before(&g, block);

		if (at < g.n)
			return block_at(&g, at);
	}
	return UINT64_MAX;
}

uint64_t
index_row_before(const struct index_rows *rows, uint64_t ino, uint64_t block)
{
	struct key k;
	struct slice key = schema_prefix(&k, FAMILY_RECORD_GROUP, 2, ino, block), value;
	uint64_t found;

	while (is_grouped(rows, block) && store_seek_back(rows->txn, key, &key, &value) &&
	    (found = block_of_key(key, FAMILY_RECORD_GROUP, ino, block)) != UINT64_MAX) {
		const struct group g = group_of(found, value);
		const size_t at = count_before(&g, block);

		if (at > 0)
			return block_at(&g, at - 1);
	}
	if (!store_seek_back(rows->txn, single_key(&k, ino, block), &key, &value))
		return UINT64_MAX;
	return block_of_key(key, FAMILY_RECORD_NODE, ino, block);
}

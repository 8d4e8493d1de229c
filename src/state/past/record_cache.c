/*
 * record_cache.c: what a transaction remembers about the records that it has read.
 *
 * A reader may keep a record while it reads any number of others, so a packed record is copied
 * out of its decompressed pack, once per transaction.
 *
 * One record can hold the old values of thousands of files, and a restore or a diff looks up
 * each of them.  Such a record gets a sorted index of its values.
 */
#include "config.h"

#include <stdlib.h>

#include "past/pack.h"
#include "past/retention.h"

enum {
	SHORT_SCAN = 32,      /* values that are searched without an index */
	LONG_SCANS = 8,       /* per transaction, before indexes are worth building */
	INDEXED_RECORDS = 64, /* per transaction */
};

struct value_index {
	size_t n;
	struct indexed_value {
		uint64_t ino;
		uint32_t offset, len; /* in the record's values, which can move in memory */
	} values[];		      /* sorted by ino, then by offset */
};

struct lent_record {
	struct lent_record *next;
	size_t len;
	uint8_t bytes[];
};

static void
free_lent(struct record_cache *cache)
{
	struct lent_record *lent;

	while ((lent = cache->all) != NULL) {
		cache->all = lent->next;
		free(lent);
	}
	idmap_fini(&cache->lent);
}

static void
free_cache(void *memo)
{
	struct record_cache *cache = memo;

	for (unsigned i = 0; i < CACHED_PACKS; i++)
		buf_fini(&cache->packs[i].plain);
	free_lent(cache);
	idmap_free_all(&cache->indexes);
	free(cache);
}

struct record_cache *
record_cache_of(struct store_txn *txn)
{
	if (store_memo(txn) == NULL)
		store_set_memo(txn, retention_alloc(sizeof(struct record_cache)), free_cache);
	return store_memo(txn);
}

struct slice
record_cache_lend(struct store_txn *txn, uint64_t rev, struct slice record)
{
	struct record_cache *cache = record_cache_of(txn);
	struct lent_record *lent = idmap_find(&cache->lent, rev);

	if (lent == NULL) {
		lent = retention_alloc(sizeof(*lent) + record.len);
		lent->len = slice_copy(lent->bytes, record).len;
		lent->next = cache->all;
		cache->all = lent;
		idmap_add(&cache->lent, rev, lent);
	}
	return slice_of(lent->bytes, lent->len);
}

void
record_release(struct store_txn *txn)
{
	if (store_memo(txn) != NULL)
		free_lent(store_memo(txn));
}

void
record_cache_forget(struct store_txn *txn, uint64_t rev)
{
	struct record_cache *cache = store_memo(txn);
	struct value_index *index;

	if (cache == NULL)
		return;
	if (idmap_find(&cache->lent, rev) != NULL)
		idmap_remove(&cache->lent, rev);
	index = idmap_find(&cache->indexes, rev);
	if (index != NULL)
		idmap_remove(&cache->indexes, rev);
	free(index);
}

static int
compare_values(const void *a, const void *b)
{
	const struct indexed_value *x = a, *y = b;

	if (x->ino != y->ino)
		return x->ino < y->ino ? -1 : 1;
	return (x->offset > y->offset) - (x->offset < y->offset);
}

static struct value_index *
build_index(struct record_cache *cache, const struct record *r)
{
	struct value_index *index;
	struct slice value;
	struct reader in;
	uint64_t ino;
	size_t n = 0;

	for (reader_init(&in, r->values); record_value_next(&in, &ino, &value);)
		n++;
	index = retention_alloc(sizeof(*index) + n * sizeof(*index->values));
	for (reader_init(&in, r->values); record_value_next(&in, &ino, &value);) {
		index->values[index->n++] = (struct indexed_value){.ino = ino,
		    .offset = (uint32_t)(r->values.len - reader_left(&in) - value.len),
		    .len = (uint32_t)value.len};
	}
	qsort(index->values, n, sizeof(*index->values), compare_values);
	if (cache->indexes.n == INDEXED_RECORDS)
		idmap_free_all(&cache->indexes);
	idmap_add(&cache->indexes, r->rev, index);
	return index;
}

/* NULL: the transaction has made too few searches so far. */
static const struct value_index *
index_of(struct store_txn *txn, const struct record *r)
{
	struct record_cache *cache = record_cache_of(txn);
	const struct value_index *index = idmap_find(&cache->indexes, r->rev);

	if (index == NULL && ++cache->n_long_scans > LONG_SCANS)
		index = build_index(cache, r);
	return index;
}

static bool
search_index(const struct value_index *index, const struct record *r, uint64_t ino,
    size_t min_len, struct slice *ret)
{
	size_t low = 0, high = index->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (index->values[middle].ino < ino)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < index->n && index->values[low].ino == ino; low++) {
		const struct indexed_value *v = &index->values[low];

		if (v->len >= min_len) {
			*ret = slice_of((const uint8_t *)r->values.ptr + v->offset, v->len);
			return true;
		}
	}
	return false;
}

bool
record_find_value(struct store_txn *txn, const struct record *r, uint64_t ino, bool with_content,
    struct slice *ret)
{
	const size_t min_len = with_content ? SCHEMA_ATTR_LEN + 1 : 0;
	const struct value_index *index;
	struct slice value;
	struct reader in;
	uint64_t of;
	unsigned n = 0;

	for (reader_init(&in, r->values); record_value_next(&in, &of, &value);) {
		if (of == ino && value.len >= min_len) {
			*ret = value;
			return true;
		}
		if (++n == SHORT_SCAN && (index = index_of(txn, r)) != NULL)
			return search_index(index, r, ino, min_len, ret);
	}
	return false;
}

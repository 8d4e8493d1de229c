/*
 * index.c: which records are about a node.
 */
#include "config.h"

#include "past/past_internal.h"

static uint64_t
ino_at(struct slice nodes, size_t i)
{
	uint64_t ino;

	memcpy(&ino, (const uint8_t *)nodes.ptr + i * sizeof(ino), sizeof(ino));
	return ino;
}

static bool
has_node(const struct record *r, uint64_t ino)
{
	for (size_t i = 0; i < r->nodes.len / sizeof(ino); i++)
		if (ino_at(r->nodes, i) == ino)
			return true;
	return false;
}

/* What was changed itself, so that the block has an old value of it, has its rows behind
 * those of what has only something below it that was: a directory at the top is in each
 * block, and changes once in a year. */
#define ITSELF (UINT64_C(1) << 63)

/* Its nodes: first those with an old value, whose row is the only one then.  Copied, since
 * the store moves. */
static void
copy_nodes(const struct record *r, struct buf *ret, size_t *ret_n_itself)
{
	struct reader values;
	struct slice value;
	uint64_t ino;

	buf_init(ret, SIZE_MAX);
	for (reader_init(&values, r->values); record_value_next(&values, &ino, &value);)
		buf_u64(ret, ino);
	*ret_n_itself = ret->len / sizeof(ino);
	buf_raw(ret, r->nodes.ptr, r->nodes.len);
}

static void
index_rows(struct store_txn *txn, struct tree_past *past, uint64_t block, const struct record *r)
{
	struct slice key, value;
	size_t n_itself;
	struct buf nodes;
	struct key k;

	copy_nodes(r, &nodes, &n_itself);
	for (size_t i = 0; i < nodes.len / sizeof(uint64_t); i++) {
		uint64_t ino = ino_at(buf_slice(&nodes), i);

		key = schema_prefix(&k, FAMILY_RECORD_NODE, 2, ino, ITSELF | block);
		if (store_get(txn, key, &value))
			continue;
		if (i >= n_itself)
			key = schema_prefix(&k, FAMILY_RECORD_NODE, 2, ino, block);
		if (i >= n_itself && store_get(txn, key, &value))
			continue;
		store_put(txn, key, SLICE_EMPTY);
		past->bytes += key.len + PAST_ROW;
	}
	buf_fini(&nodes);
}

void
index_begin_block(struct store_txn *txn, struct tree_past *past, uint64_t rev)
{
	uint64_t block = past->newest / PAST_BLOCK, at;
	struct record r;

	if (block == rev / PAST_BLOCK)
		return;
	for (at = block * PAST_BLOCK; record_next(txn, at == 0 ? 0 : at - 1, &r);
	    at = r.rev + 1)
		index_rows(txn, past, block, &r);
}

static void
del_row(struct store_txn *txn, struct tree_past *past, uint64_t ino, uint64_t block)
{
	struct slice key, value;
	struct key k;

	key = schema_prefix(&k, FAMILY_RECORD_NODE, 2, ino, block);
	if (!store_get(txn, key, &value))
		return;
	store_del(txn, key);
	past->bytes -= key.len + PAST_ROW;
}

void
index_del(struct store_txn *txn, struct tree_past *past, const struct record *r)
{
	uint64_t block = r->rev / PAST_BLOCK;
	struct buf nodes;
	size_t n_itself;

	copy_nodes(r, &nodes, &n_itself);
	for (size_t i = 0; i < nodes.len / sizeof(uint64_t); i++) {
		del_row(txn, past, ino_at(buf_slice(&nodes), i), block);
		del_row(txn, past, ino_at(buf_slice(&nodes), i), ITSELF | block);
	}
	buf_fini(&nodes);
}

/* In one block, the first old value after that revision. */
static bool
node_in_block(struct store_txn *txn, uint64_t block, uint64_t ino, uint64_t rev,
    bool with_content, struct slice *ret, uint64_t *ret_rev)
{
	struct reader values;
	struct record r;
	uint64_t of;

	if (block != 0 && rev < block * PAST_BLOCK)
		rev = block * PAST_BLOCK - 1;
	for (; record_next(txn, rev, &r) && r.rev / PAST_BLOCK == block; rev = r.rev) {
		for (reader_init(&values, r.values); record_value_next(&values, &of, ret);) {
			*ret_rev = r.rev;
			if (of == ino && (!with_content || ret->len > SCHEMA_ATTR_LEN))
				return true;
		}
	}
	return false;
}

bool
index_node_after(struct store_txn *txn, uint64_t ino, uint64_t rev, bool with_content,
    struct slice *ret, uint64_t *ret_rev)
{
	uint64_t last = record_last(txn, UINT64_MAX), block = (rev + 1) / PAST_BLOCK, of;
	struct slice key, value;
	struct key k;

	if (last <= rev)
		return false;
	for (; block < last / PAST_BLOCK; block++) {
		if (!store_seek(txn, schema_prefix(&k, FAMILY_RECORD_NODE, 2, ino,
		    ITSELF | block), false, &key, &value) ||
		    !schema_parse(key, FAMILY_RECORD_NODE, &of, &block, NULL) || of != ino)
			break;
		block &= ~ITSELF;
		if (node_in_block(txn, block, ino, rev, with_content, ret, ret_rev))
			return true;
	}
	return node_in_block(txn, last / PAST_BLOCK, ino, rev, with_content, ret, ret_rev);
}

/* In one block, the newest before that revision. */
static uint64_t
before_in_block(struct store_txn *txn, uint64_t block, uint64_t ino, uint64_t rev)
{
	uint64_t at = block * PAST_BLOCK, found = 0;
	struct record r;

	for (at -= at != 0; record_next(txn, at, &r) && r.rev < rev &&
	    r.rev / PAST_BLOCK == block; at = r.rev) {
		if (has_node(&r, ino))
			found = r.rev;
	}
	return found;
}

/* The last one before that block with such a row; UINT64_MAX: none. */
static uint64_t
block_before(struct store_txn *txn, uint64_t ino, uint64_t block, uint64_t itself)
{
	struct slice key, value;
	uint64_t of, found;
	struct key k;

	return store_seek_back(txn, schema_prefix(&k, FAMILY_RECORD_NODE, 2, ino,
	    itself | block), &key, &value) &&
	    schema_parse(key, FAMILY_RECORD_NODE, &of, &found, NULL) && of == ino &&
	    (found & ITSELF) == itself ? found & ~ITSELF : UINT64_MAX;
}

uint64_t
record_before(struct store_txn *txn, uint64_t ino, uint64_t rev)
{
	uint64_t last = record_last(txn, UINT64_MAX), found = 0, block, other;

	if (rev > last / PAST_BLOCK * PAST_BLOCK)
		found = before_in_block(txn, last / PAST_BLOCK, ino, rev);
	for (block = (rev - (rev != 0)) / PAST_BLOCK + 1; found == 0;) {
		other = block_before(txn, ino, block, ITSELF);
		block = block_before(txn, ino, block, 0);
		if (block == UINT64_MAX || (other != UINT64_MAX && other > block))
			block = other;
		if (block == UINT64_MAX)
			return 0;
		found = before_in_block(txn, block, ino, rev);
	}
	return found;
}

/*
 * index.c: which records are about a node.
 */
#include "config.h"

#include "past/past_internal.h"

#include <stdlib.h>

#include "command/command.h"
#include "past/pack.h"

enum { RECENT_ROWS = 12 }; /* that add_row() searches for a duplicate */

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

/* Before LEVEL_INDEX: a block, when the next one begins. */
static void
index_block(struct store_txn *txn, struct tree_past *past, uint64_t block)
{
	uint64_t at = block * PAST_BLOCK;
	struct record r;

	for (at -= at != 0; record_next(txn, at, &r) && r.rev / PAST_BLOCK == block; at = r.rev)
		index_rows(txn, past, block, &r);
}

struct row {
	uint64_t ino, block; /* with ITSELF or without */
};

/* Of one node in one block that with ITSELF is the first. */
static int
compare_rows(const void *a, const void *b)
{
	const struct row *x = a, *y = b;

	if (x->ino != y->ino)
		return x->ino < y->ino ? -1 : 1;
	if ((x->block | ITSELF) != (y->block | ITSELF))
		return (x->block | ITSELF) < (y->block | ITSELF) ? -1 : 1;
	return (x->block < y->block) - (x->block > y->block);
}

/* Returns how many there are. */
static size_t
sort_rows(struct buf *b, struct row **ret)
{
	size_t n = b->len / sizeof(**ret);

	if (buf_error(b) != 0)
		abort(); /* as in recorder.c */
	*ret = (struct row *)(void *)b->ptr;
	if (n > 0)
		qsort(*ret, n, sizeof(**ret), compare_rows);
	return n;
}

/* Most records are below the same directories as the one before. */
static void
find_rows(struct store_txn *txn, uint64_t rev, struct buf *ret)
{
	struct record r, before = {0};
	struct reader values;
	struct slice value;
	struct row row;

	for (; record_next(txn, rev, &r); rev = r.rev, before = r) {
		row.block = ITSELF | r.rev / PAST_BLOCK;
		for (reader_init(&values, r.values); record_value_next(&values, &row.ino, &value);)
			buf_raw(ret, &row, sizeof(row));
		row.block = r.rev / PAST_BLOCK;
		if (before.rev / PAST_BLOCK != row.block)
			before.nodes = SLICE_EMPTY;
		for (size_t i = 0; i < r.nodes.len / sizeof(row.ino); i++) {
			row.ino = ino_at(r.nodes, i);
			if (i >= before.nodes.len / sizeof(row.ino) ||
			    row.ino != ino_at(before.nodes, i))
				buf_raw(ret, &row, sizeof(row));
		}
	}
}

/* All records after that revision, node by node.  Only its own block may have rows already. */
static void
index_after(struct store_txn *txn, struct tree_past *past, uint64_t rev)
{
	const struct index_rows index = index_rows_of(txn);
	struct buf found;
	struct row *rows;
	size_t n;

	buf_init(&found, SIZE_MAX);
	find_rows(txn, rev, &found);
	n = sort_rows(&found, &rows);
	for (size_t i = 0; i < n; i++) {
		uint64_t block = rows[i].block & ~ITSELF;

		if (i > 0 && rows[i - 1].ino == rows[i].ino &&
		    (rows[i - 1].block & ~ITSELF) == block)
			continue;
		if (block == rev / PAST_BLOCK && index_row_has(&index, rows[i].ino, rows[i].block))
			continue;
		index_row_add(&index, rows[i].ino, rows[i].block);
		past->bytes += INDEX_ENTRY_COST;
	}
	buf_fini(&found);
}

/*
 * The records that have no rows yet; it stands under no node.  A restore asks about each of
 * thousands of nodes, and mustn't look through all those records for each: so there is a filter,
 * a byte by the node, with ITSELF or without, and in that a bit by the block.
 */
enum { FILTER_BITS = 9 };
struct unindexed {
	uint64_t after; /* 0: none has come since LEVEL_INDEX, they are the newest block */
	uint8_t filter[1 << FILTER_BITS];
};

static size_t
filter_place(uint64_t ino)
{
	return ino * UINT64_C(0x9e3779b97f4a7c15) >> (64 - FILTER_BITS);
}

static uint8_t
filter_bit(uint64_t block)
{
	return (uint8_t)(1u << block % 8);
}

static void
unindexed_get(struct store_txn *txn, struct unindexed *ret)
{
	struct reader r;

	ret->after = 0;
	memset(ret->filter, 0xff, sizeof(ret->filter));
	if (!schema_get(txn, FAMILY_RECORD_NODE, 0, 0, &r))
		return;
	ret->after = reader_u64(&r);
	(void)slice_copy(ret->filter, reader_raw(&r, sizeof(ret->filter)));
}

static void
unindexed_put(struct store_txn *txn, const struct unindexed *u)
{
	uint8_t bytes[sizeof(*u)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, u->after);
	buf_raw(&b, u->filter, sizeof(u->filter));
	schema_put(txn, FAMILY_RECORD_NODE, 0, 0, &b);
}

static void
unindexed_add(struct unindexed *u, const struct record *r)
{
	uint8_t bit = filter_bit(r->rev / PAST_BLOCK);
	struct reader values;
	struct slice value;
	uint64_t ino;

	for (reader_init(&values, r->values); record_value_next(&values, &ino, &value);)
		u->filter[filter_place(ITSELF | ino)] |= bit;
	for (size_t i = 0; i < r->nodes.len / sizeof(ino); i++)
		u->filter[filter_place(ino_at(r->nodes, i))] |= bit;
}

/* The first block that may lack rows; and filter_bit() of those from there on that may lack one
 * of this node.  last: the newest record. */
static uint64_t
first_open_block(struct store_txn *txn, uint64_t last, uint64_t ino, uint8_t *ret_bits)
{
	struct unindexed u;

	unindexed_get(txn, &u);
	*ret_bits = u.filter[filter_place(ino)];
	return (u.after != 0 ? u.after : last) / PAST_BLOCK;
}

void
index_add(struct store_txn *txn, struct tree_meta *meta, const struct record *added)
{
	uint64_t block = meta->past.newest / PAST_BLOCK;
	struct unindexed u;

	if (meta->level < LEVEL_INDEX) {
		if (block != added->rev / PAST_BLOCK)
			index_block(txn, &meta->past, block);
		return;
	}
	unindexed_get(txn, &u);
	if (u.after != 0 && added->rev - u.after < LIMIT_UNINDEXED &&
	    added->nodes.len / sizeof(uint64_t) <= LIMIT_UNINDEXED_NODES) {
		unindexed_add(&u, added);
	} else {
		index_after(txn, &meta->past,
		    u.after != 0 ? u.after : block * PAST_BLOCK - (block != 0));
		u = (struct unindexed){.after = added->rev};
	}
	unindexed_put(txn, &u);
}

/* Most records repeat their file, and the directories of the record before: sort fewer rows. */
static void
add_row(struct buf *b, struct row row)
{
	const struct row *rows = (const void *)b->ptr;
	const size_t n = b->len / sizeof(row);

	for (size_t i = n; i > 0 && n - i < RECENT_ROWS; i--) {
		if (rows[i - 1].ino == row.ino && rows[i - 1].block == row.block)
			return;
	}
	buf_raw(b, &row, sizeof(row));
}

void
index_note_gone(struct buf *gone, const struct record *r)
{
	struct row row = {.block = r->rev / PAST_BLOCK};
	struct reader values;
	struct slice value;

	for (reader_init(&values, r->values); record_value_next(&values, &row.ino, &value);)
		add_row(gone, row);
	for (size_t i = 0; i < r->nodes.len / sizeof(row.ino); i++) {
		row.ino = ino_at(r->nodes, i);
		add_row(gone, row);
	}
}

/* Eviction leaves some records of a block.  Finds the rows that those still need, and
 * repacks them. */
static void
find_surviving_rows(struct store_txn *txn, const struct buf *gone, struct buf *ret)
{
	const struct row *rows = (const void *)gone->ptr;
	struct record r;

	for (size_t i = 0; i < gone->len / sizeof(*rows); i++) {
		uint64_t block = rows[i].block;

		if (i > 0 && rows[i - 1].block == block)
			continue;
		for (uint64_t at = 0; record_peek(txn, block, at, &r); at = r.rev)
			index_note_gone(ret, &r);
		pack_purge(txn, block);
	}
}

void
index_del(struct store_txn *txn, struct tree_past *past, struct buf *gone)
{
	const struct index_rows index = index_rows_of(txn);
	struct row *rows, *kept;
	struct buf surviving;
	size_t n, n_kept;

	buf_init(&surviving, SIZE_MAX);
	find_surviving_rows(txn, gone, &surviving);
	n_kept = sort_rows(&surviving, &kept);
	n = sort_rows(gone, &rows);
	for (size_t i = 0; i < n; i++) {
		if ((i > 0 && compare_rows(&rows[i - 1], &rows[i]) == 0) || (n_kept > 0 &&
		    bsearch(&rows[i], kept, n_kept, sizeof(*kept), compare_rows) != NULL))
			continue;
		if (index_row_del(&index, rows[i].ino, rows[i].block))
			past->bytes -= INDEX_ENTRY_COST;
		if (index_row_del(&index, rows[i].ino, ITSELF | rows[i].block))
			past->bytes -= INDEX_ENTRY_COST;
	}
	buf_fini(&surviving);
}

/* In one block, the first old value after that revision. */
static bool
node_in_block(struct store_txn *txn, uint64_t block, uint64_t ino, uint64_t rev,
    bool with_content, struct slice *ret, uint64_t *ret_rev)
{
	struct record r;

	for (; record_peek(txn, block, rev, &r); rev = r.rev) {
		if (!record_find_value(txn, &r, ino, with_content, ret))
			continue;
		*ret_rev = r.rev;
		/* Again, for a value that stays valid. */
		return record_get(txn, r.rev, &r) &&
		    record_find_value(txn, &r, ino, with_content, ret);
	}
	return false;
}

bool
index_node_after(struct store_txn *txn, uint64_t ino, uint64_t rev, bool with_content,
    struct slice *ret, uint64_t *ret_rev)
{
	uint64_t last = record_last(txn, UINT64_MAX), block = (rev + 1) / PAST_BLOCK;
	struct index_rows index;
	uint8_t bits;

	if (last <= rev)
		return false;
	index = index_rows_of(txn);
	for (; block <= last / PAST_BLOCK; block++) {
		block = index_row_from(&index, ino, ITSELF | block);
		if (block == UINT64_MAX)
			break;
		if (node_in_block(txn, block, ino, rev, with_content, ret, ret_rev))
			return true;
	}
	block = first_open_block(txn, last, ITSELF | ino, &bits);
	for (; block <= last / PAST_BLOCK; block++)
		if ((bits & filter_bit(block)) != 0 &&
		    node_in_block(txn, block, ino, rev, with_content, ret, ret_rev))
			return true;
	return false;
}

/* In one block, the newest before that revision. */
static uint64_t
before_in_block(struct store_txn *txn, uint64_t block, uint64_t ino, uint64_t rev)
{
	uint64_t found = 0;
	struct record r;

	for (uint64_t at = 0; record_peek(txn, block, at, &r) && r.rev < rev; at = r.rev) {
		if (has_node(&r, ino))
			found = r.rev;
	}
	return found;
}

uint64_t
record_before(struct store_txn *txn, uint64_t ino, uint64_t rev)
{
	uint64_t last = record_last(txn, UINT64_MAX), found = 0, block, other;
	const struct index_rows index = index_rows_of(txn);
	uint8_t bits;
	uint64_t open = first_open_block(txn, last, ino, &bits);

	for (block = last / PAST_BLOCK + 1; found == 0 && block-- > open;)
		if (rev > block * PAST_BLOCK && (bits & filter_bit(block)) != 0)
			found = before_in_block(txn, block, ino, rev);
	for (block = (rev - (rev != 0)) / PAST_BLOCK + 1; found == 0;) {
		other = index_row_before(&index, ino, ITSELF | block);
		block = index_row_before(&index, ino, block);
		if (block == UINT64_MAX || (other != UINT64_MAX && other > block))
			block = other;
		if (block == UINT64_MAX)
			return 0;
		found = before_in_block(txn, block, ino, rev);
	}
	return found;
}

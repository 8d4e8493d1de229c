/*
 * key_journal.c: see key_journal.h.
 */
#include "config.h"

#include "tree/key_journal.h"

#include <stdlib.h>

#include "tree/schema.h"

/* Charged per row in addition to its bytes: what the store and a gateway's index need for it. */
enum { ROW_OVERHEAD = 128 };

/*
 * Rows are indexed by file within blocks of this many.  One index over all rows would make each
 * write dirty a random page of the store, to speed up only `gov forget'.
 */
enum { BLOCK_ROWS = 256 };

struct journal_row {
	uint64_t file;
	uint64_t previous; /* row of the same file in the same block; 0: none */
	uint64_t bytes;	   /* as charged; not stored */
	struct key_undo undo;
};

bool
tree_journal_get(struct store_txn *txn, enum space_id space, struct key_journal *ret)
{
	struct reader r;

	*ret = (struct key_journal){.space = space, .first = 1, .end = 1};
	if (!schema_get(txn, FAMILY_JOURNAL, space, 0, &r))
		return false;
	ret->floor = reader_u64(&r);
	ret->first = reader_u64(&r);
	ret->end = reader_u64(&r);
	ret->bytes = reader_u64(&r);
	ret->has_replaced = reader_u8(&r) != 0;
	return true;
}

void
tree_journal_put(struct store_txn *txn, const struct key_journal *j)
{
	uint8_t bytes[4 * sizeof(uint64_t) + 1];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, j->floor);
	buf_u64(&b, j->first);
	buf_u64(&b, j->end);
	buf_u64(&b, j->bytes);
	buf_u8(&b, j->has_replaced);
	schema_put(txn, FAMILY_JOURNAL, j->space, 0, &b);
}

static bool
row_get(struct store_txn *txn, const struct key_journal *j, uint64_t n, struct journal_row *ret)
{
	struct reader r;

	if (n < j->first || n >= j->end || !schema_get(txn, FAMILY_JOURNAL_ROW, j->space, n, &r))
		return false;
	ret->bytes = ROW_OVERHEAD + reader_left(&r);
	ret->file = reader_u64(&r);
	ret->previous = reader_u64(&r);
	return key_undo_next(&r, &ret->undo) > 0;
}

static void
row_put(struct store_txn *txn, struct key_journal *j, uint64_t n, const struct journal_row *row)
{
	struct buf b;

	buf_init(&b, SIZE_MAX);
	(void)buf_reserve(&b, ROW_OVERHEAD + row->undo.path.len + row->undo.value.len);
	buf_u64(&b, row->file);
	buf_u64(&b, row->previous);
	key_undo_add(&b, &row->undo);
	if (buf_error(&b) != 0)
		abort(); /* an outcome that depends on memory would differ between hosts */
	schema_put(txn, FAMILY_JOURNAL_ROW, j->space, n, &b);
	j->bytes += ROW_OVERHEAD + b.len;
	buf_fini(&b);
}

/* The first number of the FAMILY_JOURNAL_FILE keys for the block that contains row n. */
static uint64_t
block_of(const struct key_journal *j, uint64_t n)
{
	return (uint64_t)j->space << 56 | n / BLOCK_ROWS;
}

static uint64_t
newest_row_of(struct store_txn *txn, uint64_t block, uint64_t file)
{
	return file == 0 ? 0 : schema_get_number(txn, FAMILY_JOURNAL_FILE, block, file);
}

bool
tree_journal_row(struct store_txn *txn, const struct key_journal *j, uint64_t n,
    struct key_undo *ret)
{
	struct journal_row row;

	if (!row_get(txn, j, n, &row))
		return false;
	*ret = row.undo;
	return true;
}

uint64_t
tree_journal_file(struct store_txn *txn, const struct key_journal *j, uint64_t n)
{
	struct journal_row row;

	return row_get(txn, j, n, &row) ? row.file : 0;
}

void
tree_journal_append(struct store_txn *txn, struct key_journal *j, const struct key_undo *undo,
    uint64_t file)
{
	const uint64_t block = block_of(j, j->end);
	const struct journal_row row = {.file = file, .previous = newest_row_of(txn, block, file),
	    .undo = *undo};

	row_put(txn, j, j->end, &row);
	if (file != 0) {
		schema_put_number(txn, FAMILY_JOURNAL_FILE, block, file, j->end);
		j->has_replaced = true;
	}
	j->end++;
}

bool
tree_journal_prune(struct store_txn *txn, struct key_journal *j)
{
	struct journal_row row;

	if (!row_get(txn, j, j->first, &row) || row.undo.rev >= j->floor)
		return false;
	if (newest_row_of(txn, block_of(j, j->first), row.file) == j->first)
		schema_del(txn, FAMILY_JOURNAL_FILE, block_of(j, j->first), row.file);
	schema_del(txn, FAMILY_JOURNAL_ROW, j->space, j->first++);
	j->bytes -= row.bytes;
	return true;
}

uint64_t
tree_journal_erase(struct store_txn *txn, struct key_journal *j, uint64_t file)
{
	struct journal_row row;
	uint64_t newest = 0;

	for (uint64_t block = block_of(j, j->first); block <= block_of(j, j->end); block++) {
		uint64_t n = newest_row_of(txn, block, file);

		if (n != 0)
			schema_del(txn, FAMILY_JOURNAL_FILE, block, file);
		for (; row_get(txn, j, n, &row); n = row.previous) {
			if (row.undo.rev > newest)
				newest = row.undo.rev;
			j->bytes -= row.bytes;
			row_put(txn, j, n, &(const struct journal_row){.undo.rev = row.undo.rev});
		}
	}
	return newest;
}

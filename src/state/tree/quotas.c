/*
 * quotas.c: see quotas.h.
 */
#include "config.h"

#include "tree/quotas.h"

#include <sys/stat.h>

#include <inttypes.h>

#include "tree/schema.h"

#define NO_QUOTAS UINT64_MAX /* from tree_quota_before() */

uint64_t
tree_quotas(struct store_txn *txn)
{
	return schema_get_number(txn, FAMILY_QUOTA, 0, 0);
}

bool
tree_quota_get(struct store_txn *txn, uint64_t dir, struct tree_quota *ret)
{
	struct reader r;

	if (dir == 0 || !schema_get(txn, FAMILY_QUOTA, dir, 0, &r))
		return false;
	ret->dir = dir;
	ret->limit.bytes = reader_u64(&r);
	ret->limit.files = reader_u64(&r);
	ret->used.bytes = reader_u64(&r);
	ret->used.files = reader_u64(&r);
	return reader_done(&r);
}

bool
tree_quota_next(struct store_txn *txn, uint64_t dir, struct tree_quota *ret)
{
	struct reader r;

	return schema_next(txn, FAMILY_QUOTA, dir, &dir, &r) && tree_quota_get(txn, dir, ret);
}

bool
tree_quota_over(struct store_txn *txn, uint64_t dir, struct tree_quota *ret)
{
	for (unsigned i = 0; i <= LIMIT_DEPTH && dir > TREE_ROOT; i++) {
		if (tree_quota_get(txn, dir, ret))
			return true;
		dir = tree_parent(txn, dir);
	}
	return false;
}

bool
tree_quota_outer(struct store_txn *txn, struct tree_quota *q)
{
	return tree_quota_over(txn, tree_parent(txn, q->dir), q);
}

void
tree_quota_put(struct store_txn *txn, const struct tree_quota *q)
{
	uint8_t bytes[sizeof(*q)];
	struct buf b = schema_value(bytes, sizeof(bytes));
	struct tree_quota old;

	if (!tree_quota_get(txn, q->dir, &old))
		schema_put_number(txn, FAMILY_QUOTA, 0, 0, tree_quotas(txn) + 1);
	buf_u64(&b, q->limit.bytes);
	buf_u64(&b, q->limit.files);
	buf_u64(&b, q->used.bytes);
	buf_u64(&b, q->used.files);
	schema_put(txn, FAMILY_QUOTA, q->dir, 0, &b);
}

void
tree_quota_del(struct store_txn *txn, uint64_t dir)
{
	uint64_t n = tree_quotas(txn);
	struct tree_quota q;

	if (n == 0 || !tree_quota_get(txn, dir, &q))
		return;
	schema_del(txn, FAMILY_QUOTA, dir, 0);
	schema_put_number(txn, FAMILY_QUOTA, 0, 0, n - 1);
}

uint64_t
tree_node_bytes(struct store_txn *txn, uint64_t ino)
{
	struct slice name = SLICE_EMPTY, value;
	uint64_t bytes = tree_content(txn, ino).len;

	while (tree_xattr_next(txn, ino, name, &name, &value))
		bytes += tree_xattr_bytes(name, value);
	return bytes;
}

bool
tree_usage_add(struct store_txn *txn, uint64_t dir, uint64_t max_files, struct tree_usage *sum)
{
	struct slice name = SLICE_EMPTY;
	struct tree_name entry;
	uint64_t at = dir;
	struct attr a;

	while (sum->files <= max_files) {
		if (!tree_name_next(txn, at, name, &name, &entry)) {
			if (at == dir || !tree_backlink_next(txn, at, 0, SLICE_EMPTY, &at, &name))
				return true;
			continue;
		}
		sum->files++;
		sum->bytes += tree_node_bytes(txn, entry.ino);
		if (tree_node_get(txn, entry.ino, &a) && S_ISDIR(a.mode)) {
			at = entry.ino;
			name = SLICE_EMPTY;
		}
	}
	return false;
}

/* Negated amounts subtract. */
static void
add_usage(struct store_txn *txn, uint64_t dir, uint64_t bytes, uint64_t files)
{
	struct tree_quota q;

	for (bool more = tree_quota_over(txn, dir, &q); more; more = tree_quota_outer(txn, &q)) {
		q.used.bytes += bytes;
		q.used.files += files;
		tree_quota_put(txn, &q);
	}
}

void
tree_quota_named(struct store_txn *txn, uint64_t dir, uint64_t ino, int n)
{
	if (tree_quotas(txn) != 0)
		add_usage(txn, dir, (uint64_t)n * tree_node_bytes(txn, ino), (uint64_t)n);
}

uint64_t
tree_quota_before(struct store_txn *txn, uint64_t ino)
{
	return tree_quotas(txn) == 0 ? NO_QUOTAS : tree_node_bytes(txn, ino);
}

void
tree_quota_after(struct store_txn *txn, uint64_t ino, uint64_t before)
{
	uint64_t grown = before == NO_QUOTAS ? 0 : tree_node_bytes(txn, ino) - before, dir = 0;
	struct slice name = SLICE_EMPTY;
	char copy[LIMIT_NAME];

	while (grown != 0 && tree_backlink_next(txn, ino, dir, name, &dir, &name)) {
		name = slice_copy(copy, name);
		add_usage(txn, dir, grown, 0);
	}
}

void
tree_check_quotas(struct store_txn *txn, struct finding *f)
{
	struct tree_quota q = {0};
	uint64_t n = 0;
	struct attr a;

	for (; !f->bad && tree_quota_next(txn, q.dir, &q); n++) {
		struct tree_usage sum = {0};

		(void)tree_usage_add(txn, q.dir, q.used.files, &sum);
		if (!tree_node_get(txn, q.dir, &a) || sum.bytes != q.used.bytes ||
		    sum.files != q.used.files)
			tree_found(f, "wrong quota usage for directory %" PRIu64, q.dir);
	}
	if (n != tree_quotas(txn))
		tree_found(f, "the number of directory quotas in the database does not match the "
		    "stored count");
}

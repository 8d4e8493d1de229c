/*
 * freezes.c: see freezes.h.  Under node 0 is how many there are: all that a change has to
 * look at, most of the time.
 */
#include "config.h"

#include "tree/freezes.h"

#include <stdio.h>

#include "tree/schema.h"

uint64_t
tree_freezes(struct store_txn *txn)
{
	return schema_get_number(txn, FAMILY_FREEZE, 0, 0);
}

static bool
parse_freeze(struct reader *r, uint64_t node, struct tree_freeze *ret)
{
	*ret = (struct tree_freeze){.node = node};
	ret->since_ns = reader_u64(r);
	ret->until_ns = reader_u64(r);
	ret->uid = reader_u32(r);
	(void)slice_copy(ret->by, reader_slice16(r, LIMIT_USER));
	(void)slice_copy(ret->why, reader_slice16(r, LIMIT_FREEZE_WHY));
	return reader_done(r);
}

bool
tree_freeze_get(struct store_txn *txn, uint64_t node, struct tree_freeze *ret)
{
	struct reader r;

	return node != 0 && schema_get(txn, FAMILY_FREEZE, node, 0, &r) &&
	    parse_freeze(&r, node, ret);
}

bool
tree_freeze_next(struct store_txn *txn, uint64_t node, struct tree_freeze *ret)
{
	struct reader r;

	return schema_next(txn, FAMILY_FREEZE, node, &node, &r) && parse_freeze(&r, node, ret);
}

void
tree_freeze_put(struct store_txn *txn, const struct tree_freeze *f)
{
	uint8_t bytes[sizeof(*f)];
	struct buf b = schema_value(bytes, sizeof(bytes));
	struct tree_freeze was;

	if (!tree_freeze_get(txn, f->node, &was))
		schema_put_nonzero(txn, FAMILY_FREEZE, 0, 0, tree_freezes(txn) + 1);
	buf_u64(&b, f->since_ns);
	buf_u64(&b, f->until_ns);
	buf_u32(&b, f->uid);
	buf_slice16(&b, slice_str(f->by));
	buf_slice16(&b, slice_str(f->why));
	schema_put(txn, FAMILY_FREEZE, f->node, 0, &b);
}

void
tree_freeze_del(struct store_txn *txn, uint64_t node)
{
	struct tree_freeze was;

	if (!tree_freeze_get(txn, node, &was))
		return;
	schema_del(txn, FAMILY_FREEZE, node, 0);
	schema_put_nonzero(txn, FAMILY_FREEZE, 0, 0, tree_freezes(txn) - 1);
}

/* What has a lifetime goes all the same. */
bool
tree_freeze_holds(struct store_txn *txn, const struct tree_freeze *f, uint64_t now_ns)
{
	struct attr a;

	return (f->until_ns == 0 || now_ns < f->until_ns) && tree_node_get(txn, f->node, &a);
}

static bool
is_frozen_itself(struct store_txn *txn, uint64_t node, uint64_t now_ns, struct tree_freeze *ret)
{
	return tree_freeze_get(txn, node, ret) && tree_freeze_holds(txn, ret, now_ns);
}

/* Each name counts, or one outside would be a way in. */
bool
tree_frozen(struct store_txn *txn, uint64_t node, uint64_t now_ns, struct tree_freeze *ret)
{
	uint8_t copy[LIMIT_NAME];
	struct slice name = SLICE_EMPTY;
	uint64_t dir = 0, last = 0;

	if (is_frozen_itself(txn, node, now_ns, ret))
		return true;
	for (; tree_backlink_next(txn, node, dir, name, &dir, &name); last = dir) {
		uint64_t up = dir == last ? 0 : dir;

		name = slice_copy(copy, name);
		for (unsigned i = 0; i <= LIMIT_DEPTH && up != 0; i++, up = tree_parent(txn, up)) {
			if (is_frozen_itself(txn, up, now_ns, ret))
				return true;
		}
	}
	return false;
}

bool
tree_frozen_below(struct store_txn *txn, uint64_t dir, uint64_t now_ns, struct tree_freeze *ret)
{
	for (uint64_t node = 0; tree_freeze_next(txn, node, ret); node = ret->node) {
		if (tree_freeze_holds(txn, ret, now_ns) && tree_has_name_below(txn, ret->node, dir))
			return true;
	}
	return false;
}

void
tree_freeze_tell(struct store_txn *txn, const struct tree_freeze *f, uint64_t now_ns, char *ret,
    size_t size)
{
	uint64_t left_s = (f->until_ns - now_ns) / 1000000000 + 1;
	struct slice path = slice_str("...");
	char bytes[80], until[48] = "until gov thaw";

	(void)tree_node_path(txn, f->node, bytes, sizeof(bytes), &path);
	if (f->until_ns != 0)
		snprintf(until, sizeof(until), "for %llu more %s",
		    (unsigned long long)(left_s > 120 ? left_s / 60 : left_s),
		    left_s > 120 ? "minutes" : "seconds");
	snprintf(ret, size, "%s has frozen /%.*s, %s: %s", f->by, (int)path.len,
	    path.len == 0 ? "" : (const char *)path.ptr, until, f->why);
}

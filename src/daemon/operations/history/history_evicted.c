/*
 * history_evicted.c: how the log reports evicted history.
 *
 * The state after a change is stored in the file's next record.  If that record was evicted, the
 * change would look like a removal, so the log falls back on what the change's own record says.
 */
#include "config.h"

#include <sys/stat.h>

#include "base/json.h"
#include "operations/history/history.h"
#include "past/evicted.h"
#include "past/follow.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/tree.h"

/* The nodes that had a name before and after a record; 0: none. */
struct sides {
	uint64_t was, is;
	uint32_t mode;
};

static bool
sides_of_op(const struct record_op *op, const struct history_name *n, struct sides *ret)
{
	*ret = (struct sides){op->node, op->node, op->mode};
	if (op->dir2 == n->dir && slice_eq(op->name2, n->name)) {
		ret->was = op->node2;
		return true;
	}
	switch (op->kind) {
	case CHANGE_CREATE:
	case CHANGE_MKDIR:
	case CHANGE_SYMLINK:
	case CHANGE_LINK:
		ret->was = 0;
		break;
	case CHANGE_UNLINK:
	case CHANGE_RMDIR:
	case CHANGE_RENAME:
		ret->is = 0;
		break;
	case CHANGE_EXCHANGE:
		ret->is = op->node2;
		break;
	default:
		break;
	}
	return op->dir == n->dir && slice_eq(op->name, n->name);
}

static struct sides
find_sides(const struct record *record, const struct history_name *n)
{
	struct sides all = {0}, one;
	struct record r = *record;
	struct record_op op;
	bool first = true;

	while (record_op(&r, &op)) {
		if (!sides_of_op(&op, n, &one))
			continue;
		all = (struct sides){first ? one.was : all.was, one.is, one.mode};
		first = false;
	}
	return all;
}

bool
history_is_evicted(struct store_txn *txn, const struct record *r, const struct history_name *n)
{
	struct sides sides;

	if (!past_is_partial(txn, r->rev - 1))
		return false;
	sides = find_sides(r, n);
	return (sides.was != 0 && past_entry_evicted(txn, r->rev - 1, n->dir, n->name)) ||
	    (sides.is != 0 && past_entry_evicted(txn, r->rev, n->dir, n->name));
}

static void
set_evicted_side(json_t *o, const char *key, uint64_t node, uint32_t mode)
{
	json_t *side;

	if (node == 0)
		return;
	side = json_pack("{s:b, s:i}", "evicted", true, "mode", (int)mode);
	json_set_id(side, "node", node);
	json_object_set_new(o, key, side);
}

json_t *
history_tell_evicted(const struct principal *s, struct store_txn *txn, const struct record *r,
    const struct history_name *n)
{
	struct sides sides = find_sides(r, n);
	char buf[LIMIT_PATH];
	struct slice path;
	json_t *o = NULL;

	if (!sight_lists(s, txn, r->rev, n->dir, n->name))
		return NULL;
	past_look(txn, r->rev);
	if (tree_name_path(txn, n->dir, n->name, buf, sizeof(buf) - 1, &path)) {
		o = json_object();
		json_set_path(o, "path", path);
		set_evicted_side(o, "was", sides.was, sides.mode);
		set_evicted_side(o, "is", sides.is, sides.mode);
	}
	past_look(txn, 0);
	return o;
}

static bool
is_record_missing(struct store_txn *txn, uint64_t dir, uint64_t rev)
{
	return rev > past_oldest(txn) && past_evicted_below(txn, dir, rev - 1, rev);
}

void
history_set_evicted(const struct principal *s, struct store_txn *txn, const struct follow *f,
    json_t *reply)
{
	struct past_summary summary;
	json_t *o, *authors;
	struct attr a;

	if (past_dir_summary(txn, f->node, &summary)) {
		if (!sight_reads(s, txn, 0, f->node))
			return;
	} else if (!past_name_summary(txn, f->dir, slice_of(f->name, f->name_len), &summary)) {
		/* The count went with the name's last record. */
		if (is_record_missing(txn, f->dir, f->since) ||
		    (tree_node_get(txn, f->node, &a) && is_record_missing(txn, f->dir, a.rev)))
			json_object_set_new(reply, "evicted", json_object());
		return;
	}
	o = json_object();
	authors = json_array();
	json_set_number(o, "first", summary.first);
	json_set_number(o, "last", summary.last);
	json_set_number(o, "count", summary.count);
	for (unsigned i = 0; i < summary.n_uids; i++)
		json_array_append_new(authors,
		    json_pack("{s:I}", "uid", (json_int_t)summary.uids[i]));
	json_object_set_new(o, "authors", authors);
	json_object_set_new(reply, "evicted", o);
}

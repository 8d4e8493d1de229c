/*
 * history_compare.c: what differs between two revisions: one directory at a time, since
 * most of them are equal, which the records of history say.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>

#include "base/clock.h"
#include "base/hex.h"
#include "operations/history/history.h"
#include "operations/history/tell.h"
#include "past/evicted.h"
#include "past/follow.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/tree.h"

struct compared {
	const struct principal *sight;
	struct store_txn *txn;
	uint64_t from, to; /* revisions; 0: as if there were nothing */
	uint64_t dir;
	bool is_new; /* by that name: all in it is, but may have been elsewhere */
};

/* The next name after `after` at that revision; false: no more. */
static bool
next_at(struct store_txn *txn, uint64_t rev, uint64_t dir, struct slice after,
    struct slice *ret_name, uint64_t *ret_ino)
{
	struct tree_name entry;
	bool found;

	*ret_ino = 0;
	if (rev == 0)
		return false;
	past_look(txn, rev);
	found = tree_name_next(txn, dir, after, ret_name, &entry);
	past_look(txn, 0);
	if (found)
		*ret_ino = entry.ino;
	return found;
}

/* Of a directory: or anything below it. */
static bool
has_node_changed(const struct compared *c, uint64_t ino)
{
	uint64_t old = c->from < c->to ? c->from : c->to, new = c->from + c->to - old;
	struct attr now, a, b;

	if (tree_node_get(c->txn, ino, &now) && !S_ISDIR(now.mode) && now.attr_rev <= old)
		return false;
	if (record_before(c->txn, ino, new + 1) > old || past_evicted_below(c->txn, ino, old, new))
		return true;
	return past_is_partial(c->txn, old) && past_node_get(c->txn, old, ino, &a) &&
	    past_node_get(c->txn, new, ino, &b) && a.attr_rev != b.attr_rev;
}

bool
history_has_changed(struct store_txn *txn, uint64_t from, uint64_t to, uint64_t node)
{
	return has_node_changed(&(const struct compared){.txn = txn, .from = from, .to = to}, node);
}

/* One retained record separates the revisions, so it names everything that differs. */
static bool
is_one_change(const struct compared *c, struct record *ret)
{
	return c->from != 0 && !c->is_new && c->to == c->from + 1 && record_get(c->txn, c->to, ret);
}

/* Could the comparison of this directory miss an entry? */
static bool
is_listing_evicted(const struct compared *c)
{
	struct record_op op;
	struct record r;
	bool touched = !is_one_change(c, &r) || r.n_ops > LIMIT_RECORD_OPS;

	while (!touched && record_op(&r, &op))
		touched = op.dir == c->dir || op.dir2 == c->dir;
	return touched && (past_listing_evicted(c->txn, c->to, c->dir) ||
	    (!c->is_new && past_listing_evicted(c->txn, c->from, c->dir)));
}

static bool
is_entry_evicted(const struct compared *c, struct slice name, uint64_t was, uint64_t is)
{
	struct record r;

	return ((was != 0 && past_entry_evicted(c->txn, c->from, c->dir, name)) ||
	    (is != 0 && past_entry_evicted(c->txn, c->to, c->dir, name))) &&
	    (was != is || !is_one_change(c, &r) || has_node_changed(c, is));
}

/* What a new file was at the older revision, by another name that nobody has now. */
static bool
find_origin(const struct compared *c, const struct history_name *is, struct follow *f,
    struct history_name *ret)
{
	struct tree_name other;
	bool taken;

	if (c->from == 0 || c->from >= c->to ||
	    !follow_name(c->txn, c->to, is->dir, is->name, f) ||
	    !follow_back_to(c->txn, c->from, f))
		return false;
	*ret = (struct history_name){c->from, f->dir, slice_of(f->name, f->name_len)};
	if (ret->dir == is->dir && slice_eq(ret->name, is->name))
		return true; /* with its directory */
	past_look(c->txn, c->to);
	taken = tree_name_get(c->txn, ret->dir, ret->name, &other);
	past_look(c->txn, 0);
	return !taken;
}

static bool
is_dir_now(const struct compared *c, uint64_t ino)
{
	struct attr a;
	bool ret;

	past_look(c->txn, c->to);
	ret = tree_node_get(c->txn, ino, &a) && S_ISDIR(a.mode);
	past_look(c->txn, 0);
	return ret;
}

static void
add_name(const struct compared *c, struct slice name, uint64_t was, uint64_t is, json_t *list)
{
	struct history_name a = {was != 0 ? c->from : 0, c->dir, name}, origin;
	struct history_name b = {is != 0 ? c->to : 0, c->dir, name};
	struct follow f;
	json_t *o;

	if (was == is && !has_node_changed(c, is))
		return;
	/* Those of a directory that was moved are found one by one. */
	if (was == 0 && !is_dir_now(c, is) && find_origin(c, &b, &f, &origin))
		a = origin;
	o = history_tell(c->sight, c->txn, &a, &b);
	if (o != NULL)
		json_array_append_new(list, o);
}

/* With an empty name: may the caller list the directory at all? */
static bool
lists_at(const struct compared *c, uint64_t rev, struct slice name)
{
	return rev != 0 && sight_lists(c->sight, c->txn, rev, c->dir, name);
}

/* The reply repeats the last name of a page, so the caller must be allowed to know that name. */
static bool
may_end_page(const struct compared *c, struct slice name, uint64_t was, uint64_t is)
{
	return (was != 0 && lists_at(c, c->from, name)) || (is != 0 && lists_at(c, c->to, name));
}

/* Names of both revisions, in one order.  1: there are more, behind ret_last; 0; -ENODATA. */
static int
list_names(const struct compared *c, char ret_last[LIMIT_NAME], size_t *len, json_t *list)
{
	uint64_t until = clock_now_ns() + LIMIT_TURN_MS * NS_PER_MS, was, is;
	struct slice last, a = SLICE_EMPTY, b = SLICE_EMPTY;
	bool in_a, in_b;

	if (is_listing_evicted(c))
		return -ENODATA;
	if (!lists_at(c, c->from, SLICE_EMPTY) && !lists_at(c, c->to, SLICE_EMPTY))
		return 0;
	for (;;) {
		last = slice_of(ret_last, *len);
		in_a = next_at(c->txn, c->is_new ? 0 : c->from, c->dir, last, &a, &was);
		in_b = next_at(c->txn, c->to, c->dir, last, &b, &is);
		if (!in_a && !in_b)
			return 0;
		if (in_a && in_b && slice_cmp(a, b) < 0)
			is = 0;
		else if (in_a && in_b && slice_cmp(a, b) > 0)
			was = 0;
		if (was != 0)
			b = a;
		*len = b.len;
		memcpy(ret_last, b.ptr, b.len);
		if (is_entry_evicted(c, slice_of(ret_last, *len), was, is))
			return -ENODATA;
		add_name(c, slice_of(ret_last, *len), was, is, list);
		if ((json_array_size(list) >= LIMIT_LOG_PAGE || clock_now_ns() > until) &&
		    may_end_page(c, slice_of(ret_last, *len), was, is))
			return 1;
	}
}

/* ---- one path ---- */

/* False: there is nothing of that name after that revision. */
static bool
find_path(struct store_txn *txn, struct slice path, struct history_name *ret, uint64_t *ret_ino)
{
	const char *p = path.ptr, *end = p + path.len, *name;
	struct tree_name entry = {.ino = TREE_ROOT};
	bool found = true;

	past_look(txn, ret->rev);
	while (found && p < end) {
		for (name = p; p < end && *p != '/';)
			p++;
		ret->dir = p > name ? entry.ino : ret->dir;
		ret->name = p > name ? slice_of(name, (size_t)(p - name)) : ret->name;
		found = p == name || (ret->name.len <= LIMIT_NAME &&
		    tree_name_get(txn, entry.ino, ret->name, &entry));
		p += p < end;
	}
	past_look(txn, 0);
	*ret_ino = found ? entry.ino : 0;
	return found && ret->dir != 0;
}

/* What the path is at the newer revision it was at the older one perhaps by another
 * name. */
static int
compare_path(const struct compared *c, struct slice path, json_t *list)
{
	struct history_name was = {.rev = c->from}, is = {.rev = c->to};
	struct follow f;
	uint64_t a, b;
	bool in_a = find_path(c->txn, path, &was, &a), in_b = find_path(c->txn, path, &is, &b);
	json_t *o;

	if (past_path_evicted(c->txn, c->from, path) || past_path_evicted(c->txn, c->to, path))
		return -ENODATA;
	if (!in_a && !in_b)
		return -ENOENT;
	if (!in_b)
		is.rev = 0;
	if (!in_a && !find_origin(c, &is, &f, &was))
		was.rev = 0;
	if (a == b && !has_node_changed(c, b))
		return 0;
	o = history_tell(c->sight, c->txn, &was, &is);
	if (o == NULL)
		return -EACCES;
	json_array_append_new(list, o);
	return 0;
}

/*
 * {"from":N, "to":N} and "node":..., a directory: the names in it that differ, or of whose
 * directories something does; 0 is an empty tree.  "last" of the answer says that there are
 * more: the request goes on behind it.  "new":true, if that directory has another name
 * than it had, so that all in it has.  Or "path":..., what has that name.
 */
int
query_compare(struct query *q, struct slice *ret_bytes)
{
	json_t *request = q->request, *reply = q->reply, *list = json_array();
	const char *node = json_string_value(json_object_get(request, "node"));
	struct compared c = {.sight = &q->caller,
	    .txn = q->txn,
	    .is_new = json_is_true(json_object_get(request, "new"))};
	char path[LIMIT_PATH];
	size_t len = 0;
	int err = 0;

	json_object_set_new(reply, "names", list);
	if (json_integer_value(json_object_get(request, "from")) != 0)
		err = history_rev(c.txn, request, "from", reply, &c.from);
	if (err == 0 && json_integer_value(json_object_get(request, "to")) != 0)
		err = history_rev(c.txn, request, "to", reply, &c.to);
	if (err == 0 && history_get_path(request, "path", path, sizeof(path), &len)) {
		if (!scope_covers(&q->caller.scope, slice_of(path, len)))
			return ctl_refuse_as(reply, REFUSAL_out_of_scope);
		err = compare_path(&c, slice_of(path, len), list);
	} else if (err == 0 && node != NULL && hex_parse_u64(node, &c.dir) == 0) {
		/* An empty list would claim that nothing differs. */
		if (c.dir == TREE_ROOT && q->caller.scope.paths_len != 0)
			return ctl_refuse_as(reply, REFUSAL_out_of_scope);
		(void)history_get_path(request, "last", path, LIMIT_NAME, &len);
		if (len > LIMIT_NAME)
			err = -ENAMETOOLONG;
		else
			err = list_names(&c, path, &len, list);
		if (err > 0)
			json_set_path(reply, "last", slice_of(path, len));
	} else if (err == 0) {
		err = -EINVAL;
	}
	if (err == -ENODATA)
		return ctl_refuse(reply, err, PAST_EVICTED_TEXT);
	return err < 0 ? err : 0;
}

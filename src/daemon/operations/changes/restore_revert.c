/*
 * restore_revert.c: expands the "revert" of a restore into the request that undoes that revision.
 *
 * The result is an ordinary restore of each path that the revision changed, so the rules for
 * restores apply to it unchanged.  Only a rename within one directory becomes a rename instead: it
 * exposes nothing, and the file keeps its identity, its locks and its later changes.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "operations/changes/change.h"
#include "operations/history/history.h"
#include "past/follow.h"
#include "past/past.h"
#include "past/record.h"
#include "past/undo.h"
#include "tree/access_tag.h"
#include "tree/quotas.h"
#include "tree/rules.h"

struct revert {
	struct compilation *c;
	uint64_t rev;  /* to undo */
	uint64_t base; /* the revision that counts as the present */
	/* A program's single call, so the revision can be one step of a save or of rm -r. */
	bool is_step;
	bool has_hidden_path;
	bool moves; /* undoing only one end of a move would duplicate or delete the file */
	bool is_shallow; /* an operand is removed, or is a directory whose other entries stay */
	json_t *paths; /* the revision to restore, by path */
	int err;
};

/* ---- the tree at a revision ---- */

static struct attr
attr_at(struct store_txn *txn, uint64_t rev, struct slice path)
{
	struct attr a = {0};

	past_look(txn, rev);
	(void)tree_node_get(txn, tree_lookup_path(txn, path), &a);
	past_look(txn, 0);
	return a;
}

/* Advances *name, which begins empty. */
static bool
next_entry_at(struct store_txn *txn, uint64_t rev, uint64_t dir, struct slice *name, uint64_t *ret)
{
	struct tree_name entry = {0};
	bool found;

	past_look(txn, rev);
	found = tree_name_next(txn, dir, *name, name, &entry);
	past_look(txn, 0);
	*ret = entry.ino;
	return found;
}

static bool
name_path_at(struct store_txn *txn, const struct history_name *n, char ret[LIMIT_PATH])
{
	struct slice path = SLICE_EMPTY;
	bool found;

	past_look(txn, n->rev);
	found = tree_name_ino(txn, n->dir, n->name) != 0 &&
	    tree_name_path(txn, n->dir, n->name, ret, LIMIT_PATH - 1, &path);
	past_look(txn, 0);
	memmove(ret, found ? path.ptr : "", found ? path.len : 0);
	ret[found ? path.len : 0] = '\0';
	return found;
}

/* ---- which paths the revision changed ---- */

/* Lists the path and, if the revision replaced or moved a directory there, all paths below it. */
static void /* NOLINTNEXTLINE(misc-no-recursion): up to LIMIT_DEPTH */
add_changed_path(struct revert *r, char path[LIMIT_PATH], uint64_t to)
{
	struct store_txn *txn = r->c->txn;
	const uint64_t revs[] = {to, r->rev};
	const struct attr sides[] = {attr_at(txn, to, slice_str(path)),
	    attr_at(txn, r->rev, slice_str(path))};
	const size_t len = strlen(path);
	uint64_t ino;

	if (r->err != 0 || json_object_get(r->paths, path) != NULL)
		return;
	if (json_object_size(r->paths) == LIMIT_BATCHED)
		r->err = -E2BIG;
	json_object_set_new_nocheck(r->paths, path, json_integer((json_int_t)to));
	for (unsigned i = 0; i < 2 && sides[0].ino != sides[1].ino; i++) {
		struct slice name = SLICE_EMPTY;

		while (r->err == 0 && S_ISDIR(sides[i].mode) &&
		    next_entry_at(txn, revs[i], sides[i].ino, &name, &ino)) {
			if (!sight_lists(r->c->who, txn, revs[i], sides[i].ino, name)) {
				r->has_hidden_path = true;
				break;
			}
			if (len + 1 + name.len >= LIMIT_PATH) {
				r->err = -ENAMETOOLONG;
				break;
			}
			path[len] = '/';
			path[len + 1 + slice_copy(path + len + 1, name).len] = '\0';
			add_changed_path(r, path, to);
			path[len] = '\0';
		}
	}
}

/* rm -r empties a directory in earlier revisions.  The undo includes those, as gov restore does. */
static uint64_t
before_removal(const struct revert *r, const char *path)
{
	struct undo u;

	undo_find(r->c->txn, &(const struct undo_request){.path = slice_str(path),
	    .is_abandoned = r->c->is_abandoned}, &u);
	return u.rev == r->rev && u.before != 0 ? u.before : r->rev - 1;
}

static bool
add_changed_name(void *arg, const struct changed_name *n)
{
	struct revert *r = arg;
	struct store_txn *txn = r->c->txn;
	struct history_name sides[] = {{r->rev - 1, n->dir, n->name}, {r->rev, n->dir, n->name}};
	char path[LIMIT_PATH];
	struct attr moved;

	if (n->is_evicted) {
		r->has_hidden_path = true;
		return true;
	}
	if (r->is_step && history_is_passing(txn, &sides[1], false))
		return true;
	if (r->is_step)
		history_settle(txn, &sides[0]);
	r->moves |= n->was != 0 && n->was != n->is && past_node_get(txn, r->rev, n->was, &moved);
	for (unsigned i = 0; i < 2; i++) {
		if (!name_path_at(txn, &sides[i], path))
			continue;
		if (sight_lists(r->c->who, txn, sides[i].rev, n->dir, n->name))
			add_changed_path(r, path, sides[0].rev);
		else
			r->has_hidden_path = true;
	}
	return r->err == 0;
}

/* A step that removed a directory has only that path. */
static void
include_emptying(struct revert *r)
{
	void *only = json_object_iter(r->paths);
	char path[LIMIT_PATH];

	if (!r->is_step || r->moves || json_object_size(r->paths) != 1)
		return;
	path[slice_copy(path, slice_str(json_object_iter_key(only))).len] = '\0';
	if (!S_ISDIR(attr_at(r->c->txn, r->rev - 1, slice_str(path)).mode) ||
	    attr_at(r->c->txn, r->rev, slice_str(path)).ino != 0)
		return;
	json_object_clear(r->paths);
	add_changed_path(r, path, before_removal(r, path));
}

/* ---- which of them have changed again ---- */

static bool
has_same_content(const struct revert *r, const struct attr *left, const struct attr *now)
{
	struct slice contents[2];
	int err;

	if (left->ino == now->ino && left->rev == now->rev)
		return true;
	past_look(r->c->txn, r->rev);
	err = past_content(r->c->txn, left->ino, &contents[0]);
	past_look(r->c->txn, r->base);
	err = err != 0 ? err : past_content(r->c->txn, now->ino, &contents[1]);
	past_look(r->c->txn, 0);
	/* The answer must not confirm a guess at unreadable content. */
	return err == 0 && slice_eq(contents[0], contents[1]) &&
	    sight_reads(r->c->who, r->c->txn, r->rev, left->ino) &&
	    sight_reads(r->c->who, r->c->txn, r->base, now->ino);
}

static bool
has_same_access(const struct revert *r, const struct attr *left, const struct attr *now)
{
	struct store_txn *txn = r->c->txn;
	uint64_t tags[2];

	past_look(txn, r->rev);
	tags[0] = access_tag_of(txn, left);
	past_look(txn, r->base);
	tags[1] = access_tag_of(txn, now);
	past_look(txn, 0);
	return tags[0] == tags[1];
}

/*
 * Is the node still as the revision left it?  Contents are compared, so that revisions can be
 * undone one after the other.  `is_removed': the undo removes a directory with all that it has now.
 */
static bool /* NOLINTNEXTLINE(misc-no-recursion): up to LIMIT_DEPTH */
is_as_left(const struct revert *r, uint64_t left_ino, uint64_t now_ino, bool is_removed)
{
	struct store_txn *txn = r->c->txn;
	struct attr left = {0}, now = {0};
	struct slice name = SLICE_EMPTY;
	struct tree_name entry;
	uint64_t ino;

	(void)past_node_get(txn, r->rev, left_ino, &left);
	(void)past_node_get(txn, r->base, now_ino, &now);
	if (left_ino == 0 || now_ino == 0 || ((left.mode ^ now.mode) & S_IFMT) != 0)
		return left_ino == now_ino;
	/* A moved file returns with its old access, which must not lift a later restriction. */
	if (r->moves && !has_same_access(r, &left, &now))
		return false;
	if (!S_ISDIR(now.mode))
		return has_same_content(r, &left, &now);
	while (is_removed && next_entry_at(txn, r->base, now_ino, &name, &ino)) {
		if (!past_name_get(txn, r->rev, left_ino, name, &entry) ||
		    !is_as_left(r, entry.ino, ino, true))
			return false;
	}
	return true;
}

/* A restore never changes the rules of a directory that stays. */
static bool
changes_rule(const struct revert *r, uint64_t to, uint64_t old_dir, uint64_t new_dir)
{
	bool differs = false;

	for (enum rule_kind kind = 0; kind < N_RULES && !differs; kind++) {
		struct slice old = SLICE_EMPTY, new = SLICE_EMPTY;

		past_look(r->c->txn, to);
		(void)tree_rule(r->c->txn, old_dir, kind, &old);
		past_look(r->c->txn, r->rev);
		(void)tree_rule(r->c->txn, new_dir, kind, &new);
		differs = !slice_eq(old, new);
	}
	past_look(r->c->txn, 0);
	return differs;
}

/* Such a path is removed with the directory that has replaced the file. */
static bool
is_below_old_file(struct store_txn *txn, uint64_t to, const char *path)
{
	for (const char *slash = path; (slash = strchr(slash, '/')) != NULL; slash++) {
		const struct attr a = attr_at(txn, to, slice_of(path, (size_t)(slash - path)));

		if (!S_ISDIR(a.mode))
			return a.ino != 0;
	}
	return false;
}

/* ---- the request ---- */

static int
refuse_changed(const struct revert *r, const char *path, const char *consequence)
{
	json_set_path(r->c->reply, "path", slice_str(path));
	return ctl_refuse(r->c->reply, ctl_refuse_as(r->c->reply, REFUSAL_changed_since),
	    "/%s has changed since revision %" PRIu64 "%s; undo the later changes first", path,
	    r->rev, consequence);
}

/* Appends a path that returns, and prepends one that is removed, so that its directory follows. */
static int
add_operand(struct revert *r, const char *path, json_t *returning, json_t *removed)
{
	struct store_txn *txn = r->c->txn;
	const uint64_t to = change_number(r->paths, path, 0);
	const struct attr was = attr_at(txn, to, slice_str(path));
	const struct attr left = attr_at(txn, r->rev, slice_str(path));
	const struct attr now = attr_at(txn, r->base, slice_str(path));
	const bool changed_only_attributes = was.ino != 0 && was.ino == left.ino &&
	    (S_ISDIR(was.mode) || was.rev == left.rev);
	struct tree_quota quota;
	struct tree_life life;
	json_t *operand;

	if (explain_partition(txn, slice_str(path), r->c->reply))
		return -EXDEV;
	if (S_ISDIR(was.mode) && S_ISDIR(left.mode) && changes_rule(r, to, was.ino, left.ino))
		return ctl_refuse(r->c->reply, -EOPNOTSUPP, "the revision changed a rule of /%s, "
		    "and a rollback keeps the present rules; set the rule again instead", path);
	if (is_below_old_file(txn, to, path))
		return 0;
	if (!is_as_left(r, left.ino, now.ino, !S_ISDIR(was.mode)) ||
	    (changed_only_attributes && !has_same_access(r, &left, &now))) {
		change_skip(r->c->reply, slice_str(path), REFUSAL_changed_since);
		return r->moves ? refuse_changed(r, path, ", which moved files") : 0;
	}
	/* History lacks its old path, so its files would be removed and not return there. */
	if (tree_life_get(txn, now.ino, &life))
		return ctl_refuse(r->c->reply, -EOPNOTSUPP, "/%s has a lifetime, so it has no "
		    "history; roll back the other files one by one", path);
	if (r->moves && was.ino == 0 && tree_quota_get(txn, now.ino, &quota))
		return ctl_refuse(r->c->reply, -EOPNOTSUPP, "/%s has a quota, which its restored "
		    "copy would lack; move the directory back instead", path);
	r->is_shallow |= was.ino == 0 || S_ISDIR(now.mode);
	operand = json_pack("{s:I}", "to", (json_int_t)to);
	json_set_path(operand, "path", slice_str(path));
	return json_array_insert_new(was.ino != 0 ? returning : removed,
	    was.ino != 0 ? json_array_size(returning) : 0, operand) == 0 ? 0 : -ENOMEM;
}

static int
compare_path_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/*
 * Leaves only the top of each directory that returns whole.  A restore sets such a directory's
 * mode and rules after its entries, which they might refuse; a shallow one sets them first.
 */
static json_t *
top_operands(json_t *operands)
{
	json_t *tops = json_array(), *seen = json_object(), *operand;
	char path[LIMIT_PATH];
	size_t i, len;

	json_array_foreach(operands, i, operand) {
		const char *slash;

		(void)history_get_path(operand, "path", path, sizeof(path), &len);
		slash = memrchr(path, '/', len);
		if (slash == NULL || json_object_getn(seen, path, (size_t)(slash - path)) == NULL)
			json_array_append(tops, operand);
		json_object_setn_new_nocheck(seen, path, len, json_true());
	}
	json_decref(seen);
	return tops;
}

static int
set_restored_paths(struct revert *r, json_t *request)
{
	const char **sorted = calloc(json_object_size(r->paths), sizeof(*sorted)), *path;
	json_t *operands = json_array(), *removed = json_array(), *unused;
	int err = sorted != NULL ? 0 : -ENOMEM;
	size_t n = 0;

	if (err == 0) {
		json_object_foreach(r->paths, path, unused)
			sorted[n++] = path;
		qsort((void *)sorted, n, sizeof(*sorted), compare_path_names);
	}
	for (size_t i = 0; i < n && err == 0; i++)
		err = add_operand(r, sorted[i], operands, removed);
	json_array_extend(operands, removed);
	if (err == 0 && json_array_size(operands) == 0)
		err = refuse_changed(r, sorted[0], n > 1 ? ", as have its other paths" : "");
	json_object_update_new(request, json_pack("{s:o, s:b, s:I}", "paths",
	    r->is_shallow ? json_incref(operands) : top_operands(operands),
	    "shallow", r->is_shallow, "if_rev", (json_int_t)r->base));
	json_decref(operands);
	json_decref(removed);
	free((void *)sorted);
	return err;
}

/* False unless the revision only renamed one node within its directory, which can be reversed. */
static bool
set_reverse_rename(const struct revert *r, struct record record, json_t *request)
{
	struct store_txn *txn = r->c->txn;
	char old[LIMIT_PATH], new[LIMIT_PATH];
	struct record_op op;
	json_t *change;

	if (record.n_ops != 1 || !record_op(&record, &op) || op.kind != CHANGE_RENAME ||
	    op.dir != op.dir2 || op.node2 != 0)
		return false;
	if (!name_path_at(txn, &(const struct history_name){r->rev - 1, op.dir, op.name}, old) ||
	    !name_path_at(txn, &(const struct history_name){r->rev, op.dir, op.name2}, new))
		return false;
	/* If the old name was a temporary file, the rename has created a file. */
	if (r->is_step &&
	    history_is_passing(txn, &(const struct history_name){r->rev, op.dir, op.name}, false))
		return false;
	if (attr_at(txn, r->base, slice_str(old)).ino != 0 ||
	    attr_at(txn, r->base, slice_str(new)).ino != op.node ||
	    !sight_lists(r->c->who, txn, 0, op.dir, op.name) ||
	    !sight_lists(r->c->who, txn, 0, op.dir, op.name2))
		return false;
	change = json_object();
	json_set_path(change, "path", slice_str(old));
	json_set_path(change, "from", slice_str(new));
	json_object_set_new(request, "changes", json_pack("[o]", change));
	return true;
}

static int
expand_record(struct revert *r, const struct record *record, json_t *request)
{
	json_t *reply = r->c->reply;

	if (set_reverse_rename(r, *record, request))
		return 0;
	history_each_name(r->c->txn, record, &(const struct follow){.node = TREE_ROOT},
	    add_changed_name, r);
	include_emptying(r);
	if (r->err != 0)
		return r->err;
	if (json_object_size(r->paths) == 0)
		return ctl_refuse(reply, -ENOENT, "revision %" PRIu64 " has no change that you may "
		    "see and that is still retained", r->rev);
	if (r->has_hidden_path)
		return ctl_refuse(reply, -EACCES, "revision %" PRIu64 " also changed paths that "
		    "you may not see, or that are no longer retained; roll back its files one by "
		    "one", r->rev);
	return set_restored_paths(r, request);
}

int
restore_expand_revert(struct compilation *c, json_t *request)
{
	static const char *const excluded[] = {"path", "path_hex", "paths", "to", "follow"};
	struct revert r = {c, .base = change_number(request, "if_rev", c->meta.rev)};
	struct record record;
	int err;

	for (size_t i = 0; i < sizeof(excluded) / sizeof(*excluded); i++) {
		const json_t *value = json_object_get(request, excluded[i]);

		/* govfs-web sends an empty path if its client has sent none. */
		if (value != NULL && (!json_is_string(value) || json_string_length(value) != 0))
			return ctl_refuse(c->reply, -EINVAL,
			    "\"revert\" cannot be used with \"%s\"", excluded[i]);
	}
	err = history_rev(c->txn, request, "revert", c->reply, &r.rev);
	if (err != 0)
		return err;
	if (r.base < r.rev || r.base > c->meta.rev)
		return ctl_refuse(c->reply, -EINVAL,
		    "\"if_rev\" must lie between \"revert\" and the newest revision");
	if (!past_has(c->txn, r.rev - 1) || !record_get(c->txn, r.rev, &record))
		return ctl_refuse(c->reply, -ENODATA,
		    "the state before revision %" PRIu64 " is not retained", r.rev);
	c->base = r.base;
	r.is_step = record.kind == RECORD_EDIT && !record.is_change_set;
	r.paths = json_object();
	err = expand_record(&r, &record, request);
	json_decref(r.paths);
	if (err != 0)
		json_object_del(c->reply, "skipped");
	return err;
}

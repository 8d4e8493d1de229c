/*
 * tell.c: see tell.h.
 */
#include "config.h"

#include "operations/history/tell.h"

#include <sys/stat.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/clock.h"
#include "base/json.h"
#include "command/deal.h"
#include "operations/history/history.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/tree.h"

/* What lies below more than that, in long names at a depth that no path leads to, is
 * told without a path. */
enum { PATH_BYTES = 16 * LIMIT_PATH };

/* What is told of one record takes no more than about that: a line is one piece of
 * memory on its way, and with its reader. */
enum { OPS_BYTES = 1 << 20 };

struct rev_path {
	uint64_t dir, rev; /* in which the path is that */
	struct slice path; /* in bytes; empty: there is none */
	char bytes[PATH_BYTES];
};

static const char *const ops[] = {
	[CHANGE_CREATE] = "create", [CHANGE_MKDIR] = "mkdir",
	[CHANGE_SYMLINK] = "symlink", [CHANGE_LINK] = "link",
	[CHANGE_UNLINK] = "unlink", [CHANGE_RMDIR] = "rmdir",
	[CHANGE_RENAME] = "rename", [CHANGE_EXCHANGE] = "exchange",
	[CHANGE_CONTENT] = "write", [CHANGE_ATTR] = "attr",
};

const char *
tell_op_name(enum change_kind kind)
{
	return kind < sizeof(ops) / sizeof(*ops) ? ops[kind] : NULL;
}

/* ---- places ---- */

/* Where that name was after a revision, at which the transaction looks then. */
static bool
find_path_at(struct store_txn *txn, uint64_t rev, uint64_t dir, struct slice name,
    struct rev_path *ret)
{
	past_look(txn, rev);
	ret->dir = dir;
	ret->rev = rev;
	ret->path = SLICE_EMPTY;
	return dir != 0 && tree_name_path(txn, dir, name, ret->bytes, PATH_BYTES, &ret->path);
}

static bool
is_asked_for(const struct tell *t, const struct rev_path *p, bool moves)
{
	struct slice path = p->path;

	return key_is_within(path, t->below) ||
	    (moves && path.len > 0 && key_is_within(t->below, path));
}

/* ---- operations ---- */

/* Of what has no content: nothing. */
static void
set_version(struct store_txn *txn, uint64_t rev, uint64_t node, json_t *o, const char *key)
{
	struct attr a;

	past_look(txn, rev);
	if (node != 0 && tree_node_get(txn, node, &a) && !S_ISDIR(a.mode))
		json_object_set_new(o, key, json_integer((json_int_t)a.rev));
}

/* Both versions, where they are those of the path. */
static void
set_versions(struct store_txn *txn, uint64_t rev, const struct record_op *op, json_t *o)
{
	bool moves = op->kind == CHANGE_RENAME || op->kind == CHANGE_EXCHANGE;
	bool goes = op->kind == CHANGE_UNLINK || op->kind == CHANGE_RMDIR;

	if (moves)
		set_version(txn, rev - 1, op->node2, o, "old");
	else if (goes || op->kind == CHANGE_CONTENT || op->kind == CHANGE_ATTR)
		set_version(txn, rev - 1, op->node, o, "old");
	if (!goes)
		set_version(txn, rev, op->node, o, "new");
}

/* Both places of an operation: where something is, and was.  Those that may not be told
 * have no path. */
static void
find_paths(struct store_txn *txn, uint64_t rev, const struct record_op *op,
    const struct tell *t, struct rev_path places[2])
{
	bool moves = op->kind == CHANGE_RENAME || op->kind == CHANGE_EXCHANGE;
	bool goes = op->kind == CHANGE_UNLINK || op->kind == CHANGE_RMDIR;

	places[1].path = SLICE_EMPTY;
	if (moves) {
		find_path_at(txn, rev, op->dir2, op->name2, &places[0]);
		find_path_at(txn, rev - 1, op->dir, op->name, &places[1]);
	} else if (!find_path_at(txn, goes ? rev - 1 : rev, op->dir, op->name, &places[0]) &&
	    goes) {
		find_path_at(txn, rev, op->dir, op->name, &places[0]); /* its directory is new */
	}
	for (int i = 0; i < 2; i++) {
		if (places[i].path.len > 0 &&
		    !sight_lists(&t->caller, txn, places[i].rev, places[i].dir,
		    moves && i == 0 ? op->name2 : op->name))
			places[i].path = SLICE_EMPTY;
	}
}

/* All names of a file with several, as far as they are asked for and may be told; false:
 * there are more than that. */
static bool
find_names(struct store_txn *txn, uint64_t rev, uint64_t node, const struct tell *t,
    struct rev_path *p, json_t *ret)
{
	struct slice name = SLICE_EMPTY;
	uint64_t dir = 0;
	json_t *one;

	for (unsigned i = 0; i <= LIMIT_RECORD_OPS; i++) {
		past_look(txn, rev);
		if (!tree_backlink_next(txn, node, dir, name, &dir, &name))
			return true;
		if (!find_path_at(txn, rev, dir, name, p) || !is_asked_for(t, p, false) ||
		    !sight_lists(&t->caller, txn, rev, dir, name))
			continue;
		one = json_object();
		json_set_path(one, "path", p->path);
		json_array_append_new(ret, one);
	}
	return false;
}

/* Its paths; false: it isn't for who asks. */
static bool
set_paths(struct store_txn *txn, uint64_t rev, const struct record_op *op,
    const struct tell *t, struct rev_path places[2], json_t *o, unsigned *n_left)
{
	bool moves = op->kind == CHANGE_RENAME || op->kind == CHANGE_EXCHANGE;
	json_t *names;
	struct attr a;

	past_look(txn, rev);
	if ((op->kind == CHANGE_CONTENT || op->kind == CHANGE_ATTR) &&
	    tree_node_get(txn, op->node, &a) && !S_ISDIR(a.mode) && a.nlink > 1) {
		names = json_array();
		*n_left += !find_names(txn, rev, op->node, t, &places[0], names);
		json_object_update(o, json_array_get(names, 0));
		json_array_remove(names, 0);
		if (json_array_size(names) > 0)
			json_object_set(o, "also", names);
		json_decref(names);
		return json_object_get(o, "path") != NULL;
	}
	find_paths(txn, rev, op, t, places);
	if (places[0].path.len == 0 && places[1].path.len == 0)
		return principal_sees_all(&t->caller) && t->below.len == 0;
	if (!is_asked_for(t, &places[0], moves) && !is_asked_for(t, &places[1], moves))
		return false;
	if (places[0].path.len > 0)
		json_set_path(o, "path", places[0].path);
	if (places[1].path.len > 0)
		json_set_path(o, "old_path", places[1].path);
	return true;
}

/* NULL: it isn't for who asks. */
static json_t *
tell_op(struct store_txn *txn, uint64_t rev, const struct record_op *op,
    const struct tell *t, struct rev_path places[2], unsigned *n_left)
{
	char mode[8];
	json_t *o;

	if (op->kind >= sizeof(ops) / sizeof(*ops))
		return NULL;
	o = json_pack("{s:s}", "op", ops[op->kind]);
	if (!set_paths(txn, rev, op, t, places, o, n_left)) {
		json_decref(o);
		return NULL;
	}
	snprintf(mode, sizeof(mode), "%04" PRIo32, op->mode & 07777);
	json_object_set_new(o, "type", json_string(S_ISDIR(op->mode) ? "directory" :
	    S_ISLNK(op->mode) ? "link" : "file"));
	json_object_set_new(o, "mode", json_string(mode));
	set_versions(txn, rev, op, o);
	return o;
}

/* ---- records ---- */

static json_t *
text_or_mark(struct slice s)
{
	json_t *text = json_stringn(s.len > 0 ? s.ptr : "", s.len);

	return text != NULL ? text : json_string("?");
}

void
history_describe_origin(const struct record *r, json_t *o)
{
	if (r->approvers.len > 0)
		json_set_path(o, "approved_by", r->approvers);
	if (r->kind != RECORD_EDIT)
		json_set_text(o, "kind", r->kind == RECORD_ROLLOUT ? "rollout" : "rollback");
	if (r->restored_rev != 0)
		json_set_number(o, "restored_rev", r->restored_rev);
}

static json_t *
head_of(const struct record *r)
{
	time_t seconds = (time_t)(r->time_ns / NS_PER_S);
	char text[32];
	struct tm tm;
	json_t *o;

	strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &tm));
	o = json_pack("{s:I, s:s, s:I, s:o, s:I, s:o, s:o, s:o}", "rev",
	    (json_int_t)r->rev, "time", text, "time_ns", (json_int_t)r->time_ns, "host",
	    text_or_mark(r->host_name), "uid", (json_int_t)r->uid, "user", text_or_mark(r->user),
	    "program", text_or_mark(r->program), "message", text_or_mark(r->message));
	if (r->trace.len > 0)
		json_object_set_new(o, "traceparent", text_or_mark(r->trace));
	history_describe_origin(r, o);
	return o;
}

json_t *
tell_record(struct store_txn *txn, uint64_t rev, const struct tell *t)
{
	struct rev_path *places = malloc(2 * sizeof(*places));
	json_t *list = json_array(), *ret = NULL, *o;
	unsigned n_left = 0;
	size_t bytes = 0;
	struct record_op op;
	struct record r;

	past_look(txn, 0);
	if (places == NULL || !record_get(txn, rev, &r))
		goto out;
	n_left = r.n_ops;
	while (bytes < OPS_BYTES && record_op(&r, &op)) {
		n_left--;
		places[0].path = places[1].path = SLICE_EMPTY;
		o = tell_op(txn, rev, &op, t, places, &n_left);
		if (o != NULL)
			bytes += places[0].path.len + places[1].path.len;
		json_array_append_new(list, o);
	}
	past_look(txn, 0);
	/* What isn't told may be what was asked for: nothing is left out in silence. */
	if (json_array_size(list) == 0 && n_left == 0 &&
	    !(r.n_ops == 0 && principal_sees_all(&t->caller) && t->below.len == 0))
		goto out;
	/* Of what he may not see he hears that it was, but not whose. */
	ret = json_array_size(list) > 0 || principal_sees_all(&t->caller) ? head_of(&r) :
	    json_pack("{s:I}", "rev", (json_int_t)r.rev);
	json_object_set(ret, "ops", list);
	if (n_left > 0)
		json_object_set_new(ret, "more", json_integer(n_left));
out:
	json_decref(list);
	free(places);
	return ret;
}

/*
 * diff.c: the "diff" request, which compares any two paths at any two revisions.
 *
 * Both sides are walked together in the order of "list", and pages work as they do there.
 */
#include "config.h"

#include <sys/stat.h>

#include <stdlib.h>

#include "base/clock.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/limits_api.h"
#include "changes/unified_json.h"
#include "operations/history/history.h"
#include "operations/files/list.h"
#include "past/past.h"


enum { OLD, NEW, N_SIDES };

struct comparison {
	struct query *query;
	struct read_cursor sides[N_SIDES]; /* node.ino is 0 on a side that lacks the path */
	size_t top_lens[N_SIDES];
	json_t *files;
	size_t diff_bytes;
	uint64_t deadline_ns;
};

/* The sides share one transaction, which must look at the right revision. */
static struct read_cursor *
side(struct comparison *c, int i)
{
	past_look(c->query->txn, c->sides[i].at);
	return &c->sides[i];
}

static bool
exists(const struct comparison *c, int i)
{
	return c->sides[i].node.ino != 0;
}

static bool
is_unchanged(struct comparison *c)
{
	const struct read_cursor *old = &c->sides[OLD], *now = &c->sides[NEW];

	past_look(c->query->txn, 0);
	return old->node.ino == now->node.ino && old->node.attr_rev == now->node.attr_rev &&
	    (old->at == now->at || !S_ISDIR(now->node.mode) || (now->node.ino != TREE_ROOT &&
	    !history_has_changed(c->query->txn, old->at, now->at, now->node.ino)));
}

static bool
has_same_metadata(const json_t *file)
{
	static const char *const keys[] = {"type", "mode", "uid", "gid", "attributes"};

	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		if (!json_equal(json_object_get(json_object_get(file, "was"), keys[i]),
		    json_object_get(json_object_get(file, "is"), keys[i])))
			return false;
	}
	return true;
}

static const char *
path_on_side(const json_t *file, const char *key)
{
	return json_string_value(json_object_get(json_object_get(file, key), "path"));
}

static int
add_unified(struct comparison *c, json_t *file, const struct slice contents[N_SIDES])
{
	json_t *diff = unified_json(path_on_side(file, "was"), contents[OLD],
	    path_on_side(file, "is"), contents[NEW]);

	c->diff_bytes += json_string_length(diff);
	return json_object_set_new(file, "diff", diff) == 0 ? 0 : -ENOMEM;
}

/* Unreadable content is always reported, so that the reply cannot confirm a guess at it. */
static int
compare_nodes(struct comparison *c, bool hidden)
{
	struct slice contents[N_SIDES] = {0};
	json_t *file = json_object();
	int err = 0;

	for (int i = 0; i < N_SIDES; i++) {
		json_set_path(file, i == OLD ? "old_path" : "path", read_path(&c->sides[i]));
		if (!exists(c, i))
			continue;
		json_t *entry = json_object();

		(void)read_describe(side(c, i), entry); /* read_content() fails likewise */
		json_object_set_new(file, i == OLD ? "was" : "is", entry);
		if (!S_ISDIR(c->sides[i].node.mode) && read_content(side(c, i), &contents[i]) != 0)
			hidden = true;
	}
	if (hidden || !has_same_metadata(file) || !slice_eq(contents[OLD], contents[NEW])) {
		json_set_text(file, "what", exists(c, OLD) == exists(c, NEW) ? "changed" :
		    exists(c, NEW) ? "created" : "removed");
		if (hidden)
			json_object_set_new(file, "hidden", json_true());
		else
			err = add_unified(c, file, contents);
		json_array_append(c->files, file);
	}
	json_decref(file);
	return err;
}

static int
end_page_if_full(struct comparison *c)
{
	const struct read_cursor *now = &c->sides[NEW];
	const size_t len = now->path_len - c->top_lens[NEW];
	const size_t bytes = c->diff_bytes + c->sides[OLD].reply_bytes + now->reply_bytes;
	char *next;

	if (len == 0 || (json_array_size(c->files) < LIMIT_LIST_PAGE &&
	    bytes < LIMIT_LIST_BYTES && clock_now_ns() < c->deadline_ns))
		return 0;
	next = malloc(2 * len + 1);
	if (next == NULL)
		return -ENOMEM;
	hex_print((const uint8_t *)now->path + c->top_lens[NEW], len, next);
	json_set_text(c->query->reply, "next", next);
	free(next);
	return PAGE_FULL;
}

/* The first name after `after' on either side; empty at the end. */
static struct slice
next_name_of_both(struct comparison *c, struct slice after)
{
	struct slice first = SLICE_EMPTY, name;
	struct tree_name entry;

	for (int i = 0; i < N_SIDES; i++) {
		if (S_ISDIR(c->sides[i].node.mode) &&
		    tree_name_next(c->query->txn, side(c, i)->node.ino, after, &name, &entry) &&
		    (first.len == 0 || slice_cmp(name, first) < 0))
			first = name;
	}
	return first;
}

/* NOLINTBEGIN(misc-no-recursion): LIMIT_PATH bounds the depth, and the frames are small. */
static int compare_trees(struct comparison *, bool evicted, const struct slice *resume);

static int
compare_entry(struct comparison *c, struct slice name, const struct slice *resume)
{
	const struct attr parents[N_SIDES] = {c->sides[OLD].node, c->sides[NEW].node};
	const size_t lens[N_SIDES] = {c->sides[OLD].path_len, c->sides[NEW].path_len};
	bool evicted = false, visible = true;
	int status = 0;

	for (int i = 0; i < N_SIDES; i++) {
		int err = read_enter(side(c, i), name);

		if (err == -ENAMETOOLONG)
			return err;
		if (err != 0)
			c->sides[i].node = (struct attr){0};
		evicted = evicted || (err == -ENODATA && S_ISDIR(parents[i].mode));
		visible = visible && err != -EACCES;
	}
	if (visible)
		status = compare_trees(c, evicted, resume);
	for (int i = 0; i < N_SIDES; i++) {
		c->sides[i].node = parents[i];
		c->sides[i].path_len = lens[i];
	}
	return status;
}

/* resume: these nodes were on an earlier page, which ended at that path below them; or NULL. */
static int
compare_trees(struct comparison *c, bool evicted, const struct slice *resume)
{
	struct slice rest = resume != NULL ? *resume : SLICE_EMPTY, name = path_next(&rest);
	bool hidden = evicted;
	int status = 0;

	if (!evicted && is_unchanged(c))
		return resume == NULL ? end_page_if_full(c) : 0;
	for (int i = 0; i < N_SIDES; i++)
		hidden = hidden || (S_ISDIR(c->sides[i].node.mode) && list_check(side(c, i)) != 0);
	if (resume == NULL && read_in_scope(&c->sides[NEW]))
		status = compare_nodes(c, hidden);
	if (resume == NULL && status == 0)
		status = end_page_if_full(c);
	if (status != 0 || hidden)
		return status;
	if (name.len != 0)
		status = compare_entry(c, name, &rest);
	while (status == 0 && (name = next_name_of_both(c, name)).len != 0)
		status = compare_entry(c, name, NULL);
	return status;
}
/* NOLINTEND(misc-no-recursion) */

/* Resolves one side as "get" would.  rev: NULL for the present. */
static int
open_side(struct comparison *c, int i, json_t *rev)
{
	struct read_cursor *cursor = &c->sides[i];
	json_t *request = c->query->request;
	const bool has_own_path = i == OLD && (json_object_get(request, "old_path") != NULL ||
	    json_object_get(request, "old_path_hex") != NULL);
	char path[LIMIT_PATH];
	size_t len;
	int err;

	if (!history_get_path(request, has_own_path ? "old_path" : "path", path, sizeof(path) - 1,
	    &len))
		return ctl_refuse(c->query->reply, -EINVAL, "path and old_path must be strings");
	c->query->request = json_pack("{s:b, s:b, s:O*}", "follow", 0, "committed", 1, "at", rev);
	json_set_path(c->query->request, "path", slice_of(path, len));
	cursor->wants_attributes = true;
	cursor->may_begin_above = true;
	err = read_begin(side(c, i), c->query);
	json_decref(c->query->request);
	c->query->request = request;
	if (err == -ENOENT) {
		while (len > 0 && path[len - 1] == '/')
			len--;
		cursor->node = (struct attr){0};
		cursor->path_len = slice_copy(cursor->path, slice_of(path, len)).len;
	}
	c->top_lens[i] = cursor->path_len;
	json_object_set(c->query->reply, i == OLD ? "from" : "to",
	    json_object_get(c->query->reply, "at"));
	json_object_del(c->query->reply, "at");
	return err == -ENOENT ? 0 : err;
}

/* If one side is historical, both are, so that files without history do not seem to be new. */
static int
open_sides(struct comparison *c)
{
	const struct query *q = c->query;
	json_t *from = json_object_get(q->request, "from"), *to = json_object_get(q->request, "to");
	struct tree_meta meta = {0};
	struct slice old, now;
	json_t *newest;
	int err;

	(void)tree_meta_get(q->txn, &meta);
	newest = from != NULL || to != NULL ? json_integer((json_int_t)meta.rev) : NULL;
	err = open_side(c, OLD, from != NULL ? from : newest);
	if (err == 0)
		err = open_side(c, NEW, to != NULL ? to : newest);
	json_decref(newest);
	if (err != 0)
		return err;
	/* The walk checks the scope on one side only. */
	old = read_path(&c->sides[OLD]);
	now = read_path(&c->sides[NEW]);
	if (!slice_eq(old, now) &&
	    !(read_in_scope(&c->sides[OLD]) && read_in_scope(&c->sides[NEW])))
		return ctl_refuse_as(q->reply, REFUSAL_out_of_scope);
	return exists(c, OLD) || exists(c, NEW) ? 0 : -ENOENT;
}

int
query_diff(struct query *q, struct slice *ret_bytes)
{
	struct comparison c = {.query = q,
	    .deadline_ns = clock_now_ns() + LIMIT_DIFF_PAGE_MS * NS_PER_MS};
	uint8_t bytes[LIMIT_PATH];
	struct slice after = {bytes, 0};
	int err;

	if (!list_parse_after(q->request, bytes, &after.len))
		return ctl_refuse(q->reply, -EINVAL,
		    "after must be the value of next in the previous reply");
	err = open_sides(&c);
	if (err != 0)
		return err;
	c.files = json_array();
	err = compare_trees(&c, false, after.len != 0 ? &after : NULL);
	if (err >= 0)
		json_object_set(q->reply, "files", c.files);
	json_decref(c.files);
	return err < 0 ? err : 0;
}

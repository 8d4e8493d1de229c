/*
 * history_tell.c: what a name stood for, and stands for, as JSON.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/hex.h"
#include "base/limits.h"
#include "command/spaces.h"
#include "operations/history/history.h"
#include "operations/history/tell.h"
#include "past/past.h"
#include "tree/tree.h"

/* NULL: it is no text.  Many readers of JSON refuse a NUL in one. */
static json_t *
text_or_null(struct slice s)
{
	return s.len == 0 ? json_string("") : memchr(s.ptr, '\0', s.len) != NULL ? NULL :
	    json_stringn(s.ptr, s.len);
}

/* What isn't text as getfattr(1) shows it. */
json_t *
xattr_text(struct slice value)
{
	char hex[2 + 2 * LIMIT_KEY_NAME + 1] = "0x";
	json_t *text = text_or_null(value);

	if (text != NULL || value.len > LIMIT_KEY_NAME)
		return text;
	hex_print(value.ptr, value.len, hex + 2);
	return json_string(hex);
}

static json_t *
tell_xattrs(struct store_txn *txn, uint64_t ino)
{
	struct slice name = SLICE_EMPTY, value;
	json_t *list = json_object();
	char text[LIMIT_XATTR_NAME + 1];

	while (tree_xattr_next(txn, ino, name, &name, &value)) {
		snprintf(text, sizeof(text), "%.*s", (int)name.len, (const char *)name.ptr);
		json_object_set_new(list, text, xattr_text(value));
	}
	return list;
}

/* All of it if that is short; else that there is one to be asked for. */
static void
set_content(json_t *o, struct slice content)
{
	json_t *text = content.len > LIMIT_LOG_CONTENT ? NULL : text_or_null(content);

	if (text != NULL)
		json_object_set_new(o, "content", text);
	else
		json_object_set_new(o, "readable", json_true());
}

/* What the name stands for at that revision, which is looked at; NULL: nothing. */
static json_t *
tell_side(const struct principal *s, struct store_txn *txn, uint64_t rev, uint64_t dir,
    struct slice name)
{
	struct slice content;
	struct tree_name entry;
	struct attr a;
	char node[17];
	json_t *o;

	if (!tree_name_get(txn, dir, name, &entry) || !tree_node_get(txn, entry.ino, &a))
		return NULL;
	snprintf(node, sizeof(node), "%016" PRIx64, entry.ino);
	o = json_pack("{s:I, s:s, s:i, s:I, s:I, s:I, s:I, s:I}", "at", (json_int_t)rev, "node",
	    node, "mode", (int)a.mode, "uid", (json_int_t)a.uid, "gid", (json_int_t)a.gid,
	    "size", (json_int_t)a.size, "version", (json_int_t)a.rev, "mtime_s",
	    (json_int_t)(a.mtime_ns / NS_PER_S));
	if (sight_reads(s, txn, rev, entry.ino)) {
		past_look(txn, rev);
		json_object_set_new(o, "attributes", tell_xattrs(txn, entry.ino));
		if (past_content(txn, entry.ino, &content) == 0)
			set_content(o, content);
	}
	past_look(txn, rev);
	return o;
}

/* The newer path is told last. */
static void
tell_moved(json_t *o, struct slice path)
{
	char old[LIMIT_PATH];
	size_t len;

	if (history_get_path(o, "path", old, sizeof(old), &len) &&
	    !slice_eq(slice_of(old, len), path))
		json_set_path(o, "from", slice_of(old, len));
	json_object_del(o, "path");
	json_object_del(o, "path_hex");
	json_set_path(o, "path", path);
}

json_t *
history_tell(const struct principal *s, struct store_txn *txn, const struct history_name *was,
    const struct history_name *is)
{
	const struct { const char *key; const struct history_name *of; } sides[] = {
	    {"was", was}, {"is", is}};
	json_t *o = json_object(), *one;
	struct slice path;
	char buf[LIMIT_PATH];
	bool any = false;

	for (int i = 0; i < 2; i++) {
		const struct history_name *n = sides[i].of;

		if (n->rev == 0 || !sight_lists(s, txn, n->rev, n->dir, n->name))
			continue;
		past_look(txn, n->rev);
		one = tell_side(s, txn, n->rev, n->dir, n->name);
		if (one != NULL &&
		    tree_name_path(txn, n->dir, n->name, buf, sizeof(buf) - 1, &path)) {
			tell_moved(o, path);
			json_object_set(o, sides[i].key, one);
			any = true;
		}
		json_decref(one);
		past_look(txn, 0);
	}
	if (any)
		return o;
	json_decref(o);
	return NULL;
}

bool
history_gap(struct store_txn *txn, uint64_t rev, char *ret, size_t size)
{
	struct past_gap gap;

	if (!past_gap(txn, rev, &gap))
		return false;
	snprintf(ret, size, "revision %" PRIu64 " belongs to another cluster: this cluster was "
	    "restored from that cluster's revision %" PRIu64 " and continues from revision "
	    "%" PRIu64, rev, gap.last, gap.next);
	return true;
}

int
history_rev(struct store_txn *txn, json_t *request, const char *key, json_t *reply,
    uint64_t *ret)
{
	uint64_t rev = (uint64_t)json_integer_value(json_object_get(request, key));
	uint64_t oldest = past_oldest(txn);
	struct tree_meta meta = {0};
	char text[200];
	bool gap = history_gap(txn, rev, text, sizeof(text));

	if (past_has(txn, rev) && !gap) {
		*ret = rev;
		return 0;
	}
	(void)tree_meta_get(txn, &meta);
	if (oldest == 0)
		return ctl_refuse(reply, -ENOENT,
		    "history is not available until all hosts run a release that supports it");
	if (gap)
		return ctl_refuse(reply, -ENOENT, "%s", text);
	if (rev > meta.rev)
		return ctl_refuse(reply, -ENOENT, "there is no revision %" PRIu64 " yet: the "
		    "newest is %" PRIu64, rev, meta.rev);
	return ctl_refuse(reply, -ENOENT,
	    "revision %" PRIu64 " is no longer retained: the oldest is %" PRIu64, rev, oldest);
}

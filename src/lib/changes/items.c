/*
 * items.c: see items.h.
 */
#include "config.h"

#include "changes/items.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/hex.h"
#include "base/json.h"
#include "base/line.h"
#include "changes/acl_text.h"
#include "changes/unified_json.h"
#include "command/spaces.h"

/* A walk through a change set that pairs each item with what the item replaces. */
struct item_walk {
	const struct items_origin *origin;
	struct reader reader;
	json_t *vacated; /* the set of paths that earlier items have removed */
	uint64_t bytes;	 /* of old content read so far */
	struct apply_item item;
	char path[LIMIT_PATH + 1];
	uint32_t old_mode; /* 0: the path does not exist */
	struct buf old;
	bool hidden; /* the old content is not available */
};

json_t *
items_attribute_value(struct slice value)
{
	char hex[2 * LIMIT_KEY_NAME + 3] = "0x";
	json_t *text = NULL;

	assert(value.len <= LIMIT_KEY_NAME);
	if (value.len == 0)
		return json_string("");
	if (memchr(value.ptr, '\0', value.len) == NULL && !slice_begins(value, "0x"))
		text = json_stringn(value.ptr, value.len);
	if (text != NULL)
		return text;
	hex_print(value.ptr, value.len, hex + 2);
	return json_string(hex);
}

struct slice
items_attribute_bytes(struct slice text, uint8_t room[LIMIT_KEY_NAME])
{
	const size_t len = text.len / 2 - 1;

	if (!slice_begins(text, "0x") || len > LIMIT_KEY_NAME ||
	    hex_parse((const char *)text.ptr + 2, room, len) != 0)
		return text;
	return slice_of(room, len);
}

/* The keys that "changes" and "files" have in common. */
static json_t *
item_metadata(const struct apply_item *i)
{
	json_t *o = json_object(), *name;

	json_set_path(o, "path", i->path);
	if (i->what == APPLY_LINK)
		json_set_path(o, "symlink", i->content);
	else if (i->what == APPLY_RENAME)
		json_set_path(o, "from", i->content);
	else if (i->what == APPLY_HARDLINK)
		json_set_path(o, "hardlink", i->content);
	else if (i->what == APPLY_MTIME)
		json_set_number(o, "mtime_ns", apply_mtime(i));
	if (i->flags & RENAME_FLAG_EXCHANGE)
		json_object_set_new(o, "exchange", json_true());
	if (i->flags & SETATTR_MODE)
		json_object_set_new(o, "mode", json_sprintf("%04o", i->mode));
	if (i->flags & SETATTR_UID)
		json_set_number(o, "uid", i->uid);
	if (i->flags & SETATTR_GID)
		json_set_number(o, "gid", i->gid);
	if (i->what != APPLY_XATTR && i->what != APPLY_UNXATTR)
		return o;
	name = json_of_text(i->name);
	json_object_set_new(o, "attributes", json_pack("{s:o}", json_string_value(name),
	    i->what == APPLY_XATTR ? items_attribute_value(i->content) : json_null()));
	json_decref(name);
	return o;
}

json_t *
items_to_changes(struct slice items)
{
	json_t *changes = json_array();
	struct apply_item i;
	struct reader r;

	for (reader_init(&r, items); apply_next(&r, &i) > 0;) {
		json_t *o = item_metadata(&i);

		if (i.what == APPLY_REMOVE || i.what == APPLY_DIR)
			json_object_set_new(o, i.what == APPLY_DIR ? "directory" : "delete",
			    json_true());
		if (i.what == APPLY_FILE)
			json_set_bytes(o, "content", i.content);
		if (i.what == APPLY_FILE || i.what == APPLY_DIR)
			json_set_number(o, "create_mode", i.mode);
		if (i.flags & CREATE_NO_ACL)
			json_object_set_new(o, "inherit_acl", json_false());
		json_array_append_new(changes, o);
	}
	return changes;
}

static void
item_walk_begin(struct item_walk *w, struct slice items, const struct items_origin *origin)
{
	*w = (struct item_walk){.origin = origin, .vacated = json_object()};
	reader_init(&w->reader, items);
}

/* Frees the walk after the last item. */
static bool
item_walk_next(struct item_walk *w)
{
	int err = 0;

	buf_fini(&w->old);
	do {
		if (apply_next(&w->reader, &w->item) <= 0) {
			json_decref(w->vacated);
			return false;
		}
	} while (w->item.what == APPLY_UNCHANGED);
	w->path[slice_copy(w->path, w->item.path).len] = '\0';
	w->old_mode = 0;
	/* A small change set can delete gigabytes. */
	buf_init(&w->old, w->bytes < LIMIT_BATCH_BYTES ? LIMIT_FILE_MAX : 0);
	if (json_object_get(w->vacated, w->path) == NULL)
		err = w->origin->read(w->origin->arg, w->path, &w->old_mode, &w->old);
	w->bytes += w->old.len;
	w->hidden = err != 0 && err != -ENOENT &&
	    (w->item.what == APPLY_FILE || w->item.what == APPLY_REMOVE);
	if (w->item.what == APPLY_REMOVE)
		json_object_set_new_nocheck(w->vacated, w->path, json_true());
	return true;
}

static bool
item_creates(const struct item_walk *w)
{
	return w->old_mode == 0 && !w->hidden && (w->item.what == APPLY_FILE ||
	    w->item.what == APPLY_DIR || w->item.what == APPLY_LINK ||
	    w->item.what == APPLY_HARDLINK);
}

static bool
item_has_diff(const struct item_walk *w)
{
	return w->item.what == APPLY_FILE || w->item.what == APPLY_LINK ||
	    (w->item.what == APPLY_REMOVE && !S_ISDIR(w->old_mode));
}

static void
print_item_diff(const struct item_walk *w, const struct diff_output *out)
{
	unified_print(out, item_creates(w) ? NULL : w->path,
	    w->hidden ? SLICE_EMPTY : buf_slice(&w->old),
	    w->item.what == APPLY_REMOVE ? NULL : w->path, w->item.content);
}

static json_t *
item_diff_json(const struct item_walk *w)
{
	return unified_json(item_creates(w) ? NULL : w->path,
	    w->hidden ? SLICE_EMPTY : buf_slice(&w->old),
	    w->item.what == APPLY_REMOVE ? NULL : w->path, w->item.content);
}

json_t *
items_describe(struct slice items, const struct items_origin *origin)
{
	json_t *files = json_array();
	struct item_walk w;

	for (item_walk_begin(&w, items, origin); item_walk_next(&w);) {
		enum apply_what what = w.item.what;
		uint32_t type = what == APPLY_FILE ? S_IFREG : what == APPLY_DIR ? S_IFDIR :
		    what == APPLY_LINK ? S_IFLNK : w.old_mode;
		json_t *o = item_metadata(&w.item);

		json_set_text(o, "what", what == APPLY_REMOVE ? "removed" :
		    what == APPLY_RENAME ? "renamed" : item_creates(&w) ? "created" : "changed");
		if (type != 0)
			json_set_text(o, "type", S_ISDIR(type) ? "directory" :
			    S_ISLNK(type) ? "link" : "file");
		if (item_creates(&w) && (what == APPLY_FILE || what == APPLY_DIR))
			json_object_set_new(o, "mode", json_sprintf("%04o", w.item.mode));
		if (w.hidden)
			json_object_set_new(o, "hidden", json_true());
		if (item_has_diff(&w))
			json_object_set_new(o, "diff", item_diff_json(&w));
		json_array_append_new(files, o);
	}
	return files;
}

static void
print_escaped(FILE *f, const char *before, struct slice bytes)
{
	char text[4 * LIMIT_PATH];

	fprintf(f, "%s%.*s", before, (int)line_show(bytes, text, sizeof(text)), text);
}

static void
print_item_comment(const struct item_walk *w, bool uses_names, FILE *f)
{
	const struct apply_item *i = &w->item;

	fputs("# ", f);
	path_print(w->path, f);
	if (i->what == APPLY_REMOVE)
		fputs(S_ISLNK(w->old_mode) ? " is removed (a symbolic link)" : " is removed", f);
	else if (i->what == APPLY_FILE || i->what == APPLY_DIR)
		fprintf(f, " is created with mode %04o", i->mode);
	else if (i->what == APPLY_LINK)
		print_escaped(f, " is a link to ", i->content);
	else if (i->what == APPLY_RENAME)
		print_escaped(f, i->flags & RENAME_FLAG_EXCHANGE ? " is exchanged with " :
		    " is renamed from ", i->content);
	else if (i->what == APPLY_HARDLINK)
		print_escaped(f, " is a hard link to ", i->content);
	else if (i->what == APPLY_MTIME)
		fputs(" gets another modification time", f);
	else if (i->what != APPLY_ATTR)
		print_escaped(f, i->what == APPLY_XATTR ? " gets attribute " : " loses attribute ",
		    i->name);
	if (i->what == APPLY_XATTR && acl_text_applies(i->name, i->content)) {
		putc('=', f);
		acl_text_print(i->content, uses_names, f);
	} else if (i->what == APPLY_XATTR) {
		print_escaped(f, "=", i->content);
	}
	if (i->flags & SETATTR_MODE)
		fprintf(f, " gets mode %04o", i->mode);
	if (i->flags & SETATTR_UID)
		fprintf(f, " gets owner %u", i->uid);
	if (i->flags & SETATTR_GID)
		fprintf(f, "%s%u", i->flags & SETATTR_UID ? ":" : " gets group ", i->gid);
	putc('\n', f);
}

void
items_print(struct slice items, const struct items_origin *origin, bool uses_names,
    const struct diff_output *out)
{
	struct item_walk w;

	for (item_walk_begin(&w, items, origin); item_walk_next(&w);) {
		if (w.item.what != APPLY_FILE || item_creates(&w))
			print_item_comment(&w, uses_names, out->f);
		if (w.hidden)
			fputs("# the current content is not retained, too large to show, or you "
			    "lack permission to read it\n", out->f);
		if (item_has_diff(&w) && w.item.what != APPLY_LINK && !S_ISLNK(w.old_mode))
			print_item_diff(&w, out);
	}
}

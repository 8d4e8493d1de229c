/*
 * list.c: the "list" request.
 *
 * Entries come depth first, in the byte order of their names.  The cursor of a page is the last
 * path visited, so the daemon keeps no state between pages.  The cursor is relative to the listed
 * directory, and hexadecimal because a name need not be UTF-8.
 */
#include "config.h"

#include "operations/files/list.h"

#include <sys/stat.h>

#include <assert.h>
#include <stdlib.h>

#include "base/container.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/sha256.h"
#include "operations/history/history.h"
#include "past/evicted.h"
#include "past/past.h"

/* Each entry is printed and freed at once, which is much cheaper than a page of live objects. */
struct printed_listing {
	struct listing listing; /* its entries stay empty, and its limit counts down */
	struct buf text;	/* the entries, with commas between them */
};

static bool
next_name(const struct read_cursor *c, struct slice after, struct slice *ret)
{
	struct tree_name entry;

	if (c->at != 0)
		past_look(c->query->txn, c->at);
	return tree_name_next(c->query->txn, c->node.ino, after, ret, &entry);
}

int
list_check(struct read_cursor *c)
{
	if (!read_allowed(c))
		return -EACCES;
	return c->at != 0 && past_listing_evicted(c->query->txn, c->at, c->node.ino) ? -ENODATA : 0;
}

void
list_mark(struct listing *l)
{
	const struct read_cursor *c = &l->cursor;

	hex_print((const uint8_t *)c->path + l->top_len, c->path_len - l->top_len, l->next);
}

bool
list_is_full(const struct listing *l)
{
	return json_array_size(l->entries) >= l->limit || l->cursor.reply_bytes >= LIMIT_LIST_BYTES;
}

/* A checksum reveals content, so it needs read permission. */
static void
add_checksum(struct read_cursor *c, json_t *entry)
{
	enum { HASHED_PER_REPLY_BYTE = 64 }; /* ends a page after 64 MiB of work */
	char text[SHA256_TEXT_BYTES];
	struct slice content;

	if (!S_ISREG(c->node.mode) || read_content(c, &content) != 0)
		return;
	json_set_text(entry, "sha256", sha256_text(content, text));
	c->reply_bytes += content.len / HASHED_PER_REPLY_BYTE;
}

static void
add_last_change(struct listing *l, json_t *entry)
{
	struct read_cursor *c = &l->cursor;
	json_t *change = history_last_change(&c->query->caller, c->query->txn, l->dir, l->name,
	    l->changes);

	if (change == NULL)
		return;
	json_object_set(entry, "last_change", change);
	c->reply_bytes += request_string(change, "message").len;
}

static int
append_text(const char *text, size_t len, void *buf)
{
	buf_raw(buf, text, len);
	return buf_error(buf);
}

static int
print_entry(struct printed_listing *p, json_t *entry /* takes */)
{
	int err;

	assert(p->listing.limit > 0);
	p->listing.limit--;
	buf_raw(&p->text, ",", p->text.len > 0);
	err = json_dump_callback(entry, append_text, &p->text, JSON_COMPACT);
	json_decref(entry);
	return err == 0 ? 0 : -ENOMEM;
}

static int
add_entry(struct listing *l, bool has_node, int err)
{
	struct read_cursor *c = &l->cursor;
	json_t *entry;

	if (list_is_full(l))
		return PAGE_FULL;
	entry = json_object();
	if (has_node && read_in_scope(c)) {
		int missing = read_describe(c, entry);

		err = missing != 0 ? missing : err;
		if (get_flag(c->query->request, "sha256", false))
			add_checksum(c, entry);
		if (l->changes != NULL)
			add_last_change(l, entry);
	} else {
		json_set_path(entry, "path", read_path(c));
		if (has_node)
			json_set_text(entry, "type", node_type_name(c->node.mode));
	}
	if (err != 0)
		json_set_text(entry, "refusal", refusal_info(refusal_of_errno(err))->code);
	list_mark(l);
	return print_entry(container_of(l, struct printed_listing, listing), entry);
}

/* NOLINTBEGIN(misc-no-recursion): LIMIT_PATH bounds the depth, and the frames are small. */
static int list_directory(struct listing *, struct slice after);

/* resume: the entry was on an earlier page, which ended at that path below it; or NULL. */
static int
visit(struct listing *l, struct slice name, const struct slice *resume)
{
	struct read_cursor *c = &l->cursor;
	const uint64_t dir = c->node.ino;
	int err = read_enter(c, name), status = 0;
	bool has_node = err == 0, descends = has_node && l->recursive && S_ISDIR(c->node.mode);

	if (err == -ENAMETOOLONG)
		return err;
	if (err == -ENOENT || err == -EACCES)
		return 0;
	if (descends)
		err = list_check(c);
	l->dir = dir;
	l->name = name;
	if (resume == NULL)
		status = l->visit(l, has_node, err);
	if (status != 0 || !descends || err != 0)
		return status;
	return list_directory(l, resume != NULL ? *resume : SLICE_EMPTY);
}

static int
list_directory(struct listing *l, struct slice after)
{
	struct read_cursor *c = &l->cursor;
	const struct attr dir = c->node;
	const size_t dir_len = c->path_len;
	struct slice name = path_next(&after);
	int status = name.len != 0 ? visit(l, name, &after) : 0;

	while (status == 0) {
		c->node = dir;
		c->path_len = dir_len;
		if (!next_name(c, name, &name))
			break;
		status = visit(l, name, NULL);
	}
	return status;
}
/* NOLINTEND(misc-no-recursion) */

bool
list_parse_after(const json_t *request, uint8_t ret[LIMIT_PATH], size_t *ret_len)
{
	const json_t *cursor = json_object_get(request, "after");

	*ret_len = json_string_length(cursor) / 2;
	return cursor == NULL || (*ret_len <= LIMIT_PATH &&
	    hex_parse(json_string_value(cursor), ret, *ret_len) == 0);
}

static bool
parse_paging(const json_t *request, struct listing *l, uint8_t after[LIMIT_PATH], size_t *ret_len)
{
	const json_t *limit = json_object_get(request, "limit");
	json_int_t n = limit != NULL ? json_integer_value(limit) : LIMIT_LIST_PAGE;

	l->limit = n < LIMIT_LIST_PAGE ? (size_t)n : LIMIT_LIST_PAGE;
	l->recursive = get_flag(request, "recursive", l->recursive);
	return n > 0 && list_parse_after(request, after, ret_len);
}

int
list_page(struct listing *l, struct query *q)
{
	uint8_t after[LIMIT_PATH];
	size_t after_len;
	int err;

	if (!parse_paging(q->request, l, after, &after_len))
		return ctl_refuse(q->reply, -EINVAL, "limit must be a positive integer, and "
		    "after the value of next in the previous reply");
	l->cursor.may_begin_above = true;
	err = read_begin(&l->cursor, q);
	if (err != 0)
		return err;
	err = S_ISDIR(l->cursor.node.mode) ? list_check(&l->cursor) : -ENOTDIR;
	if (err != 0)
		return err == -ENODATA ? ctl_refuse(q->reply, err, PAST_EVICTED_TEXT) : err;
	json_set_path(q->reply, "path", read_path(&l->cursor));
	l->top_len = l->cursor.path_len;
	l->entries = json_array();
	err = list_directory(l, slice_of(after, after_len));
	if (err >= 0)
		json_object_set(q->reply, "entries", l->entries);
	if (err == PAGE_FULL)
		json_set_text(q->reply, "next", l->next);
	json_decref(l->entries);
	return err < 0 ? err : 0;
}

/* Inserts the entries into the reply's empty array.  No JSON string has that unescaped key. */
static int
print_page(struct query *q, struct slice entries)
{
	static const char key[] = "\"entries\":[";
	char *at;

	q->text = ctl_text(q->reply, entries, &q->len);
	if (q->text == NULL)
		return -ENOMEM;
	at = memmem(q->text, q->len, key, strlen(key));
	assert(at != NULL);
	at += strlen(key);
	memmove(at + entries.len, at, (size_t)(q->text + q->len - entries.len - at));
	(void)slice_copy(at, entries);
	return 0;
}

int
query_list(struct query *q, struct slice *ret_bytes)
{
	struct printed_listing p = {.listing.visit = add_entry};
	int err;

	if (get_flag(q->request, "last_change", false)) {
		if (json_object_get(q->request, "at") != NULL)
			return ctl_refuse(q->reply, -EINVAL, "last_change cannot be used with at");
		p.listing.changes = json_object();
	}
	buf_init(&p.text, SIZE_MAX);
	err = list_page(&p.listing, q);
	if (err == 0)
		err = print_page(q, buf_slice(&p.text));
	buf_fini(&p.text);
	json_decref(p.listing.changes);
	return err;
}

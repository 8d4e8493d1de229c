/*
 * search.c: the "search" request.
 *
 * There is no index for writers to maintain.  A query thread scans the memory-mapped tree, one
 * short read transaction per page.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <wctype.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/limits_api.h"
#include "changes/unified_json.h"
#include "command/deal.h"
#include "command/spaces.h"
#include "operations/files/list.h"
#include "operations/history/history.h"
#include "past/follow.h"
#include "past/past.h"

enum { DELETED_MAX = 20 }; /* paths in a reply */

struct search {
	struct listing listing;
	char text[LIMIT_SEARCH_TEXT];
	size_t text_len;
	bool in_path, in_content, match_case;
	bool is_ascii;	  /* the text has the same bytes in UTF-8 and ISO-8859-1 */
	const char *root; /* what precedes a path: "/", or "/gov/" as on the mount */
	locale_t unicode; /* 0: the system has no C.UTF-8, so only ASCII is folded */
	struct buf folded, from_latin1;
	uint64_t deadline_ns, n_scanned;
};

/* Folds a character of two or three bytes in place, if its length stays the same. */
static void
fold_character(const struct search *s, uint8_t *p, size_t left)
{
	const size_t len = *p < 0xe0 ? 2 : 3;
	uint32_t c = *p & (len == 2 ? 0x1f : 0x0f);
	char lower[4];

	assert(*p >= 0xc2 && *p < 0xf0);
	for (size_t i = 1; i < len; i++) {
		if (i == left || (p[i] & 0xc0) != 0x80)
			return;
		c = c << 6 | (p[i] & 0x3f);
	}
	if (utf8_put(lower, towlower_l(c, s->unicode)) == len)
		memcpy(p, lower, len);
}

/* Offsets stay the same.  Valid until the next call. */
static struct slice
fold_case(struct search *s, struct slice text)
{
	const uint8_t *from = text.ptr;
	uint8_t *to;

	if (s->match_case || text.len == 0)
		return text;
	s->folded.len = 0;
	to = buf_grow(&s->folded, text.len);
	for (size_t i = 0; to != NULL && i < text.len; i++)
		to[i] = from[i] >= 'A' && from[i] <= 'Z' ? from[i] + ('a' - 'A') : from[i];
	for (size_t i = 0; to != NULL && s->unicode != (locale_t)0 && i < text.len; i++) {
		if (to[i] >= 0xc2 && to[i] < 0xf0)
			fold_character(s, to + i, text.len - i);
	}
	return buf_slice(&s->folded);
}

/* Moves *at to the next match. */
static bool
find_text(const struct search *s, struct slice folded, size_t *at)
{
	const char *base = folded.ptr;
	const char *hit = *at >= folded.len ? NULL :
	    memmem(base + *at, folded.len - *at, s->text, s->text_len);

	if (hit != NULL)
		*at = (size_t)(hit - base);
	return hit != NULL;
}

/* The part of a line around the match at `at', cut between UTF-8 characters. */
static struct slice
excerpt(const uint8_t *line, size_t len, size_t at)
{
	const size_t context = (LIMIT_SEARCH_EXCERPT - LIMIT_SEARCH_TEXT) / 2;
	size_t start = len > LIMIT_SEARCH_EXCERPT && at > context ? at - context : 0;
	size_t end = len - start > LIMIT_SEARCH_EXCERPT ? start + LIMIT_SEARCH_EXCERPT : len;

	while (start < at && (line[start] & 0xc0) == 0x80)
		start++;
	while (end > at && end < len && (line[end] & 0xc0) == 0x80)
		end--;
	return slice_of(line + start, end - start - (end > at && line[end - 1] == '\r'));
}

/* NULL: nothing matches. */
static json_t *
matching_lines(struct search *s, struct slice content)
{
	const struct slice folded = fold_case(s, content);
	const uint8_t *bytes = content.ptr;
	size_t at = 0, start = 0;
	json_t *lines;

	if (!find_text(s, folded, &at))
		return NULL;
	lines = json_array();
	for (int number = 1; json_array_size(lines) < LIMIT_SEARCH_LINES; number++) {
		const uint8_t *newline = memchr(bytes + start, '\n', content.len - start);
		size_t end = newline != NULL ? (size_t)(newline - bytes) : content.len;

		if (at <= end) {
			struct slice text = excerpt(bytes + start, end - start, at - start);

			json_array_append_new(lines,
			    json_pack("{s:i, s:o}", "line", number, "text", json_of_text(text)));
			s->listing.cursor.reply_bytes += text.len;
			at = end + 1;
			if (!find_text(s, folded, &at))
				break;
		}
		start = end + 1;
	}
	return lines;
}

static bool
contains_text(struct search *s, struct slice text)
{
	size_t at = 0;

	return find_text(s, fold_case(s, text), &at);
}

/* Reads the file as the console's editor does.  NULL: nothing matches, or the file is binary. */
static json_t *
search_content(struct search *s, struct slice content)
{
	const struct decoded_text decoded = decode_utf16(content);
	const uint8_t *bytes = decoded.text.ptr;
	const size_t len = decoded.text.len;
	json_t *lines;

	if (len == 0 || (s->is_ascii && !contains_text(s, decoded.text)) ||
	    memchr(bytes, '\0', len) != NULL) {
		lines = NULL;
	} else if (is_utf8_text(decoded.text.ptr, len)) {
		lines = matching_lines(s, decoded.text);
	} else {
		char encoded[4];

		s->from_latin1.len = 0;
		for (size_t i = 0; i < len; i++)
			buf_raw(&s->from_latin1, encoded, utf8_put(encoded, bytes[i]));
		lines = matching_lines(s, buf_slice(&s->from_latin1));
	}
	free(decoded.converted);
	return lines;
}

/* Replaces each %XX by its byte, and returns the new length. */
static size_t
decode_percent(char *text, size_t len)
{
	size_t n = 0;

	for (size_t i = 0; i < len; i++) {
		uint8_t byte = (uint8_t)text[i];

		if (byte == '%' && i + 2 < len &&
		    hex_parse((const char[]){text[i + 1], text[i + 2], '\0'}, &byte, 1) == 0)
			i += 2;
		text[n++] = (char)byte;
	}
	return n;
}

/* Also matches after one decoding, because Dubbo and others use an encoded URL as the key. */
static bool
key_contains_text(struct search *s, char *key, size_t len)
{
	return contains_text(s, slice_of(key, len)) ||
	    contains_text(s, slice_of(key, decode_percent(key, len)));
}

/* A gateway escapes its clients' keys, and keeps a long one in an attribute (keyspace/escape.h). */
static bool
path_contains_text(struct search *s)
{
	struct read_cursor *c = &s->listing.cursor;
	const struct slice path = read_path(c);
	char key[sizeof("/gov/") + LIMIT_KEY_NAME];
	const size_t len = (size_t)snprintf(key, sizeof(key), "%s%.*s", s->root, (int)path.len,
	    (const char *)path.ptr);
	struct slice label;

	_Static_assert(LIMIT_PATH <= LIMIT_KEY_NAME, "a path fits into the buffer");
	if (contains_text(s, slice_of(key, len)))
		return true;
	if (memchr(path.ptr, '%', path.len) == NULL || space_of_path(path) == NULL)
		return false;
	if (key_contains_text(s, key, decode_percent(key, len)))
		return true;
	return read_allowed(c) &&
	    tree_xattr_get(c->query->txn, c->node.ino, slice_str(key_label_names[LABEL_NAME]),
		&label) &&
	    label.len <= sizeof(key) && key_contains_text(s, key, slice_copy(key, label).len);
}

static void
search_node(struct search *s)
{
	struct read_cursor *c = &s->listing.cursor;
	bool path_matches = s->in_path && path_contains_text(s);
	json_t *lines = NULL, *entry;
	struct slice content;

	s->n_scanned++;
	if (s->in_content && S_ISREG(c->node.mode) && read_content(c, &content) == 0)
		lines = search_content(s, content);
	if (!path_matches && lines == NULL)
		return;
	entry = json_pack("{s:b, s:o}", "path_matches", path_matches, "matches",
	    lines != NULL ? lines : json_array());
	(void)read_describe(c, entry); /* only a link's target can be missing */
	json_array_append_new(s->listing.entries, entry);
}

static int
visit_for_search(struct listing *l, bool has_node, int err)
{
	struct search *s = container_of(l, struct search, listing);

	if (has_node && read_in_scope(&l->cursor))
		search_node(s);
	if (!list_is_full(l) && clock_now_ns() < s->deadline_ns)
		return 0;
	list_mark(l);
	return PAGE_FULL;
}

/* The node that last had a name which is gone, if the caller could see that name; or else 0. */
static uint64_t
former_node(const struct query *q, uint64_t newest, uint64_t dir, struct slice name)
{
	struct past_name last;

	if (!past_name_before(q->txn, dir, name, newest, &last) ||
	    !past_has(q->txn, last.until - 1) ||
	    !sight_lists(&q->caller, q->txn, last.until - 1, dir, name))
		return 0;
	return history_is_passing(q->txn, &(const struct history_name){last.until, dir, name},
	    false) ? 0 : last.ino;
}

/* Walks all names that the directory at the cursor's path has or had. */
static void /* NOLINTNEXTLINE(misc-no-recursion): LIMIT_PATH bounds the depth */
find_deleted(struct search *s, uint64_t newest, uint64_t dir, json_t *found)
{
	struct read_cursor *c = &s->listing.cursor;
	const struct query *q = c->query;
	const size_t len = c->path_len, start = len + (len != 0);
	struct slice name = SLICE_EMPTY;
	uint64_t now;

	while (json_array_size(found) < DELETED_MAX && clock_now_ns() < s->deadline_ns &&
	    !q->is_abandoned && past_name_step(q->txn, newest, dir, name, &name, &now)) {
		uint64_t node;

		if (start + name.len >= sizeof(c->path))
			continue;
		c->path[len] = '/';
		c->path_len = start + slice_copy(c->path + start, name).len;
		if (!read_in_scope(c) && !scope_leads_to(&q->caller.scope, read_path(c)))
			continue;
		node = now != 0 ? now : former_node(q, newest, dir, name);
		if (node == 0 || (now != 0 && read_in_scope(c) &&
		    !sight_lists(&q->caller, q->txn, 0, dir, name)))
			continue;
		if (now == 0 && contains_text(s, read_path(c))) {
			json_t *one = json_object();

			json_set_path(one, "path", read_path(c));
			json_array_append_new(found, one);
		} else if (now != 0 || !tree_node_get(q->txn, node, &c->node)) { /* not renamed */
			find_deleted(s, newest, node, found);
		}
	}
}

static int
search_deleted(struct search *s, struct query *q)
{
	struct read_cursor *c = &s->listing.cursor;
	struct tree_meta meta = {0};
	int err;

	if (json_object_get(q->request, "at") != NULL)
		return ctl_refuse(q->reply, -EINVAL, "\"deleted\" cannot be used with \"at\"");
	/* It has no pages, so it gets the time of all that the web server joins. */
	s->deadline_ns = clock_now_ns() + LIMIT_API_SEARCH_MS * NS_PER_MS;
	c->may_begin_above = true;
	err = read_begin(c, q);
	if (err != 0)
		return err;
	past_look(q->txn, 0);
	(void)tree_meta_get(q->txn, &meta);
	json_set_path(q->reply, "path", read_path(c));
	json_object_update_new(q->reply, json_pack("{s:[], s:[]}", "entries", "deleted"));
	find_deleted(s, meta.rev, c->node.ino, json_object_get(q->reply, "deleted"));
	return 0;
}

int
query_search(struct query *q, struct slice *ret_bytes)
{
	const json_t *text = json_object_get(q->request, "q");
	const char *in = json_string_value(json_object_get(q->request, "in"));
	const bool in_both = in == NULL || strcmp(in, "both") == 0;
	struct search s = {
	    .listing = {.visit = visit_for_search, .recursive = true},
	    .text_len = json_string_length(text),
	    .in_path = in_both || strcmp(in, "path") == 0,
	    .in_content = in_both || strcmp(in, "content") == 0,
	    .match_case = get_flag(q->request, "match_case", false),
	    .deadline_ns = clock_now_ns() + LIMIT_SEARCH_PAGE_MS * NS_PER_MS,
	};
	int err;

	if (s.text_len == 0 || s.text_len > sizeof(s.text))
		return ctl_refuse(q->reply, -EINVAL, "\"q\" must have 1 to %d bytes",
		    LIMIT_SEARCH_TEXT);
	s.is_ascii = true;
	for (size_t i = 0; i < s.text_len; i++)
		s.is_ascii &= (uint8_t)json_string_value(text)[i] < 0x80;
	s.root = strncmp(json_string_value(text), "/gov/", 5) == 0 ? "/gov/" : "/";
	if (!s.is_ascii)
		s.unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
	buf_init(&s.folded, SIZE_MAX);
	buf_init(&s.from_latin1, SIZE_MAX);
	(void)slice_copy(s.text, fold_case(&s, slice_of(json_string_value(text), s.text_len)));
	err = get_flag(q->request, "deleted", false) ? search_deleted(&s, q) :
	    list_page(&s.listing, q);
	json_set_number(q->reply, "scanned", s.n_scanned);
	if (err == 0)
		err = buf_error(&s.folded) != 0 ? -ENOMEM : buf_error(&s.from_latin1);
	if (s.unicode != (locale_t)0)
		freelocale(s.unicode);
	buf_fini(&s.from_latin1);
	buf_fini(&s.folded);
	return err;
}

/*
 * history_displaced.c: finds the files that a path led to through directories since replaced.
 *
 * The log of a path follows only the directories that are on that path now.  After a directory
 * was deleted and created again, or exchanged with another one, .gov/rev still shows the old
 * directory's files under the same path, so gov forget has to erase those too.
 * Key journals hold old values as well, even of files that have no history.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "operations/history/displaced.h"
#include "operations/history/tell.h"
#include "past/past.h"
#include "tree/key_journal.h"

enum { LISTED_MAX = 50 }; /* paths in each list of the reply */

void
history_add_file(json_t *files, uint64_t node)
{
	char id[17];

	(void)snprintf(id, sizeof(id), "%016" PRIx64, node);
	if (json_object_set_new(files, id, json_true()) != 0)
		abort(); /* an incomplete set would leave secrets behind */
}

bool
displaced_has_file(const json_t *files, uint64_t node)
{
	char id[17];

	(void)snprintf(id, sizeof(id), "%016" PRIx64, node);
	return json_object_get(files, id) != NULL;
}

uint64_t
displaced_last_version(const struct displaced_search *s, const struct tenure *t)
{
	struct slice content;
	struct attr a;

	assert(t->until != UINT64_MAX);
	for (uint64_t rev = t->until - 1; rev >= MAX(t->since, s->oldest); rev = a.rev - 1) {
		bool is_kept;

		if (!past_node_get(s->txn, rev, t->node, &a) || a.rev == 0 || a.rev > rev)
			break;
		past_look(s->txn, rev);
		is_kept = past_content(s->txn, t->node, &content) == 0 && content.len != 0;
		past_look(s->txn, 0);
		if (is_kept)
			return a.rev;
	}
	return 0;
}

json_t *
displaced_list(const struct displaced_search *s, const char *key, struct slice path)
{
	json_t *list = json_object_get(s->reply, key), *one;
	char other[LIMIT_PATH];
	size_t i, len;

	if (list == NULL)
		json_object_set_new(s->reply, key, list = json_array());
	json_array_foreach(list, i, one) {
		if (history_get_path(one, "path", other, sizeof(other), &len) &&
		    slice_eq(slice_of(other, len), path))
			return one;
	}
	if (json_array_size(list) == LISTED_MAX) {
		json_object_set_new(s->reply, "more", json_true());
		return NULL;
	}
	one = json_object();
	json_set_path(one, "path", path);
	if (json_array_append_new(list, one) != 0)
		abort(); /* as in history_add_file() */
	return one;
}

/* NOLINTBEGIN(misc-no-recursion): bounded by LIMIT_DEPTH */
static int
search_node(const struct displaced_search *s, const struct tenure *dir,
    const struct past_name *entry, struct slice rest)
{
	struct tenure t = {entry->ino, MAX(dir->since, entry->since),
	    MIN(dir->until, entry->until), dir->depth + 1};
	struct slice ahead = rest;
	struct attr a;
	bool known;

	if (t.since >= t.until || t.depth > LIMIT_DEPTH)
		return 0;
	/* If its attributes were evicted, the node may be either a file or a directory. */
	known = past_node_get(s->txn, t.until == UINT64_MAX ? 0 : t.until - 1, t.node, &a);
	if (known && S_ISLNK(a.mode) && s->links != NULL)
		return s->is_below ? 0 : targets_follow_link(s, dir->node, &t, rest);
	if (path_next(&ahead).len == 0 && !(known && S_ISDIR(a.mode))) {
		if (s->links != NULL)
			targets_check_file(s, &t);
		else
			history_add_file(s->files, t.node);
	}
	return known && !S_ISDIR(a.mode) ? 0 : displaced_search_directory(s, &t, rest);
}

static int
search_entry(const struct displaced_search *s, const struct tenure *dir, struct slice name,
    struct slice rest)
{
	struct past_name entry = {.until = dir->since};
	struct tree_name now;
	int err = 0;

	while (err == 0 && entry.until < dir->until &&
	    past_name_after(s->txn, dir->node, name, entry.until, &entry))
		err = search_node(s, dir, &entry, rest);
	if (err == 0 && tree_name_get(s->txn, dir->node, name, &now))
		err = search_node(s, dir, &(struct past_name){now.ino, now.rev, UINT64_MAX}, rest);
	return err;
}

/* The swap, backup and undo files of vim, Emacs and nano, which they create next to a file. */
static int
search_editor_copies(const struct displaced_search *s, const struct tenure *dir, struct slice name)
{
	static const struct {
		const char *prefix, *suffix;
	} forms[] = {{"", "~"}, {"#", "#"}, {"", ".save"}, {".", ".un~"}, {".", ".swp"},
	    {".", ".swo"}, {".", ".swn"}};
	const bool is_dot = slice_begins(name, ".");
	char copy[LIMIT_NAME + 1];
	int err = 0;

	for (size_t i = 0; err == 0 && i < sizeof(forms) / sizeof(*forms); i++) {
		if (snprintf(copy, sizeof(copy), "%s%.*s%s",
		    is_dot && *forms[i].prefix == '.' ? "" : forms[i].prefix, (int)name.len,
		    (const char *)name.ptr, forms[i].suffix) >= (int)sizeof(copy))
			continue;
		err = search_entry(s, dir, slice_str(copy), SLICE_EMPTY);
		if (dir->until == UINT64_MAX && tree_name_ino(s->txn, dir->node, slice_str(copy)))
			json_array_append_new(json_object_get(s->reply, "copies"),
			    json_of_text(slice_str(copy)));
	}
	return err;
}

int
displaced_search_directory(const struct displaced_search *s, const struct tenure *dir,
    struct slice rest)
{
	struct displaced_search below = *s;
	struct slice name = path_next(&rest), ahead = rest;
	uint64_t rev = dir->until == UINT64_MAX ? 0 : dir->until - 1, ino;
	int err = 0;

	/* The check of the last directory covers the way to it. */
	if (path_next(&ahead).len == 0 && !sight_reads(s->sight, s->txn, rev, dir->node))
		return 0;
	if (name.len > LIMIT_NAME)
		return -ENAMETOOLONG;
	if (name.len > 0 && rest.len == 0 && s->links == NULL) {
		err = search_editor_copies(s, dir, name);
		displaced_search_discarded(s, dir, name);
	}
	if (name.len > 0)
		return err != 0 ? err : search_entry(s, dir, name, rest);
	below.is_below = true;
	while (err == 0 && past_name_step(s->txn, s->oldest, dir->node, name, &name, &ino))
		err = search_entry(&below, dir, name, rest);
	return err;
}
/* NOLINTEND(misc-no-recursion) */

static bool
may_know_row(const struct displaced_search *s, const struct space *space,
    const struct key_undo *row, uint64_t file)
{
	struct key_access access;
	struct reader r;

	reader_init(&r, row->access);
	key_access_get(&r, &access);
	return space_scope_covers(space, &s->sight->scope, row->path) && (s->sight->privileged ||
	    access.uid == s->sight->uid || sight_reads(s->sight, s->txn, 0, file));
}

/* `path' starts at the tree's root. */
static void
search_journal(const struct displaced_search *s, const struct space *space, struct slice path)
{
	struct slice key = path, name = path_next(&key), rest;
	struct key_journal j;
	struct key_undo row;
	bool is_value = false;

	if ((name.len > 0 && space_of_path(name) != space) ||
	    !tree_journal_get(s->txn, space->id, &j))
		return;
	rest = key = name.len > 0 ? space_key_path(space, path) : SLICE_EMPTY;
	while (rest.len > 0)
		is_value = slice_eq(path_next(&rest), slice_str(KEY_VALUE));
	if (is_value)
		key.len -= MIN(key.len, strlen("/" KEY_VALUE));
	for (uint64_t n = j.first; tree_journal_row(s->txn, &j, n, &row); n++) {
		bool is_meant = is_value ? slice_eq(row.path, key) : key_is_within(row.path, key);
		uint64_t file = is_meant ? tree_journal_file(s->txn, &j, n) : 0;

		if (file != 0 && may_know_row(s, space, &row, file))
			history_add_file(s->files, file);
	}
}

int
history_displaced(struct query *q)
{
	struct displaced_search s = {&q->caller, q->txn, past_oldest(q->txn), json_object(),
	    .reply = q->reply};
	const struct tenure root = {TREE_ROOT, s.oldest, UINT64_MAX, 0};
	char path[LIMIT_PATH];
	struct follow at;
	size_t len = 0;
	int err;

	err = json_object_set_new(q->reply, "copies", json_array());
	if (json_object_set_new(q->reply, "displaced", s.files) != 0 || err != 0)
		return -ENOMEM;
	if (!history_get_path(q->request, "path", path, sizeof(path), &len) && len != 0)
		return -ENAMETOOLONG;
	err = s.oldest == 0 ? 0 : displaced_search_directory(&s, &root, slice_of(path, len));
	for (int i = 0; err == 0 && i < N_SPACES; i++)
		search_journal(&s, &spaces[i], slice_of(path, len));
	if ((json_object_size(s.files) > 0 || json_is_true(json_object_get(q->request, "all"))) &&
	    !follow_path(q->txn, slice_of(path, len), &at))
		json_object_set_new(q->reply, "no_log", json_true());
	return err;
}

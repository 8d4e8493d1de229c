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

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/json.h"
#include "operations/history/history.h"
#include "past/follow.h"
#include "past/past.h"
#include "past/record.h"
#include "rules/rules.h"
#include "tree/key_journal.h"
#include "tree/tree.h"

/* Long enough for a slow validator. */
#define DISCARD_NS (60 * NS_PER_S)

struct displaced_search {
	const struct principal *sight;
	struct store_txn *txn;
	uint64_t oldest; /* retained revision */
	json_t *files;
	json_t *copies; /* names of editors' copies that still exist */
};

/* A node, and the revisions during which it had the path that the search has taken. */
struct tenure {
	uint64_t node, since, until; /* until is exclusive; UINT64_MAX: it still has the path */
	unsigned depth;
};

static int search_directory(const struct displaced_search *, const struct tenure *, struct slice);

void
history_add_file(json_t *files, uint64_t node)
{
	char id[17];

	(void)snprintf(id, sizeof(id), "%016" PRIx64, node);
	if (json_object_set_new(files, id, json_true()) != 0)
		abort(); /* an incomplete set would leave secrets behind */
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
	if (path_next(&ahead).len == 0 && !(known && S_ISDIR(a.mode)))
		history_add_file(s->files, t.node);
	return known && !S_ISDIR(a.mode) ? 0 : search_directory(s, &t, rest);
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
			json_array_append_new(s->copies, json_of_text(slice_str(copy)));
	}
	return err;
}

/* A shell script writes these with one program, and deletes them with another. */
static bool
is_script_temporary(struct slice temp)
{
	const size_t n = strlen(".tmp");

	return (temp.len == strlen("tmp.XXXXXXXXXX") && slice_begins(temp, "tmp.")) ||
	    (temp.len > n && memcmp((const char *)temp.ptr + temp.len - n, ".tmp", n) == 0);
}

/* sed -i and perl -i use fixed patterns.  Other programs derive a name, or hide the file. */
static bool
looks_temporary(struct slice temp, struct slice name)
{
	if ((temp.len == strlen("sedXXXXXX") && slice_begins(temp, "sed")) ||
	    (temp.len == strlen("XXxxxxxx") && slice_begins(temp, "XX")))
		return true;
	return slice_begins(temp, "tmp") || is_script_temporary(temp) || rule_is_scratch(temp) ||
	    memmem(temp.ptr, temp.len, name.ptr, name.len) != NULL;
}

/* A file that was replaced, rolled back or deleted by a change set is a version that may be
 * wanted again. */
static bool
is_plain_unlink(struct record *r)
{
	struct record_op op;

	return !r->is_change_set && r->kind == RECORD_EDIT && r->n_ops == 1 && record_op(r, &op) &&
	    op.kind == CHANGE_UNLINK;
}

/* Was the file deleted moments after its creation?  One that was renamed lives on. */
static bool
was_discarded(const struct displaced_search *s, struct slice temp, const struct past_name *entry)
{
	struct record created, deleted;
	struct attr a;

	if (past_node_get(s->txn, entry->until, entry->ino, &a) ||
	    !past_node_get(s->txn, entry->until - 1, entry->ino, &a) || !S_ISREG(a.mode))
		return false;
	if ((!s->sight->privileged && a.uid != s->sight->uid) || entry->since <= s->oldest ||
	    past_node_get(s->txn, entry->since - 1, entry->ino, &a))
		return false;
	if (!record_get(s->txn, entry->since, &created) ||
	    !record_get(s->txn, entry->until, &deleted) || created.is_change_set)
		return false;
	if (!is_plain_unlink(&deleted) ||
	    !(is_script_temporary(temp) || slice_eq(created.program, deleted.program)))
		return false;
	return created.host == deleted.host && created.uid == deleted.uid &&
	    deleted.time_ns - created.time_ns <= DISCARD_NS;
}

/* A program that saves by renaming deletes its temporary file if a validator rejects the rename.
 * Nothing records for which file that was meant. */
static void
search_discarded_saves(const struct displaced_search *s, const struct tenure *dir,
    struct slice name)
{
	struct slice temp = SLICE_EMPTY;
	char copy[LIMIT_NAME];
	uint64_t ino;

	while (past_name_step(s->txn, s->oldest, dir->node, temp, &temp, &ino)) {
		struct past_name entry = {.until = dir->since};

		temp = slice_copy(copy, temp);
		while (looks_temporary(temp, name) && entry.until < dir->until &&
		    past_name_after(s->txn, dir->node, temp, entry.until, &entry)) {
			if (was_discarded(s, temp, &entry))
				history_add_file(s->files, entry.ino);
		}
	}
}

static int
search_directory(const struct displaced_search *s, const struct tenure *dir, struct slice rest)
{
	struct slice name = path_next(&rest), ahead = rest;
	uint64_t rev = dir->until == UINT64_MAX ? 0 : dir->until - 1, ino;
	int err = 0;

	/* The check of the last directory covers the way to it. */
	if (path_next(&ahead).len == 0 && !sight_reads(s->sight, s->txn, rev, dir->node))
		return 0;
	if (name.len > LIMIT_NAME)
		return -ENAMETOOLONG;
	if (name.len > 0 && rest.len == 0) {
		search_discarded_saves(s, dir, name);
		err = search_editor_copies(s, dir, name);
	}
	if (name.len > 0)
		return err != 0 ? err : search_entry(s, dir, name, rest);
	while (err == 0 && past_name_step(s->txn, s->oldest, dir->node, name, &name, &ino))
		err = search_entry(s, dir, name, rest);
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
	    json_array()};
	const struct tenure root = {TREE_ROOT, s.oldest, UINT64_MAX, 0};
	char path[LIMIT_PATH];
	struct follow at;
	size_t len = 0;
	int err;

	err = json_object_set_new(q->reply, "copies", s.copies);
	if (json_object_set_new(q->reply, "displaced", s.files) != 0 || err != 0)
		return -ENOMEM;
	if (!history_get_path(q->request, "path", path, sizeof(path), &len) && len != 0)
		return -ENAMETOOLONG;
	err = s.oldest == 0 ? 0 : search_directory(&s, &root, slice_of(path, len));
	for (int i = 0; err == 0 && i < N_SPACES; i++)
		search_journal(&s, &spaces[i], slice_of(path, len));
	if ((json_object_size(s.files) > 0 || json_is_true(json_object_get(q->request, "all"))) &&
	    !follow_path(q->txn, slice_of(path, len), &at))
		json_object_set_new(q->reply, "no_log", json_true());
	return err;
}

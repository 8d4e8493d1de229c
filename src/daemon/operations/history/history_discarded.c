/*
 * history_discarded.c: finds the deleted temporary files that may hold a copy of a file.
 *
 * A program that saves by renaming deletes its temporary file if a validator rejects the rename.
 * Nothing records for which file that was meant.  Erasure cannot be undone, so only a few fixed
 * patterns are erased, and the user decides about the other files.
 */
#include "config.h"

#include <sys/stat.h>

#include <ctype.h>

#include "base/clock.h"
#include "base/json.h"
#include "operations/history/displaced.h"
#include "past/past.h"
#include "past/record.h"

/* Long enough for a slow validator. */
#define DISCARD_NS (60 * NS_PER_S)

enum verdict { UNRELATED, CANDIDATE, DISCARDED };

/* As mkstemp(3) makes it: the prefix, and so many letters or digits. */
static bool
is_random_name(struct slice temp, const char *prefix, size_t n_random)
{
	if (temp.len != strlen(prefix) + n_random || !slice_begins(temp, prefix))
		return false;
	for (size_t i = strlen(prefix); i < temp.len; i++) {
		if (!isalnum(((const unsigned char *)temp.ptr)[i]))
			return false;
	}
	return true;
}

/* A shell script writes these with one program, and deletes them with another. */
static bool
is_script_temporary(struct slice temp, struct slice name)
{
	const size_t n = strlen(".tmp");

	if (is_random_name(temp, "tmp.", 10))
		return true;
	return temp.len == name.len + n && memcmp(temp.ptr, name.ptr, name.len) == 0 &&
	    memcmp((const char *)temp.ptr + name.len, ".tmp", n) == 0;
}

/* A file that was replaced, rolled back or deleted by a change set is a version that may be
 * wanted again. */
static bool
is_plain_unlink(struct record *r)
{
	struct record_op op;

	if (r->is_change_set || r->kind != RECORD_EDIT || r->n_ops != 1)
		return false;
	return record_op(r, &op) && op.kind == CHANGE_UNLINK;
}

/* Did the file's creator delete it moments later?  If so, returns both records. */
static bool
was_short_lived(const struct displaced_search *s, const struct past_name *entry,
    struct record *created, struct record *deleted)
{
	struct attr a;

	if (entry->since <= s->oldest || past_node_get(s->txn, entry->since - 1, entry->ino, &a))
		return false;
	if (!record_get(s->txn, entry->since, created) ||
	    !record_get(s->txn, entry->until, deleted))
		return false;
	if (created->is_change_set || !is_plain_unlink(deleted))
		return false;
	return created->host == deleted->host && created->uid == deleted->uid &&
	    deleted->time_ns - created->time_ns <= DISCARD_NS;
}

static enum verdict
judge_entry(const struct displaced_search *s, struct slice temp, const struct past_name *entry,
    struct slice name)
{
	const bool by_script = is_script_temporary(temp, name);
	const bool by_sed_or_perl = is_random_name(temp, "sed", 6) || is_random_name(temp, "XX", 6);
	const bool has_name = memmem(temp.ptr, temp.len, name.ptr, name.len) != NULL;
	struct record created, deleted;
	struct attr a;

	/* A file that was renamed lives on. */
	if (past_node_get(s->txn, entry->until, entry->ino, &a) ||
	    !past_node_get(s->txn, entry->until - 1, entry->ino, &a) || !S_ISREG(a.mode))
		return UNRELATED;
	if (!was_short_lived(s, entry, &created, &deleted))
		return by_script || by_sed_or_perl || has_name ? CANDIDATE : UNRELATED;
	if (!s->sight->privileged && a.uid != s->sight->uid)
		return CANDIDATE;
	return by_script || (by_sed_or_perl && slice_eq(created.program, deleted.program)) ?
	    DISCARDED : CANDIDATE;
}

static void
add_candidate(const struct displaced_search *s, uint64_t dir, struct slice temp,
    const struct past_name *entry)
{
	const struct tenure t = {entry->ino, entry->since, entry->until, 0};
	char bytes[LIMIT_PATH];
	struct slice path;
	bool has_path;

	if (displaced_has_file(s->files, entry->ino) || displaced_last_version(s, &t) == 0 ||
	    !sight_lists(s->sight, s->txn, entry->until - 1, dir, temp))
		return;
	past_look(s->txn, entry->until - 1);
	has_path = tree_name_path(s->txn, dir, temp, bytes, sizeof(bytes) - 1, &path);
	past_look(s->txn, 0);
	if (has_path)
		(void)displaced_list(s, "candidates", path);
}

void
displaced_search_discarded(const struct displaced_search *s, const struct tenure *dir,
    struct slice name)
{
	struct slice temp = SLICE_EMPTY;
	char copy[LIMIT_NAME];
	uint64_t ino;

	while (past_name_step(s->txn, s->oldest, dir->node, temp, &temp, &ino)) {
		struct past_name entry = {.until = dir->since};

		temp = slice_copy(copy, temp);
		while (!slice_eq(temp, name) && entry.until < dir->until &&
		    past_name_after(s->txn, dir->node, temp, entry.until, &entry)) {
			const enum verdict verdict = judge_entry(s, temp, &entry, name);

			if (verdict == DISCARDED)
				history_add_file(s->files, entry.ino);
			else if (verdict == CANDIDATE)
				add_candidate(s, dir->node, temp, &entry);
			record_release(s->txn);
		}
	}
}

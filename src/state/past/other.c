/*
 * other.c: when a path was something else.
 */
#include "config.h"

#include "past/past_internal.h"

#include <sys/stat.h>

#include "command/command.h"
#include "command/spaces.h"
#include "past/evicted.h"
#include "past/record.h"
#include "past/reinstated.h"
#include "past/retention.h"
#include "tree/tree.h"

/* What one program does without such a pause is one change to people: an editor's ways to
 * save a file, a copy of many, rm -r, which may have to wait for another leader. */
#define PAUSE_NS UINT64_C(500000000)
#define PAUSE_REMOVING_NS (10 * PAUSE_NS)
/* So many revisions of that are looked at while all others wait, 16 ms. */
enum { TOGETHER_MAX = 4096 };

/* Paths whose directories were removed and made again are followed so often. */
enum { TURNS_MAX = 64 };

/* The newest revision up to `at` that took the name from a node; 0: none.  Each look
 * halves what is left. */
static uint64_t
name_left(struct store_txn *txn, uint64_t dir, struct slice name, uint64_t at)
{
	uint64_t low = 0, high = at + 1, middle, rev;
	struct slice key, found, of, value;
	struct key k, past;

	key = schema_key(&k, FAMILY_NAME, dir, 0, name);
	while (low + 1 < high) {
		middle = low + (high - low) / 2;
		if (store_seek(txn, past_key(&past, key, middle), false, &found, &value) &&
		    past_key_parse(found, &of, &rev) && slice_eq(of, key) && rev < high)
			low = rev;
		else
			high = middle;
	}
	return low;
}

/* The newest revision up to `at` after which something had that path; 0: none. */
static uint64_t
there_until(struct store_txn *txn, struct slice path, uint64_t at)
{
	const char *name = path.ptr, *end = name + path.len, *slash;
	uint64_t dir = TREE_ROOT;
	struct tree_name n;
	struct slice one;

	for (unsigned i = 0; i < TURNS_MAX && past_has(txn, at);) {
		slash = memchr(name, '/', (size_t)(end - name));
		one = slice_of(name, (size_t)((slash == NULL ? end : slash) - name));
		if (!past_name_get(txn, at, dir, one, &n))
			n.ino = 0;
		if (n.ino != 0 && slash == NULL)
			return at;
		if (n.ino != 0) {
			dir = n.ino;
			name = slash + 1;
			continue;
		}
		at = name_left(txn, dir, one, at);
		if (at == 0)
			return 0;
		at--;
		dir = TREE_ROOT;
		name = path.ptr;
		i++;
	}
	return 0;
}

static bool
same_user(const struct record *a, const struct record *b)
{
	return a->host == b->host && a->uid == b->uid;
}

/* History does not tell a gateway's clients apart, so each of their requests stands alone. */
static bool
is_from_gateway(const struct record *r)
{
	for (int i = 0; i < N_SPACES; i++) {
		if (slice_eq(r->program, slice_str(spaces[i].program)))
			return true;
	}
	return false;
}

/* Undoing a rejected write is part of the writer's change. */
static bool
same_program(const struct record *earlier, const struct record *later)
{
	if (record_reinstates(later))
		return true;
	if (earlier->kind != later->kind || earlier->restored_rev != later->restored_rev)
		return false;
	return earlier->program.len != 0 && slice_eq(earlier->program, later->program) &&
	    slice_eq(earlier->message, later->message) && !is_from_gateway(later);
}

bool
past_same_program(struct store_txn *txn, uint64_t earlier, uint64_t later)
{
	struct record a, b;

	return record_get(txn, earlier, &a) && record_get(txn, later, &b) && same_program(&a, &b);
}

static bool
record_removes(struct record *r)
{
	struct record_op op;

	return record_op(r, &op) && (op.kind == CHANGE_UNLINK || op.kind == CHANGE_RMDIR);
}

static bool
has_xattrs_of(struct store_txn *txn, uint64_t ino, uint64_t rev, uint64_t other_rev)
{
	struct slice name = SLICE_EMPTY, value, other;
	bool has = true;

	for (past_look(txn, rev); has && tree_xattr_next(txn, ino, name, &name, &value);
	    past_look(txn, rev)) {
		past_look(txn, other_rev);
		has = !slice_begins(name, CONTENT_XATTRS) ||
		    (tree_xattr_get(txn, ino, name, &other) && slice_eq(value, other));
	}
	past_look(txn, 0);
	return has;
}

static bool
changes_only_access(struct store_txn *txn, uint64_t rev)
{
	struct record_op op;
	struct attr then;
	struct record r;

	if (!past_has(txn, rev - 1) || !record_get(txn, rev, &r) || r.n_ops > LIMIT_RECORD_OPS)
		return false;
	while (record_op(&r, &op)) {
		if (op.kind != CHANGE_ATTR || !past_node_get(txn, rev - 1, op.node, &then) ||
		    apply_executable(then.mode, (op.mode & S_IXUSR) != 0) != then.mode)
			return false;
		if (!has_xattrs_of(txn, op.node, rev, rev - 1) ||
		    !has_xattrs_of(txn, op.node, rev - 1, rev))
			return false;
	}
	return true;
}

/* The last revision that changed anything below the directory, or any content; 0: none. */
static uint64_t
last_change_below(struct store_txn *txn, uint64_t dir, bool of_content)
{
	uint64_t rev = record_before(txn, dir, UINT64_MAX);

	while (of_content && rev != 0 && changes_only_access(txn, rev)) {
		record_release(txn);
		rev = record_before(txn, dir, rev);
	}
	return rev;
}

/* The revision before all that was done there last; of what is gone, by who removed it,
 * whatever others did there meanwhile. */
static uint64_t
before_dir(struct store_txn *txn, uint64_t dir, bool gone, bool of_content, uint64_t found)
{
	uint64_t rev = found == 0 ? last_change_below(txn, dir, of_content) :
	    record_before(txn, dir, found + 2), before = rev;
	uint64_t pause_ns = gone ? PAUSE_REMOVING_NS : PAUSE_NS;
	struct lost_change lost;
	struct dir_loss loss;
	struct record last, r;

	if (found != 0 && rev != found + 1)
		return found; /* that was no change of this directory */
	if (rev == 0 || !record_get(txn, rev, &last))
		return 0;
	if (last.is_change_set)
		return rev - 1;
	for (unsigned i = 0; i < TOGETHER_MAX; i++) {
		before = record_before(txn, dir, before);
		if (before == 0 || !record_get(txn, before, &r) ||
		    (r.time_ns + pause_ns < last.time_ns && !record_reinstates(&last)))
			break;
		if (gone && !same_user(&r, &last))
			continue;
		if (r.is_change_set)
			break;
		if (gone ? !record_removes(&r) : !same_user(&r, &last) || !same_program(&r, &last))
			break;
		rev = before;
		last = r;
	}
	/* If the first steps were evicted, undoing the rest would look like a complete undo.
	 * Choose a revision that needs a missing record, so that the restore is refused. */
	(void)dir_loss_get(txn, dir, &loss);
	lost = gone ? loss.removed : loss.modified;
	if (lost.rev > before && lost.rev < rev && lost.time_ns + pause_ns >= last.time_ns)
		return lost.rev - 1;
	return rev - 1;
}

/* What is gone comes back as it was before anybody began to remove it. */
static uint64_t
before_end(struct store_txn *txn, struct slice path, uint64_t newest, uint64_t found)
{
	uint64_t at = there_until(txn, path, newest), ino, whole;
	struct attr a;
	bool is_dir;

	if (at == 0)
		return 0;
	past_look(txn, at);
	ino = tree_lookup_path(txn, path);
	is_dir = tree_node_get(txn, ino, &a) && S_ISDIR(a.mode);
	past_look(txn, 0);
	whole = is_dir ? there_until(txn, path, before_dir(txn, ino, true, false, found)) : 0;
	return whole != 0 ? whole : at;
}

/* Editors and install(1) set the mode right after the content.  gov put needs no such step. */
static bool
is_one_save(const struct record *content, const struct record *attr)
{
	const bool is_put = slice_eq(content->program, slice_str("gov"));

	if (content->is_change_set || attr->is_change_set)
		return false;
	if (content->kind != RECORD_EDIT || attr->kind != RECORD_EDIT)
		return false;
	if (is_put && !slice_eq(attr->program, content->program))
		return false;
	return content->time_ns + PAUSE_NS > attr->time_ns;
}

/* A new content, or another file in its place; or only its mode and owner, long after. */
static uint64_t
before_file(struct store_txn *txn, const struct attr *now, uint64_t named, bool of_content)
{
	uint64_t rev = now->rev > named ? now->rev : named;
	struct record content, attr;
	struct attr then;
	bool differs;

	if (now->attr_rev <= rev || !record_get(txn, now->attr_rev, &attr) ||
	    (record_get(txn, rev, &content) && is_one_save(&content, &attr)))
		return rev - 1;
	past_look(txn, now->attr_rev - 1);
	if (!tree_node_get(txn, now->ino, &then))
		then = *now;
	differs = of_content ? ((then.mode ^ now->mode) & S_IXUSR) != 0 :
	    then.mode != now->mode || then.uid != now->uid || then.gid != now->gid;
	past_look(txn, 0);
	return (differs ? now->attr_rev : rev) - 1;
}

/* The last change to the entry, if its record is missing; else 0. */
static uint64_t
missing_last_change(struct store_txn *txn, uint64_t dir, struct slice name)
{
	uint64_t rev = tree_name_rev(txn, dir, name);
	struct past_summary below;
	struct record r;
	struct attr a;

	if (!tree_lookup(txn, dir, name, &a)) {
		/* No entry has the empty name, so that asks for the tombstone horizon. */
		if (rev == tree_name_rev(txn, dir, SLICE_EMPTY))
			return 0;
	} else if (S_ISDIR(a.mode)) {
		return past_dir_summary(txn, a.ino, &below) &&
		    below.last > record_before(txn, a.ino, UINT64_MAX) ? below.last : 0;
	} else if (a.rev > rev) {
		rev = a.rev;
	}
	return !record_get(txn, rev, &r) && past_entry_evicted(txn, rev - 1, dir, name) ? rev : 0;
}

static uint64_t
before_path(struct store_txn *txn, struct slice path, bool of_content, uint64_t found)
{
	struct tree_meta meta;
	struct tree_name n;
	struct attr a;
	const char *name = path.ptr;
	size_t at = path.len;
	uint64_t dir, missing;

	while (at > 0 && name[at - 1] != '/')
		at--;
	dir = tree_lookup_path(txn, slice_of(name, at));
	if (!path_valid(path) || !tree_meta_get(txn, &meta))
		return 0;
	/* Restoring that revision fails with the reason.  An older one would be the wrong undo. */
	missing = dir == 0 ? 0 : missing_last_change(txn, dir, slice_of(name + at, path.len - at));
	if (missing > meta.past.oldest)
		return missing - 1;
	if (dir == 0 || !tree_name_get(txn, dir, slice_of(name + at, path.len - at), &n) ||
	    !tree_node_get(txn, n.ino, &a))
		return before_end(txn, path, meta.rev, found);
	n.rev = past_original(txn, dir, slice_of(name + at, path.len - at), &a);
	return there_until(txn, path, S_ISDIR(a.mode) ?
	    before_dir(txn, a.ino, false, of_content, found) :
	    before_file(txn, &a, n.rev, of_content));
}

uint64_t
past_before(struct store_txn *txn, struct slice path, uint64_t found)
{
	return before_path(txn, path, false, found);
}

uint64_t
past_before_content(struct store_txn *txn, struct slice path, uint64_t found)
{
	return before_path(txn, path, true, found);
}

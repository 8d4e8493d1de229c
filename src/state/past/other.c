/*
 * other.c: when a path was something else.
 */
#include "config.h"

#include "past/past_internal.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>

#include "command/command.h"
#include "past/evicted.h"
#include "past/follow.h"
#include "past/record.h"
#include "past/reinstated.h"
#include "past/retention.h"
#include "past/steps.h"
#include "tree/tree.h"

/* What one program does without such a pause is one change to people: an editor's ways to
 * save a file, a copy of many, rm -r, which may have to wait for another leader. */
#define PAUSE_NS UINT64_C(500000000)
#define PAUSE_REMOVING_NS (10 * PAUSE_NS)
/* So many revisions of that are looked at while all others wait, 16 ms. */
enum { TOGETHER_MAX = 4096 };

/* Paths whose directories were removed and made again are followed so often. */
enum { TURNS_MAX = 64 };

struct undo_search {
	struct store_txn *txn;
	bool of_content;
	uint64_t found;	    /* see past_before() */
	uint64_t steps_left; /* records that may still be read */
	struct last_change change;
};

/* Each loop over history calls this once per record.  It invalidates the records read so far. */
static bool
take_step(struct undo_search *s)
{
	record_release(s->txn);
	if (s->steps_left == 0)
		return false;
	s->steps_left--;
	return true;
}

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

/* Undoing a rejected write is part of the writer's change. */
static bool
same_program(const struct record *earlier, const struct record *later)
{
	if (record_reinstates(later))
		return true;
	if (earlier->kind != later->kind || earlier->restored_rev != later->restored_rev)
		return false;
	return earlier->program.len != 0 && slice_eq(earlier->program, later->program) &&
	    slice_eq(earlier->message, later->message) && !step_is_from_gateway(later);
}

static bool
same_writer(const struct record *earlier, const struct record *later)
{
	return !earlier->is_change_set && same_user(earlier, later) && same_program(earlier, later);
}

/* Did one program make both revisions, so close together that the log shows one change? */
static bool
is_next_step(struct store_txn *txn, uint64_t earlier, uint64_t later)
{
	struct record a, b;

	if (!record_get(txn, earlier, &a) || !record_get(txn, later, &b))
		return false;
	return same_writer(&a, &b) && steps_are_close(txn, earlier, later);
}

static bool
record_removes(struct record *r)
{
	struct record_op op;

	return record_op(r, &op) && (op.kind == CHANGE_UNLINK || op.kind == CHANGE_RMDIR);
}

/* install(1) and tar(1) remove a file before they create its replacement.  Returns the revision
 * of that removal, or else `created'.  A name that is gone again was a temporary one, which the
 * previous save may have used too. */
static uint64_t
replacement_start(struct store_txn *txn, uint64_t dir, struct slice name, uint64_t created)
{
	struct past_name old;

	if (tree_name_ino(txn, dir, name) == 0)
		return created;
	return past_name_before(txn, dir, name, created, &old) &&
	    is_next_step(txn, old.until, created) ? old.until : created;
}

/* If the commit gives a new file its first content, where that save began; else its revision. */
static uint64_t
save_start(struct store_txn *txn, struct record r)
{
	struct record_op op;

	while (record_op(&r, &op)) {
		uint64_t created = op.creator_fills ? step_unfilled_since(txn, r.rev - 1, op.node) :
		    0;

		if (created != 0)
			return replacement_start(txn, op.dir, op.name, created);
	}
	return r.rev;
}

/* The newest commit below the directory that is not incidental; 0: none. */
static uint64_t
last_change_below(struct undo_search *s, uint64_t dir)
{
	uint64_t rev = UINT64_MAX;
	struct record r;

	while (take_step(s) && record_get(s->txn, rev = record_before(s->txn, dir, rev), &r)) {
		if (!step_is_incidental(s->txn, &r, s->of_content))
			return rev;
	}
	return 0;
}

/* Would a restore to `to' bring back a file that this commit created? */
static bool
creates_leftover(struct store_txn *txn, struct record r, uint64_t to)
{
	struct record_op op;
	struct attr a;

	if (!record_op(&r, &op) || (op.kind != CHANGE_CREATE && op.kind != CHANGE_SYMLINK))
		return false;
	return past_node_get(txn, to, op.node, &a) && !tree_node_get(txn, op.node, &a);
}

/* An editor creates its swap file long before it saves.  Moves `to' back before that creation,
 * unless a change lies between. */
static uint64_t
before_editor_files(struct undo_search *s, uint64_t dir, uint64_t to)
{
	uint64_t rev = to + 1;
	struct record r;

	while (take_step(s) && record_get(s->txn, rev = record_before(s->txn, dir, rev), &r) &&
	    step_is_incidental(s->txn, &r, s->of_content)) {
		if (!past_has(s->txn, rev - 1) || past_evicted_below(s->txn, dir, rev - 1, to))
			break;
		if (creates_leftover(s->txn, r, to))
			to = rev - 1;
	}
	return to;
}

/* The commits of a directory's last change that have been found so far, newest first. */
struct burst {
	bool gone;	   /* the change removed the directory */
	uint64_t pause_ns; /* a longer one separates two changes */
	uint64_t first;	   /* the oldest commit */
	uint64_t start;	   /* the oldest save_start(): the change cannot begin later */
};

/* A shell can create the file that its child fills, so the programs may differ. */
static bool
is_on_unfilled_file(struct store_txn *txn, struct record r)
{
	struct record_op op;

	return r.n_ops == 1 && record_op(&r, &op) && step_unfilled_since(txn, r.rev, op.node) != 0;
}

/* Adds the next older commit to the burst, or passes over it.  False: the burst is complete. */
static bool
extend_burst(struct undo_search *s, struct burst *b, struct record *r, const struct record *first)
{
	const bool is_within_save = r->rev >= b->start;
	const bool has_pause = r->time_ns + b->pause_ns < first->time_ns &&
	    !record_reinstates(first);
	/* Only a save's own steps bridge a pause: two processes can have the same name. */
	const bool may_join = !has_pause || r->rev == b->start;

	if (!is_within_save && has_pause)
		return false;
	if (b->gone) {
		if (!same_user(r, first))
			return true;
		if (r->is_change_set || !record_removes(r))
			return false;
		b->first = r->rev;
		return true;
	}
	if (step_is_incidental(s->txn, r, false)) {
		if (same_writer(r, first))
			b->first = r->rev;
		return true;
	}
	if ((may_join && same_writer(r, first)) ||
	    (is_within_save && is_on_unfilled_file(s->txn, *r))) {
		const uint64_t start = save_start(s->txn, *r);

		b->first = r->rev;
		b->start = MIN(b->start, start);
		return true;
	}
	if (is_within_save)
		s->change.overlap = r->rev;
	return false;
}

/* The revision before all that was done there last; of what is gone, by who removed it,
 * whatever others did there meanwhile. */
static uint64_t
before_dir(struct undo_search *s, uint64_t dir, bool gone)
{
	struct store_txn *txn = s->txn;
	uint64_t rev = s->found == 0 ? last_change_below(s, dir) :
	    record_before(txn, dir, s->found + 2);
	struct burst b = {gone, gone ? PAUSE_REMOVING_NS : PAUSE_NS, .first = rev};
	struct lost_change lost;
	struct dir_loss loss;
	struct record first, r;

	if (s->found != 0 && rev != s->found + 1)
		return s->found; /* that was no change of this directory */
	if (rev == 0 || !record_get(txn, rev, &first))
		return 0;
	s->change.rev = rev;
	if (first.is_change_set)
		return gone ? rev - 1 : before_editor_files(s, dir, rev - 1);
	b.start = save_start(txn, first);
	while (take_step(s) && record_get(txn, b.first, &first)) {
		rev = record_before(txn, dir, rev);
		if (!record_get(txn, rev, &r) || !extend_burst(s, &b, &r, &first))
			break;
	}
	if (s->change.overlap != 0)
		return b.start - 1;
	/* If the first steps were evicted, undoing the rest would look like a complete undo.
	 * Choose a revision that needs a missing record, so that the restore is refused. */
	(void)dir_loss_get(txn, dir, &loss);
	lost = gone ? loss.removed : loss.modified;
	if (lost.rev > rev && lost.rev < b.first && lost.time_ns + b.pause_ns >= first.time_ns)
		return lost.rev - 1;
	return gone || first.kind != RECORD_EDIT ? b.first - 1 :
	    before_editor_files(s, dir, b.first - 1);
}

/* What is gone comes back as it was before anybody began to remove it. */
static uint64_t
before_end(struct undo_search *s, struct slice path, uint64_t newest)
{
	struct store_txn *txn = s->txn;
	uint64_t at = there_until(txn, path, newest), ino, whole;
	struct attr a;
	bool is_dir;

	if (at == 0)
		return 0;
	past_look(txn, at);
	ino = tree_lookup_path(txn, path);
	is_dir = tree_node_get(txn, ino, &a) && S_ISDIR(a.mode);
	past_look(txn, 0);
	whole = is_dir ? there_until(txn, path, before_dir(s, ino, true)) : 0;
	s->change.rev = at + 1;
	return whole != 0 ? whole : at;
}

/* Editors and install(1) set the mode right after the content.  gov put needs no such step. */
static bool
is_one_save(const struct record *content, const struct record *attr)
{
	const bool is_put = slice_eq(content->program, slice_str("gov"));

	if (content->is_change_set || attr->is_change_set || step_is_from_gateway(attr))
		return false;
	if (content->kind != RECORD_EDIT || attr->kind != RECORD_EDIT)
		return false;
	if (is_put && !slice_eq(attr->program, content->program))
		return false;
	return content->time_ns + PAUSE_NS > attr->time_ns;
}

/* The file's commit before `rev'; 0: history lacks it. */
static uint64_t
previous_step(struct store_txn *txn, uint64_t ino, uint64_t rev)
{
	struct attr a;

	if (!past_has(txn, rev - 1) || !past_node_get(txn, rev - 1, ino, &a))
		return 0;
	return a.attr_rev < rev ? a.attr_rev : 0;
}

/* The newest commit after `since' that changed attributes of the file; 0: none. */
static uint64_t
last_attr_change(struct undo_search *s, const struct attr *file, uint64_t since)
{
	struct record r;

	for (uint64_t rev = file->attr_rev; rev > since && take_step(s);
	    rev = previous_step(s->txn, file->ino, rev)) {
		if (!record_get(s->txn, rev, &r))
			break;
		if (step_attributes(s->txn, rev, file->ino, s->of_content) != 0)
			return rev;
	}
	return 0;
}

/* Is the change of attributes in `rev' a part of the save that wrote the content in `saved'? */
static bool
completes_save(struct undo_search *s, uint64_t ino, uint64_t saved, uint64_t rev)
{
	struct store_txn *txn = s->txn;
	struct record content, attr;

	assert(saved < rev);
	if (!record_get(txn, saved, &content) || !record_get(txn, rev, &attr))
		return false;
	if (is_one_save(&content, &attr))
		return true;
	/* On a slow disk, the writer's own times and extended attributes come later than that.
	 * A late chmod or chown with nothing after it is a change of its own. */
	if ((step_attributes(txn, rev, ino, s->of_content) & STEP_MODE) != 0 &&
	    !is_next_step(txn, rev, past_node_next(txn, ino, rev)))
		return false;
	while (rev > saved && take_step(s)) {
		const uint64_t earlier = previous_step(txn, ino, rev);

		if (!is_next_step(txn, earlier, rev))
			return false;
		rev = earlier;
	}
	return attr.kind == RECORD_EDIT;
}

/* Older records do not mark a creator's first content, and some programs reopen their new file.
 * Both are recognized only if the file has just replaced another one. */
static bool
fills_replacement(struct store_txn *txn, uint64_t dir, struct slice name,
    const struct tree_name *entry, uint64_t rev)
{
	struct past_name old;
	struct attr a;

	if (!is_next_step(txn, entry->rev, rev) ||
	    !past_name_before(txn, dir, name, entry->rev, &old) ||
	    !steps_are_close(txn, old.until, rev))
		return false;
	if (!past_has(txn, old.until - 1) || !past_node_get(txn, old.until - 1, old.ino, &a) ||
	    !S_ISREG(a.mode))
		return false;
	return !past_node_get(txn, entry->rev - 1, entry->ino, &a) &&
	    past_node_get(txn, rev - 1, entry->ino, &a) && a.size == 0;
}

/* A new content, or another file in its place; or only its attributes, long after. */
static uint64_t
before_file(struct undo_search *s, uint64_t dir, struct slice name, const struct attr *now)
{
	struct attr file = *now;
	const uint64_t named = past_original(s->txn, dir, name, &file);
	const uint64_t saved = MAX(file.rev, named);
	/* The copy that a rejected write left can have changes of its own. */
	uint64_t rev = file.ino != now->ino ? last_attr_change(s, now, now->rev) : 0;

	if (rev == 0) {
		rev = last_attr_change(s, &file, saved);
		if (rev == 0 || completes_save(s, file.ino, saved, rev))
			rev = saved;
	}
	if (s->steps_left == 0)
		return 0;
	s->change.rev = rev;
	if (step_unfilled_since(s->txn, rev - 1, file.ino) != 0 ||
	    fills_replacement(s->txn, dir, name, &(struct tree_name){.ino = file.ino, .rev = named},
	    rev))
		return named - 1;
	return rev - 1;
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
before_path(struct undo_search *s, struct slice path)
{
	struct store_txn *txn = s->txn;
	struct tree_meta meta;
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
	if (dir == 0 || !tree_lookup(txn, dir, slice_of(name + at, path.len - at), &a))
		return before_end(s, path, meta.rev);
	return there_until(txn, path, S_ISDIR(a.mode) ? before_dir(s, a.ino, false) :
	    before_file(s, dir, slice_of(name + at, path.len - at), &a));
}

struct last_change
past_last_change(struct store_txn *txn, struct slice path, bool of_content)
{
	struct undo_search s = {txn, of_content, .steps_left = UINT64_MAX};

	s.change.before = before_path(&s, path);
	return s.change;
}

uint64_t
past_before(struct store_txn *txn, struct slice path, uint64_t found)
{
	struct undo_search s = {txn, .found = found, .steps_left = TOGETHER_MAX};
	const uint64_t before = before_path(&s, path);

	return s.change.overlap == 0 ? before : 0;
}

/*
 * keys.c: the keys of a space follow its files, whatever command changes them.
 *
 * Each name that a change is about is looked at: what has it now, beside what its key says.
 * So a file that takes another's place is the key's next version, and inherits its labels
 * and its lease.  Editors first move the old text aside, to a name that is no key: the key
 * keeps that file until it goes, or the name is there again.
 *
 * What comes as a whole, as a directory that is moved here, becomes keys in parts, by this
 * command and the next ones that look for it (keys_adopt).
 *
 * A change elsewhere costs one look into the store.
 */
#include "config.h"

#include "machine/keys.h"

#include <sys/stat.h>

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "machine/journal.h"
#include "machine/life.h"
#include "tree/pending.h"

/* Names of one file that are looked at. */
enum { NAMES_MAX = 16 };

static void follow_change(struct machine_step *, const struct change *);
static void follow_aside(struct machine_step *, const struct change *, uint64_t ino);
static void drop_if_moved(struct machine_step *, uint64_t dir, const char *name);
static void look_at_name(struct machine_step *, uint64_t dir, struct slice name, bool written);
static void look_at_key(struct machine_step *, struct key_place *, struct key_held *,
    const struct attr *, bool written);
static void begin_from_file(struct machine_step *, const struct key_place *, const struct attr *);
static void tell_key(struct machine_step *, const struct key_place *, struct key_event *,
    enum key_event_kind);

/* ---- places ---- */

struct slice
place_name(const struct key_place *p)
{
	return slice_of(p->path + p->name_at, p->len - p->name_at);
}

bool
place_enter(struct key_place *p, uint64_t dir, struct slice name)
{
	size_t at = p->len + (p->len > 0);

	if (at + name.len > sizeof(p->path))
		return false;
	if (at > 0)
		p->path[p->len] = '/';
	memcpy(p->path + at, name.ptr, name.len);
	p->dir = dir;
	p->name_at = at;
	p->len = at + name.len;
	return true;
}

/* False: the directory has been removed, or the path is too long. */
static bool
place_of(struct machine_step *s, uint64_t dir, struct slice name, struct key_place *ret)
{
	char *end = ret->path + sizeof(ret->path), *at = end;
	size_t name_len = name.len;

	ret->dir = dir;
	for (;;) {
		if ((size_t)(at - ret->path) < name.len + (dir != TREE_ROOT))
			return false;
		at -= name.len;
		memcpy(at, name.ptr, name.len);
		if (dir == TREE_ROOT)
			break;
		*--at = '/';
		if (!tree_backlink_next(s->txn, dir, 0, SLICE_EMPTY, &dir, &name))
			return false;
	}
	ret->len = (size_t)(end - at);
	ret->name_at = ret->len - name_len;
	memmove(ret->path, at, ret->len);
	return true;
}

static bool
is_key_dir(struct machine_step *s, uint64_t dir)
{
	struct key_children c;

	return dir != 0 && tree_children_get(s->txn, dir, &c);
}

/* Of the key that a name stands for: its own, or that of the directory whose value it has. */
static bool
place_of_key(struct machine_step *s, uint64_t dir, struct slice name, struct key_place *ret)
{
	struct tree_key k;

	if (dir == TREE_ROOT)
		return tree_key_get(s->txn, dir, name, &k) && place_of(s, dir, name, ret);
	if (!is_key_dir(s, dir))
		return false;
	if (slice_eq(name, slice_str(KEY_VALUE)))
		return tree_backlink_next(s->txn, dir, 0, SLICE_EMPTY, &dir, &name) &&
		    place_of(s, dir, name, ret);
	return key_name_valid(name) && place_of(s, dir, name, ret);
}

bool
key_hold(struct machine_step *s, const struct key_place *p, struct key_held *ret)
{
	if (!tree_key_get(s->txn, p->dir, place_name(p), &ret->is))
		return false;
	for (int i = 0; i < KEY_LABELS; i++)
		ret->is.labels[i] = slice_copy(ret->bytes[i], ret->is.labels[i]);
	return true;
}

bool
key_of_node(struct machine_step *s, uint64_t ino, struct key_place *ret_place,
    struct key_held *ret)
{
	struct slice name;
	uint64_t dir;

	return tree_backlink_next(s->txn, ino, 0, SLICE_EMPTY, &dir, &name) &&
	    place_of_key(s, dir, name, ret_place) && key_hold(s, ret_place, ret);
}

/* ---- after each change ---- */

void
keys_follow(struct machine_step *s)
{
	struct attr answer = s->out->attr;
	uint64_t ino = s->out->ino;

	while (s->n_followed < s->out->n_changes) {
		const struct change *ch = &s->out->changes[s->n_followed++];
		uint64_t gone = ch->kind == CHANGE_UNLINK && ch->attr.nlink == 0 ? ch->node :
		    ch->kind == CHANGE_RENAME && ch->attr2.nlink == 0 ? ch->node2 : 0;
		/* Not after rm(1): `rm -r' and editors expect the directory to stay. */
		uint64_t emptied = (ch->kind == CHANGE_UNLINK || ch->kind == CHANGE_RMDIR) &&
		    (ch->aside || s->c->kind == COMMAND_deal) ? ch->dir : 0;

		if (ch->kind < CHANGE_GRANT)
			follow_change(s, ch);
		if (gone != 0 && step_level(s, LEVEL_ZNODE))
			tree_key_seed_put(s->txn, gone, NULL);
		if (gone != 0)
			life_end_with(s, gone);
		if (emptied != 0)
			flat_prune(s, emptied);
		if (s->adopts && s->n_followed == s->out->n_changes)
			keys_adopt(s);
	}
	s->out->attr = answer; /* of what was asked for */
	s->out->ino = ino;
}

void
keys_follow_part(struct machine_step *s, const struct command *part)
{
	s->restores_node = (part->kind == COMMAND_birth || part->kind == COMMAND_mkdir) &&
	    (part->flags & CREATE_NO_ACL);
	keys_follow(s);
	s->restores_node = false;
}

void
keys_note_pending(struct machine_step *s, uint64_t dir, uint64_t ino)
{
	if (step_level(s, LEVEL_SAVE) && is_key_dir(s, dir))
		tree_pending_put(s->txn, ino, s->c->stamp.session);
}

int
keys_may_move(struct machine_step *s, const struct attr *node)
{
	if (S_ISDIR(node->mode) && is_key_dir(s, node->ino) &&
	    step_count_below(s, node->ino, LIMIT_MOVED_KEYS) >= LIMIT_MOVED_KEYS)
		return step_refuse(s, -EXDEV,
		    "the directory has too many keys to rename in one commit; copy it instead");
	return 0;
}

/* A change of a node tells one of its names. */
static void
look_at_names(struct machine_step *s, uint64_t ino, bool written)
{
	struct slice name = SLICE_EMPTY;
	char copy[LIMIT_NAME];
	uint64_t dir = 0;

	for (int n = 0; n < NAMES_MAX && tree_backlink_next(s->txn, ino, dir, name, &dir, &name);
	    n++) {
		name = slice_copy(copy, name);
		look_at_name(s, dir, name, written);
	}
}

/* The change is no longer where it was once there are more. */
static void
follow_change(struct machine_step *s, const struct change *of_outcome)
{
	bool of_node = of_outcome->kind == CHANGE_CONTENT || of_outcome->kind == CHANGE_ATTR;
	bool linked = of_node && !S_ISDIR(of_outcome->attr.mode) && of_outcome->attr.nlink > 1;
	struct change ch;

	if (!linked && of_outcome->dir != TREE_ROOT && of_outcome->dir2 != TREE_ROOT &&
	    !is_key_dir(s, of_outcome->dir) &&
	    (of_outcome->dir2 == of_outcome->dir || !is_key_dir(s, of_outcome->dir2)))
		return;
	ch = *of_outcome;
	if (ch.kind != CHANGE_CREATE && ch.kind != CHANGE_ATTR && step_level(s, LEVEL_SAVE))
		(void)tree_pending_del(s->txn, ch.node);
	if (!of_node) {
		/* What is kept of a directory goes by its number: first where it was. */
		drop_if_moved(s, ch.dir, ch.name);
		drop_if_moved(s, ch.dir2, ch.name2);
	}
	follow_aside(s, &ch, ch.node);
	follow_aside(s, &ch, ch.node2);
	if (linked)
		look_at_names(s, ch.node, ch.kind == CHANGE_CONTENT);
	else
		look_at_name(s, ch.dir, slice_str(ch.name), ch.kind == CHANGE_CONTENT);
	if (ch.dir2 != 0)
		look_at_name(s, ch.dir2, slice_str(ch.name2), false);
}

static bool
moves_aside(struct machine_step *s, const struct change *ch)
{
	struct slice to = slice_str(ch->name2);
	struct key_place p;
	struct tree_key k;

	return ch->kind == CHANGE_RENAME && ch->dir == ch->dir2 && !key_name_valid(to) &&
	    !slice_eq(to, slice_str(KEY_VALUE)) &&
	    place_of_key(s, ch->dir, slice_str(ch->name), &p) &&
	    tree_key_get(s->txn, p.dir, place_name(&p), &k) && k.facts.value == ch->node;
}

/* A value is moved aside; or one that was is written, goes, or moves on. */
static void
follow_aside(struct machine_step *s, const struct change *ch, uint64_t ino)
{
	char copy[LIMIT_NAME];
	struct slice name;
	uint64_t dir;

	if (!tree_aside_get(s->txn, ino, &dir, &name)) {
		if (ino == ch->node && moves_aside(s, ch))
			tree_aside_put(s->txn, ino, ch->dir, slice_str(ch->name));
		return;
	}
	name = slice_copy(copy, name);
	if (ch->kind != CHANGE_CONTENT && ch->kind != CHANGE_ATTR && ch->kind != CHANGE_LINK)
		tree_aside_put(s->txn, ino, 0, SLICE_EMPTY);
	look_at_name(s, dir, name, ch->kind == CHANGE_CONTENT);
}

static void
drop_if_moved(struct machine_step *s, uint64_t dir, const char *name)
{
	struct key_place p;
	struct tree_key k;
	struct attr a;

	if (dir == 0 || !tree_key_get(s->txn, dir, slice_str(name), &k) || k.dir == 0 ||
	    tree_name_ino(s->txn, dir, slice_str(name)) == k.dir ||
	    !place_of(s, dir, slice_str(name), &p))
		return;
	key_drop(s, &p);
	/* Another directory in the place of a space is that space. */
	if (dir == TREE_ROOT && tree_lookup(s->txn, dir, slice_str(name), &a) && S_ISDIR(a.mode) &&
	    !is_key_dir(s, a.ino))
		key_begin_space(s, &p, &a);
}

static bool
is_aside(struct machine_step *s, uint64_t value, uint64_t dir, struct slice name)
{
	struct slice had;
	struct attr a;
	uint64_t in;

	return tree_aside_get(s->txn, value, &in, &had) && in == dir && slice_eq(had, name) &&
	    tree_node_get(s->txn, value, &a);
}

void
key_let_go(struct machine_step *s, const struct key_place *p, const struct tree_key *k)
{
	struct slice had;
	uint64_t in;

	/* With links, it may be kept for another key. */
	if (tree_aside_get(s->txn, k->facts.value, &in, &had) &&
	    in == (k->dir != 0 ? k->dir : p->dir) &&
	    slice_eq(had, k->dir != 0 ? slice_str(KEY_VALUE) : place_name(p)))
		tree_aside_put(s->txn, k->facts.value, 0, SLICE_EMPTY);
}

/* Links are not keys, except this one: ignoring it would leave an application unprotected. */
static bool
is_apollo_secrets(struct machine_step *s, const struct key_place *p)
{
	return step_level(s, LEVEL_FLAT) && place_flat_space(p) == &spaces[SPACE_APOLLO] &&
	    slice_eq(place_name(p), slice_str("%secrets"));
}

static bool
is_pending(struct machine_step *s, const struct attr *a)
{
	return S_ISREG(a->mode) && a->size == 0 && tree_is_pending(s->txn, a->ino);
}

static void
look_at_name(struct machine_step *s, uint64_t dir, struct slice name, bool written)
{
	struct key_place p;
	struct key_held k;
	struct attr a;
	bool had, there;

	if (!place_of_key(s, dir, name, &p) || slice_eq(slice_of(p.path, p.len), s->dealt))
		return;
	had = key_hold(s, &p, &k);
	there = tree_lookup(s->txn, p.dir, place_name(&p), &a) &&
	    (!S_ISLNK(a.mode) || is_apollo_secrets(s, &p)) && !is_pending(s, &a);
	if (had && !there && k.is.dir == 0 &&
	    is_aside(s, k.is.facts.value, p.dir, place_name(&p)))
		there = tree_node_get(s->txn, k.is.facts.value, &a);
	if (had && (!there || k.is.dir != (S_ISDIR(a.mode) ? a.ino : 0))) {
		key_drop(s, &p);
		had = false;
	}
	if (had)
		look_at_key(s, &p, &k, &a, written);
	else if (there)
		begin_from_file(s, &p, &a);
}

/* ---- one key ---- */

/* The file that has the value of what has the name; `before' had it until now. */
static uint64_t
value_of(struct machine_step *s, const struct attr *node, uint64_t before)
{
	struct attr a;

	if (!S_ISDIR(node->mode))
		return node->ino;
	if (tree_lookup(s->txn, node->ino, slice_str(KEY_VALUE), &a) && S_ISREG(a.mode) &&
	    !is_pending(s, &a))
		return a.ino;
	return is_aside(s, before, node->ino, slice_str(KEY_VALUE)) ? before : 0;
}

static uint64_t
lease_of(struct machine_step *s, uint64_t ino)
{
	struct tree_life life;

	return tree_life_get(s->txn, ino, &life) ? life.with : 0;
}

static struct slice
label_of(struct machine_step *s, uint64_t ino, int label)
{
	struct slice value = SLICE_EMPTY;

	(void)tree_xattr_get(s->txn, ino, slice_str(key_label_names[label]), &value);
	return value;
}

/* Few editors copy attributes, and none a lease.  No quota refuses that: it has happened. */
void
key_inherit(struct machine_step *s, const struct tree_key *k, const struct attr *node,
    const char *const names[KEY_LABELS])
{
	struct attr now = *node, lease;
	struct tree_life life;
	bool changed = false;

	if (S_ISLNK(node->mode))
		return;
	for (int i = 0; i < KEY_LABELS; i++) {
		struct slice name = slice_str(names[i]), own;

		if (k->labels[i].len == 0 || tree_xattr_get(s->txn, node->ino, name, &own))
			continue;
		tree_xattr_put(s->txn, node->ino, name, k->labels[i]);
		s->meta.bytes += tree_xattr_bytes(name, k->labels[i]);
		changed = true;
	}
	if (k->facts.lease != 0 && !tree_life_get(s->txn, node->ino, &life) &&
	    tree_node_get(s->txn, k->facts.lease, &lease)) {
		life = (struct tree_life){.kind = LIFE_WITH, .with = lease.ino, .set = true};
		tree_life_put(s->txn, node->ino, &life);
		changed = true;
	}
	if (changed)
		attr_commit(s, node, &now)->aside = true;
}

/* A client states an ACL with each create, but an editor cannot.  A restore, and a directory that
 * is moved in with its contents, bring the ACLs that their znodes are meant to have. */
static bool
inherits_parent_acl(struct machine_step *s, const struct attr *node)
{
	return step_level(s, LEVEL_ZNODE_ACL) && !s->restores_node && !s->adopts &&
	    s->c->kind != COMMAND_restore && s->c->kind != COMMAND_deal &&
	    (!S_ISDIR(node->mode) || tree_dir_empty(s->txn, node->ino));
}

/* A file operation, not a deal, has created the name. */
static void
begin_from_file(struct machine_step *s, const struct key_place *p, const struct attr *node)
{
	uint8_t acl[LIMIT_XATTR_VALUE];
	struct tree_key unlinked = {0};
	struct key_counters seed;

	if (step_level(s, LEVEL_ZNODE) && place_flat_space(p) == NULL) {
		bool replaces = key_tomb_take_acl(s, p, &unlinked.labels[LABEL_ACL], acl) &&
		    (S_ISREG(node->mode) ||
		    (step_level(s, LEVEL_TOMB_ACL) && unlinked.labels[LABEL_ACL].len > 0));
		bool restores = s->c->kind == COMMAND_restore ||
		    (s->restores_node && step_level(s, LEVEL_TOMB_ACL));
		bool inherits = !replaces && inherits_parent_acl(s, node);

		/* A seed has the exact number, so none needs to be guessed from names. */
		if (!tree_key_seed_get(s->txn, p->dir, &seed))
			key_pass_number(s, p->dir, place_name(p), LIMIT_SEQUENCE_ADOPTED);
		if (inherits)
			unlinked.labels[LABEL_ACL] =
			    slice_copy(acl, label_of(s, p->dir, LABEL_ACL));
		if (inherits || (replaces && !restores))
			key_inherit(s, &unlinked, node, key_label_names);
	}
	if (S_ISDIR(node->mode))
		key_begin_space(s, p, node);
	else
		key_begin(s, p, node, NULL);
}

/* True if that changed the key's counters. */
static bool
continue_existing(struct machine_step *s, const struct key_place *p, struct tree_key *k)
{
	struct key_counters before, after;

	tree_key_counters(s->txn, k, &before);
	key_continue(s, p, k);
	tree_key_counters(s->txn, k, &after);
	return after.version != before.version || after.n_made != before.n_made ||
	    after.label_version != before.label_version || after.mark != before.mark;
}

static void
look_at_key(struct machine_step *s, struct key_place *p, struct key_held *held,
    const struct attr *node, bool written)
{
	struct tree_key *k = &held->is;
	uint64_t value = value_of(s, node, k->facts.value), lease;
	bool modified = written || value != k->facts.value, labelled = false;
	bool replaced = value != k->facts.value && k->dir == 0;
	struct key_counters waiting = {0};

	if (place_flat_space(p) != NULL) {
		modified = flat_update(s, p, held, value, written ? FLAT_WRITTEN : FLAT_TOUCHED);
		key_store(s, p, k, modified ? KEY_MODIFIED : KEY_LABELLED); /* maybe a new mode */
		return;
	}
	if (replaced) {
		key_inherit(s, k, node, key_label_names);
		(void)tree_key_seed_get(s->txn, k->facts.value, &waiting);
	}
	if (modified)
		key_next_version(s, p, k, value);
	if (replaced || s->c->kind == COMMAND_restore) {
		labelled = continue_existing(s, p, k);
		key_raise(s, k, &waiting);
	}
	for (int i = 0; i < KEY_LABELS; i++) {
		struct slice label = label_of(s, node->ino, i);

		if (slice_eq(label, k->labels[i]))
			continue;
		k->labels[i] = slice_copy(held->bytes[i], label);
		k->facts.label_version += i == LABEL_ACL;
		labelled = true;
	}
	lease = lease_of(s, node->ino);
	if (lease != k->facts.lease) {
		k->facts.lease = lease;
		k->facts.mark = 0;
		labelled = true;
	}
	if (modified || labelled)
		key_store(s, p, k, modified ? KEY_MODIFIED : KEY_LABELLED);
	else
		key_report_access(s, p, k);
}

void
key_next_version(struct machine_step *s, const struct key_place *p, struct tree_key *k,
    uint64_t value)
{
	if (k->facts.value != value)
		key_let_go(s, p, k);
	k->facts.value = value;
	k->facts.version++;
	k->facts.modified = s->rev;
	k->facts.modified_ns = s->now_ns;
	k->facts.is_null = false;
}

/* The size of the events decides how many files one command adopts, hence the feature level. */
static void
describe_key(struct machine_step *s, const struct key_place *p, const struct tree_key *k,
    struct key_event *ret)
{
	tree_key_event(s->txn, p->dir, k, ret);
	if (place_flat_space(p) != NULL || step_level(s, LEVEL_ZNODE_ACL)) {
		tree_key_access(s->txn, k->facts.value, &ret->file);
		tree_key_access(s->txn, k->dir, &ret->dir);
	}
}

void
key_store(struct machine_step *s, const struct key_place *p, const struct tree_key *k,
    enum key_event_kind kind)
{
	struct key_event e;

	describe_key(s, p, k, &e);
	tell_key(s, p, &e, kind);
	tree_key_put(s->txn, p->dir, place_name(p), k);
}

void
key_report_access(struct machine_step *s, const struct key_place *p, const struct tree_key *k)
{
	struct key_event e;

	if (!step_level(s, LEVEL_ZNODE_ACL))
		return;
	describe_key(s, p, k, &e);
	e.kind = KEY_LABELLED;
	e.item = 0;
	e.path = slice_of(p->path, p->len);
	key_emit(s, &e);
}

static void
tell_key(struct machine_step *s, const struct key_place *p, struct key_event *e,
    enum key_event_kind kind)
{
	e->kind = kind;
	e->item = s->item;
	e->path = slice_of(p->path, p->len);
	key_emit(s, e);
	s->changed = true;
}

void
key_emit(struct machine_step *s, const struct key_event *e)
{
	s->out->keys.max = SIZE_MAX;
	key_event_add(&s->out->keys, e);
	if (buf_error(&s->out->keys) != 0)
		abort(); /* no memory is our end, never an outcome: hosts would differ */
}

/* One has come there, or has gone. */
static void
count_child(struct machine_step *s, uint64_t dir, bool made, struct key_children *ret)
{
	*ret = (struct key_children){0};
	if (!tree_children_get(s->txn, dir, ret))
		return;
	ret->n_made += made;
	ret->rev = s->rev;
	tree_children_put(s->txn, dir, ret);
}

void
key_record_init(struct machine_step *s, const struct key_place *p, uint64_t dir,
    struct tree_key *ret)
{
	struct key_children siblings;

	*ret = (struct tree_key){.dir = dir, .facts = {.created = s->rev, .modified = s->rev,
	    .created_ns = s->now_ns, .modified_ns = s->now_ns}};
	count_child(s, p->dir, true, &siblings);
	if (dir != 0)
		tree_children_put(s->txn, dir, &(const struct key_children){0});
}

void
key_begin(struct machine_step *s, const struct key_place *p, const struct attr *node,
    const struct key_facts *given)
{
	struct key_held held;
	struct tree_key *k = &held.is;

	key_record_init(s, p, S_ISDIR(node->mode) ? node->ino : 0, k);
	if (place_flat_space(p) != NULL) {
		(void)flat_update(s, p, &held, value_of(s, node, 0), FLAT_WRITTEN);
		key_store(s, p, k, KEY_CREATED);
		return;
	}
	k->facts.value = value_of(s, node, 0);
	k->facts.lease = lease_of(s, node->ino);
	if (given != NULL) {
		k->facts.mark = given->mark;
		k->facts.is_null = given->is_null;
	} else {
		key_continue(s, p, k);
	}
	for (int i = 0; i < KEY_LABELS; i++)
		k->labels[i] = label_of(s, node->ino, i);
	key_store(s, p, k, KEY_CREATED);
}

void
key_begin_space(struct machine_step *s, const struct key_place *p, const struct attr *dir)
{
	key_begin(s, p, dir, NULL);
	if (tree_dir_empty(s->txn, dir->ino))
		return;
	tree_unadopted_put(s->txn, dir->ino, &SLICE_EMPTY);
	s->adopts = true;
}

void
key_drop(struct machine_step *s, struct key_place *p)
{
	const size_t name_at = p->name_at, len = p->len;
	const uint64_t dir = p->dir;
	struct key_event e = {0};
	struct tree_key k, below;
	struct slice name;

	if (!tree_key_get(s->txn, dir, place_name(p), &k))
		return;
	key_tomb_add(s, p, &k);
	/* Read again, because the labels were borrowed from the store. */
	if (k.facts.value != 0 && place_flat_space(p) != NULL &&
	    tree_key_get(s->txn, dir, place_name(p), &k))
		journal_add(s, p, &k);
	while (k.dir != 0 && tree_key_next(s->txn, k.dir, SLICE_EMPTY, &name, &below) &&
	    place_enter(p, k.dir, name)) {
		key_drop(s, p);
		p->dir = dir;
		p->name_at = name_at;
		p->len = len;
	}
	if (k.dir != 0) {
		tree_children_put(s->txn, k.dir, NULL);
		tree_unadopted_put(s->txn, k.dir, NULL);
	}
	key_let_go(s, p, &k);
	tree_key_del(s->txn, dir, place_name(p));
	count_child(s, dir, false, &e.siblings);
	tell_key(s, p, &e, KEY_DELETED);
}

/* ---- what has come as a whole ---- */

void
key_pass_number(struct machine_step *s, uint64_t dir, struct slice name, uint64_t most)
{
	const char *end = (const char *)name.ptr + name.len;
	struct key_children c;
	uint64_t n = 0;

	if (name.len < KEY_DIGITS || !key_name_valid(name))
		return;
	for (const char *p = end - KEY_DIGITS; p < end; p++) {
		if (!isdigit((unsigned char)*p))
			return;
		n = 10 * n + (uint64_t)(*p - '0');
	}
	if (n >= most || !tree_children_get(s->txn, dir, &c) || n <= c.n_made)
		return;
	c.n_made = n; /* that one is counted next */
	tree_children_put(s->txn, dir, &c);
}

void
keys_adopt(struct machine_step *s)
{
	struct key_event e = {0};
	char copy[LIMIT_NAME];
	struct key_place p;
	struct slice name;
	struct tree_name n;
	struct tree_key k;
	uint64_t dir;

	while (tree_unadopted_first(s->txn, &dir, &name)) {
		s->changed = true;
		if (!tree_name_next(s->txn, dir, slice_copy(copy, name), &name, &n)) {
			tree_unadopted_put(s->txn, dir, NULL);
			key_finish_adoption(s, dir);
			continue;
		}
		name = slice_copy(copy, name);
		if (++s->n_adopted > LIMIT_MOVED_KEYS || s->out->keys.len > LIMIT_BATCH_BYTES) {
			if (place_of(s, dir, name, &p))
				tell_key(s, &p, &e, KEY_UNFINISHED);
			break;
		}
		tree_unadopted_put(s->txn, dir, &name);
		if (tree_key_get(s->txn, dir, name, &k))
			continue;
		if (!step_level(s, LEVEL_ZNODE)) /* later, begin_from_file() does it */
			key_pass_number(s, dir, name, LIMIT_SEQUENCE_ADOPTED);
		look_at_name(s, dir, name, false);
	}
	s->adopts = false;
}

/*
 * keys.c: the keys of the copy, as events make them.
 */
#include "config.h"

#include "base/hash.h"
#include "copy/copy_internal.h"

#include <sys/param.h>

#include <assert.h>
#include <stdlib.h>

#include <utlist.h>

#include "base/log.h"

/* uthash grows a table once a chain has this many keys (default: 10).  Each costs a cache miss. */
#undef HASH_BKT_CAPACITY_THRESH
#define HASH_BKT_CAPACITY_THRESH 7U

void *
copy_alloc(size_t size)
{
	void *ret = calloc(1, size + 1);

	if (ret == NULL)
		log_fatal("copy: out of memory");
	return ret;
}

struct copy_key *
copy_find(const struct copy *c, struct slice path)
{
	struct copy_key *k;

	HASH_FIND(hh, c->keys, path.len == 0 ? "" : path.ptr, (unsigned)path.len, k);
	return k;
}

struct copy_key *
keys_find_nearest(const struct copy *c, struct slice path)
{
	struct copy_key *k;

	while ((k = copy_find(c, path)) == NULL && path.len > 0) {
		const char *slash = memrchr(path.ptr, '/', path.len);

		path.len = slash == NULL ? 0 : (size_t)(slash - (const char *)path.ptr);
	}
	return k;
}

uint64_t
copy_path_revision(const struct copy *c, struct slice path)
{
	const struct copy_key *k = keys_find_nearest(c, path);

	if (k == NULL)
		return c->status.rev;
	return k->path.len == path.len ? k->facts.modified : MAX(k->facts.modified, k->below.rev);
}

struct copy_key *
copy_next(const struct copy_key *k, const struct copy_key *top)
{
	if (k->children != NULL)
		return k->children;
	while (k != top && k->next == NULL)
		k = k->parent;
	return k == top ? NULL : k->next;
}

/* NULL: its parent isn't there. */
static struct copy_key *
add_key(struct copy *c, struct slice path)
{
	const char *slash = path.len == 0 ? NULL : memrchr(path.ptr, '/', path.len);
	size_t at = slash == NULL ? 0 : (size_t)(slash - (const char *)path.ptr) + 1;
	struct copy_key *parent = copy_find(c, slice_of(path.ptr, at - (at > 0))), *k;

	if (parent == NULL && path.len > 0)
		return NULL;
	k = copy_alloc(sizeof(*k) + path.len);
	k->path = slice_copy(k + 1, path);
	k->name = slice_of((const char *)k->path.ptr + at, path.len - at);
	k->parent = parent;
	if (parent != NULL) {
		DL_APPEND(parent->children, k);
		parent->n_children++;
	}
	HASH_ADD_KEYPTR(hh, c->keys, k->path.ptr, (unsigned)k->path.len, k);
	c->status.n_keys++;
	return k;
}

/* With all that is below it, which goes first. */
static void
remove_key(struct copy *c, struct copy_key *top)
{
	struct copy_key *k = top, *parent;

	for (bool last = false; !last; k = parent) {
		assert(k != NULL && c->keys != NULL); /* the top is still there */
		while (k->children != NULL)
			k = k->children;
		if (c->conf.changed != NULL)
			c->conf.changed(c->conf.arg, k, KEY_DELETED);
		versions_drop_key(c, k);
		access_release(k->file_access);
		last = k == top;
		parent = k->parent;
		if (parent != NULL) {
			DL_DELETE(parent->children, k);
			parent->n_children--;
		}
		HASH_DEL(c->keys, k);
		c->status.n_keys--;
		c->status.n_bytes -= k->value.len;
		free(k->face.memory);
		free(k->value_memory);
		free(k->label_memory);
		free(k);
	}
}

static bool
has_labels(const struct copy_key *k, const struct slice labels[KEY_LABELS])
{
	for (int i = 0; i < KEY_LABELS; i++)
		if (!slice_eq(k->labels[i], labels[i]))
			return false;
	return true;
}

static void
update_key(struct copy *c, struct copy_key *k, const struct key_event *e)
{
	size_t len = 0;

	k->facts = e->facts;
	k->below = e->children;
	k->is_stale = false;
	if (c->space->is_flat) {
		versions_take_event(c, k, e);
	} else if (e->kind != KEY_LABELLED && !slice_eq(k->value, e->value)) {
		c->status.n_bytes += e->value.len - k->value.len;
		if (k->value.len != e->value.len) {
			free(k->value_memory);
			k->value_memory = copy_alloc(e->value.len);
		}
		k->value = slice_copy(k->value_memory, e->value);
	}
	if (!c->space->is_flat && c->conf.needs_assertions) {
		access_assign(&k->file_access, &e->file);
		access_assign(&k->dir_access, &e->dir);
	}
	if (has_labels(k, e->labels))
		return;
	for (int i = 0; i < KEY_LABELS; i++)
		len += e->labels[i].len;
	free(k->label_memory);
	k->label_memory = copy_alloc(len);
	len = 0;
	for (int i = 0; i < KEY_LABELS; i++) {
		k->labels[i] = slice_copy((char *)k->label_memory + len, e->labels[i]);
		len += e->labels[i].len;
	}
}

/* What has become of a key that the copy has had all the time; 0: nothing to tell. */
static enum key_event_kind
compare_key(struct copy *c, const struct copy_key *k, const struct key_event *e)
{
	c->missed |= k->below.rev != e->children.rev;
	if (k->facts.modified != e->facts.modified)
		return KEY_MODIFIED;
	return has_labels(k, e->labels) ? 0 : KEY_LABELLED;
}

static bool
take_event(struct copy *c, const struct key_event *e, struct slice path, struct copy_ask *ask)
{
	struct copy_key *k = copy_find(c, path);
	enum key_event_kind kind = e->kind;

	if (!c->status.whole && !c->space->is_flat && k != NULL &&
	    k->facts.created != e->facts.created) {
		remove_key(c, k);
		k = NULL;
	}
	if (!c->status.whole && k != NULL)
		kind = compare_key(c, k, e);
	else if (kind == KEY_CREATED)
		k = k == NULL ? add_key(c, path) : NULL;
	if (k == NULL)
		return false;
	if (k->parent != NULL && c->status.whole)
		k->parent->below = e->siblings;
	if (kind == KEY_DELETED) {
		remove_key(c, k);
		return true;
	}
	update_key(c, k, e);
	c->missed |= kind != 0;
	if (kind != 0 && c->conf.changed != NULL)
		c->conf.changed(c->conf.arg, k, kind);
	if (ask != NULL && ask->changed != NULL && e->item != 0)
		ask->changed(ask, k);
	return true;
}

bool
keys_take(struct copy *c, struct reader *r, struct copy_ask *ask)
{
	struct key_event e;
	int more;

	while ((more = key_event_next(r, &e)) > 0) {
		if (space_of_path(e.path) != c->space)
			return false;
		if (e.kind == KEY_UNFINISHED)
			c->unfinished = c->status.adopts = true;
		else if (e.kind == KEY_COMPACTED)
			c->status.floor = e.floor;
		else if (!take_event(c, &e, space_key_path(c->space, e.path), ask))
			return false;
	}
	return more == 0;
}

void
keys_compare_begin(struct copy *c)
{
	for (struct copy_key *k = c->keys; k != NULL; k = k->hh.next)
		k->is_stale = true;
	c->missed = c->must_reload = false;
	if (c->space->has_journal)
		versions_discard(c);
}

/* What follows a key that goes is found from its neighbours, which stay. */
void
keys_compare_end(struct copy *c)
{
	struct copy_key *top = copy_find(c, SLICE_EMPTY), *child, *next;

	if (top != NULL && top->is_stale) {
		remove_key(c, top);
		return;
	}
	for (struct copy_key *k = top; k != NULL; k = copy_next(k, top)) {
		DL_FOREACH_SAFE (k->children, child, next) {
			c->missed |= child->is_stale;
			if (child->is_stale)
				remove_key(c, child);
		}
	}
}

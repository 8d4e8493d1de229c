/*
 * versions.c: the versions of a flat space's keys, and the updates that report them.
 *
 * Events and journal rows both say what a key was before a revision.  They are queued, and what
 * the key became is known later: from its next queued change, or else from the copy.
 */
#include "config.h"

#include "base/hash.h"
#include "copy/copy_internal.h"

#include <stdlib.h>

#include <utlist.h>

#include "base/clock.h"

struct queued_update {
	struct queued_update *prev, *next; /* in the order of their revisions */
	struct queued_update *successor;   /* the next one for the same key */
	bool has_predecessor;
	uint64_t rev; /* 0: the revision that is being read */
	struct copy_version *old;
	struct slice path;
	UT_hash_handle hh; /* while it has no successor */
};

struct copy_version *
copy_version_hold(struct copy_version *v)
{
	if (v != NULL)
		v->n_refs++;
	return v;
}

void
copy_version_release(struct copy_version *v)
{
	if (v == NULL || --v->n_refs > 0)
		return;
	access_release(v->access);
	access_release(v->earlier_access);
	free(v);
}

/* The state machine counts modifications, from 0; clients count versions, from 1. */
static struct copy_version *
new_version(const struct key_undo *from)
{
	struct copy_version *v = copy_alloc(sizeof(*v) + from->value.len + from->name.len);
	char *bytes = (char *)(v + 1);

	*v = (struct copy_version){.created = from->created, .modified = from->modified,
	    .version = from->version + 1, .mark = from->mark, .n_refs = 1};
	v->name = slice_copy(bytes, from->name);
	v->value = slice_copy(bytes + from->name.len, from->value);
	return v;
}

static struct queued_update *
newest_update(const struct copy *c, struct slice path)
{
	struct queued_update *u;

	HASH_FIND(hh, c->newest_updates, path.ptr, (unsigned)path.len, u);
	return u;
}

/* Takes the reference to `old'. */
static void
queue_update(struct copy *c, uint64_t rev, struct slice path, struct copy_version *old)
{
	struct queued_update *before = newest_update(c, path), *u;

	if (before != NULL && before->rev == rev) {
		copy_version_release(old);
		return;
	}
	u = copy_alloc(sizeof(*u) + path.len);
	*u = (struct queued_update){.rev = rev, .old = old, .has_predecessor = before != NULL};
	u->path = slice_copy(u + 1, path);
	if (before != NULL) {
		before->successor = u;
		HASH_DEL(c->newest_updates, before);
	}
	HASH_ADD_KEYPTR(hh, c->newest_updates, u->path.ptr, (unsigned)u->path.len, u);
	DL_APPEND(c->updates, u);
}

/* Call this before the access of a current version changes. */
static void
save_access(struct copy *c, struct copy_version *v)
{
	if (!c->status.whole || v->access_rev == c->status.rev)
		return;
	access_release(v->earlier_access);
	v->earlier_access = v->access;
	v->access = NULL;
	v->access_rev = c->status.rev;
}

/* Access that comes in one commit with a new value never applied to the old one (S1). */
static void
retire_version(struct copy *c, struct copy_key *k)
{
	struct copy_version *v = k->current;

	if (c->status.whole && v->access_rev == c->status.rev && v->earlier_access != NULL) {
		access_release(v->access);
		v->access = v->earlier_access;
		v->earlier_access = NULL;
	}
	access_add_directories(k);
}

static void
replace_version(struct copy *c, struct copy_key *k, struct copy_version *now)
{
	if (k->current == NULL && now == NULL)
		return;
	if (k->current != NULL)
		retire_version(c, k);
	if (c->status.whole || !c->space->has_journal)
		queue_update(c, 0, k->path, k->current);
	else
		copy_version_release(k->current);
	c->status.n_bytes -= k->value.len;
	k->current = now;
	k->value = now != NULL ? now->value : SLICE_EMPTY;
	c->status.n_bytes += k->value.len;
}

void
versions_take_event(struct copy *c, struct copy_key *k, const struct key_event *e)
{
	const struct key_undo now = {.created = e->facts.created, .modified = e->facts.modified,
	    .version = e->facts.version, .mark = e->facts.mark, .name = e->labels[LABEL_NAME],
	    .value = e->value};
	bool is_known = c->status.whole ? e->kind == KEY_LABELLED : k->current != NULL &&
	    k->current->modified == now.modified && slice_eq(k->value, now.value);

	if (is_known || e->dir.mode != 0 || k->dir_access != NULL)
		c->n_access_changes++;
	access_assign(&k->dir_access, &e->dir);
	if (!is_known)
		replace_version(c, k, e->facts.value != 0 ? new_version(&now) : NULL);
	if (k->current == NULL)
		return;
	/* A key from a backup or an import keeps its revisions, which no journal can express. */
	if (!is_known && c->status.whole && now.modified != c->status.rev &&
	    c->conf.updated != NULL && c->space->has_journal) {
		c->must_reload = true;
		c->reload_ns = clock_now_ns() + NS_PER_S;
	}
	k->current->version = now.version + 1;
	if (is_known)
		save_access(c, k->current);
	access_assign(&k->current->access, &e->file);
}

void
versions_drop_key(struct copy *c, struct copy_key *k)
{
	replace_version(c, k, NULL);
	access_release(k->dir_access);
}

bool
versions_take_journal(struct copy *c, struct reader *r)
{
	struct key_undo row;
	int more;

	while ((more = key_undo_next(r, &row)) > 0) {
		struct copy_version *old = row.created != 0 ? new_version(&row) : NULL;

		if (old != NULL)
			old->access = access_intern(row.access);
		queue_update(c, row.rev, row.path, old);
	}
	return more == 0;
}

void
versions_discard(struct copy *c)
{
	struct queued_update *u, *next;

	HASH_CLEAR(hh, c->newest_updates);
	DL_FOREACH_SAFE (c->updates, u, next) {
		copy_version_release(u->old);
		free(u);
	}
	c->updates = NULL;
}

static void
report_update(struct copy *c, struct copy_update u)
{
	if (c->conf.updated == NULL || u.old == u.now)
		return;
	/* With another LABEL_NAME, the same file stands for another key. */
	if (u.old != NULL && u.now != NULL && !slice_eq(u.old->name, u.now->name)) {
		struct copy_update deletion = u;

		deletion.now = NULL;
		c->conf.updated(c->conf.arg, &deletion);
		u.old = NULL;
	}
	c->conf.updated(c->conf.arg, &u);
}

void
versions_report_base(struct copy *c)
{
	const struct queued_update *u;

	c->n_access_changes++;
	if (c->conf.reset != NULL)
		c->conf.reset(c->conf.arg);
	for (const struct copy_key *k = c->keys; k != NULL; k = k->hh.next) {
		if (newest_update(c, k->path) == NULL)
			report_update(c, (struct copy_update){.path = k->path, .now = k->current});
	}
	DL_FOREACH (c->updates, u) {
		if (!u->has_predecessor)
			report_update(c, (struct copy_update){.path = u->path, .now = u->old});
	}
}

static struct copy_version *
version_after(const struct copy *c, const struct queued_update *u)
{
	const struct copy_key *k;

	if (u->successor != NULL)
		return u->successor->old;
	k = copy_find(c, u->path);
	return k != NULL ? k->current : NULL;
}

void
versions_report(struct copy *c, uint64_t ask_id)
{
	for (const struct queued_update *u = c->updates; u != NULL && !c->must_reload; u = u->next)
		report_update(c, (struct copy_update){.rev = u->rev != 0 ? u->rev : c->status.rev,
		    .path = u->path, .old = u->old, .now = version_after(c, u),
		    .ask = link_find_ask(c, ask_id)});
	versions_discard(c);
}

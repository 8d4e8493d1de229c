/*
 * kview_carry.c: the kernel's view, for the process that serves this mount next.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/carry.h"
#include "kview/kview_internal.h"

static void
deferred_carry(struct carry *c, struct knode *n)
{
	struct deferred *d = n->deferred;

	if (!carry_more(c, d != NULL))
		return;
	if (carry_reads(c)) {
		d = n->deferred = calloc(1, sizeof *d);
		assert(d != NULL);
	}
	carry_u64(c, &d->dir);
	carry_text(c, d->name, sizeof d->name);
	carry_bool(c, &d->has_times);
	carry_bool(c, &d->has_owner);
}

static void
node_carry(struct carry *c, struct knode *n)
{
	bool own = n->own_attr || n->is_deferred;

	carry_u64(c, &n->n_lookup);
	carry_bool(c, &n->reached);
	carry_bool(c, &n->own_attr);
	carry_bool(c, &n->is_deferred);
	carry_bool(c, &n->displaced);
	carry_bool(c, &n->creating);
	carry_bool(c, &n->told);
	carry_bool(c, &n->paged);
	carry_bool(c, &own);
	if (own)
		attr_carry(c, &n->attr);
	carry_u64(c, &n->alias);
	carry_u64(c, &n->n_unnamed);
	carry_u64(c, &n->unnamed_ns);
	carry_u64(c, &n->wait_rev);
	deferred_carry(c, n);
}

static void
nodes_carry(struct kview *kv, struct carry *c)
{
	void **all = idmap_list(&kv->nodes), **next = all;
	struct knode *n;
	uint64_t ino;

	while (carry_more(c, *next != NULL)) {
		n = carry_reads(c) ? NULL : *next++;
		ino = n != NULL ? n->ino : 0;
		carry_u64(c, &ino);
		if (ino == 0)
			break; /* damaged */
		node_carry(c, n != NULL ? n : node_get(kv, ino));
	}
	free((void *)all);
}

static void
names_carry(struct kview *kv, struct carry *c)
{
	struct kname *kn = carry_reads(c) ? NULL : kv->names;
	struct kname_key key;
	uint64_t ino;

	while (carry_more(c, kn != NULL)) {
		key = kn != NULL ? kn->key : (struct kname_key){0};
		ino = kn != NULL ? kn->ino : 0;
		carry_u64(c, &key.dir);
		carry_text(c, key.name, sizeof key.name);
		carry_u64(c, &ino);
		if (key.dir == 0 || key.name[0] == '\0')
			break; /* damaged */
		if (carry_reads(c))
			kn = name_make(kv, key.dir, slice_str(key.name), ino);
		carry_u64(c, &kn->crossed);
		kn = carry_reads(c) ? NULL : kn->hh.next;
	}
}

void
kview_carry(struct kview *kv, struct carry *c)
{
	carry_u64(c, &kv->led_ns);
	nodes_carry(kv, c);
	names_carry(kv, c);
	freed_carry(kv, c);
}

void
kview_carried(struct kview *kv)
{
	void **all = idmap_list(&kv->nodes);

	for (void **n = all; *n != NULL; n++)
		node_release(kv, *n);
	free((void *)all);
}

/*
 * deferred.c: files that only this host's kernel has, until their first commit.
 *
 * open(2) without O_EXCL promises nobody else anything, so the create waits for
 * what is written: others see the file at once whole, or never.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "kview/kview_internal.h"

void
kview_defer(struct kview *kv, struct store_txn *t, const struct attr *attr,
    uint64_t dir, struct slice name)
{
	struct knode *node = node_get(kv, attr->ino);

	node->own_attr = node->is_deferred = true;
	node->attr = *attr;
	node->deferred = calloc(1, sizeof *node->deferred);
	assert(node->deferred != NULL && name.len <= LIMIT_NAME);
	node->deferred->dir = dir;
	memcpy(node->deferred->name, name.ptr, name.len);
	kview_set(kv, t, dir, name, attr->ino);
}

void
kview_creating(struct kview *kv, uint64_t ino, bool is)
{
	struct knode *node = node_find(kv, ino);

	if (node != NULL)
		node->creating = is;
}

static void
forget_create(struct knode *node)
{
	free(node->deferred);
	node->deferred = NULL;
}

void
kview_created(struct kview *kv, uint64_t ino, const struct attr *attr)
{
	struct knode *node = node_find(kv, ino);
	bool displaced = node->displaced;

	forget_create(node);
	node->is_deferred = node->displaced = false;
	if (attr->ino == ino) {
		/* Displaced while its commit was under way: the kernel has
		 * unlinked it, and is told of its name like others. */
		node->own_attr = node->own_attr && !displaced;
		return;
	}
	/* The file that is committed under the name took the draft in, or it got
	 * a number that this kernel has not unlinked yet. */
	node->alias = attr->ino;
	node->attr = *attr;
	node->attr.ino = ino;
	node->attr.nlink = 0;
}

void
kview_discard(struct kview *kv, uint64_t ino)
{
	struct knode *node = node_find(kv, ino);

	forget_create(node);
	node->attr.nlink = 0;
}

void
kview_displace(struct kview *kv, uint64_t ino)
{
	node_find(kv, ino)->displaced = true;
}

void
kview_set_attr(struct kview *kv, const struct attr *attr)
{
	node_find(kv, attr->ino)->attr = *attr;
}

void
kview_part(struct kview *kv, uint64_t ino)
{
	node_find(kv, ino)->parted = true;
}

void
kview_set_times(struct kview *kv, uint64_t ino, bool by_user)
{
	struct knode *node = node_find(kv, ino);

	if (node->deferred != NULL)
		node->deferred->has_times = by_user;
}

void
kview_set_owner(struct kview *kv, uint64_t ino)
{
	struct knode *node = node_find(kv, ino);

	if (node->deferred != NULL)
		node->deferred->has_owner = true;
}

void
kview_set_alias(struct kview *kv, uint64_t ino, uint64_t real)
{
	node_find(kv, ino)->alias = real;
}

uint64_t
kview_real(struct kview *kv, uint64_t ino)
{
	const struct knode *node = node_find(kv, ino);

	return node != NULL && node->alias != 0 ? node->alias : ino;
}

/*
 * znode.c: keys as clients see them: their names, their stat, and who hears of their changes.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include "base/clock.h"

static bool
is_shown(const struct copy_key *k)
{
	return k->face.name.ptr != NULL;
}

/* Most are called as their files are, and need no memory for it. */
static void
find_name(struct copy_key *k)
{
	struct buf name;

	if (k->parent == NULL) {
		k->face.name = slice_str("");
		return;
	}
	buf_init(&name, LIMIT_KEY_NAME + LIMIT_NAME);
	if (!znode_of_file(k->name, k->labels[LABEL_NAME], &name)) {
		buf_fini(&name);
		return;
	}
	k->parent->face.n_children++;
	k->face.name = buf_slice(&name);
	if (slice_eq(k->face.name, k->name)) {
		k->face.name = k->name;
		buf_fini(&name);
	}
	k->face.memory = (char *)name.ptr;
}

/* A long name that is restored comes a moment after its file. */
void
znode_changed(struct zk *zk, struct copy_key *k, enum key_event_kind kind)
{
	bool comes = !is_shown(k) && kind != KEY_DELETED;

	if (comes)
		find_name(k);
	if (!is_shown(k) || (!comes && kind == KEY_LABELLED))
		return;
	watches_tell(zk, k,
	    comes ? EVENT_CREATED : kind == KEY_DELETED ? EVENT_DELETED : EVENT_DATA);
	if (k->parent == NULL || !(comes || kind == KEY_DELETED))
		return;
	k->parent->face.n_children -= !comes;
	watches_tell(zk, k->parent, EVENT_CHILDREN);
}

struct copy_key *
znode_find(const struct zk *zk, struct slice file)
{
	struct copy_key *k = copy_find(zk->copy, file);

	return k != NULL && is_shown(k) ? k : NULL;
}

bool
znode_put_path(struct buf *b, const struct copy_key *of)
{
	const struct copy_key *k;
	size_t len = 0;
	uint8_t *at;

	for (k = of; k->parent != NULL; k = k->parent) {
		if (!is_shown(k))
			return false;
		len += 1 + k->face.name.len;
	}
	if (len == 0) {
		jute_put_bytes(b, slice_str("/"));
		return true;
	}
	jute_put_int(b, (int32_t)len);
	at = buf_grow(b, len);
	for (k = of; at != NULL && k->parent != NULL; k = k->parent) {
		len -= k->face.name.len;
		(void)slice_copy(at + len, k->face.name);
		at[--len] = '/';
	}
	return true;
}

uint64_t
znode_children_rev(const struct copy_key *k)
{
	return k->below.rev != 0 ? k->below.rev : k->facts.created;
}

void
znode_put_stat(struct buf *b, const struct copy_key *k)
{
	const struct key_facts *f = &k->facts;

	jute_put_long(b, f->created);
	jute_put_long(b, f->modified);
	jute_put_long(b, f->created_ns / NS_PER_MS);
	jute_put_long(b, f->modified_ns / NS_PER_MS);
	jute_put_int(b, (int32_t)f->version);
	/* Each child that has come counts, and each that has gone. */
	jute_put_int(b, (int32_t)(2 * k->below.n_made - k->n_children));
	jute_put_int(b, (int32_t)f->label_version);
	jute_put_long(b, f->lease != 0 ? f->mark : 0);
	jute_put_int(b, (int32_t)k->value.len);
	jute_put_int(b, (int32_t)k->face.n_children);
	jute_put_long(b, znode_children_rev(k));
}

bool
znode_allows(const struct copy_key *k, const struct client *c, unsigned rights)
{
	return acl_allows(k->labels[LABEL_ACL], &c->who, rights) && copy_may_read_znode(c->user, k);
}

bool
znode_may_look_up(const struct client *c, struct slice file)
{
	return copy_may_read(c->zk->copy, c->user, file, NULL);
}

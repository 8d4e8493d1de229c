/*
 * znode_grants.c: see znode_grants.h.
 */
#include "config.h"

#include "machine/znode_grants.h"

#include <sys/stat.h>

#include <assert.h>

#include "base/posix_acl.h"
#include "tree/permission.h"

enum { SHARED_WRITE = S_IWGRP | S_IWOTH, READ_WRITE = 0666 };

/* An account's znodes follow default ACLs anyway, and the mode decides its own access. */
static bool
find_default_acl(const struct dealing *d, uint64_t dir, struct slice *ret)
{
	if (!step_level(d->s, LEVEL_ZNODE_GRANTS) || d->whole->stamp.is_account ||
	    d->s->housekeeping)
		return false;
	return tree_default_acl(d->s->txn, dir, ret);
}

struct key_grants
znode_grants_of_new(const struct dealing *d, const struct deal_item *i)
{
	const bool is_open = i->labels[LABEL_ACL].len == 0 && !(i->flags & DEAL_PRIVATE);
	struct slice acl;

	if (!is_open || !find_default_acl(d, d->place.dir, &acl))
		return (struct key_grants){0};
	return (struct key_grants){.state = GRANTS_FOLLOWED,
	    .mode = posix_acl_mode(acl) & READ_WRITE};
}

uint32_t
znode_grants_added(const struct key_grants *g)
{
	return g->mode & SHARED_WRITE;
}

uint32_t
znode_grants_added_to_data(const struct dealing *d)
{
	const struct tree_key *k = &d->key.is;
	struct slice acl;
	struct attr dir;

	if (k->grants.state != GRANTS_FOLLOWED || k->facts.label_version != 0)
		return 0;
	if (!find_default_acl(d, k->dir, &acl) || !tree_node_get(d->s->txn, k->dir, &dir))
		return 0;
	return dir.mode & k->grants.mode & (S_IRGRP | SHARED_WRITE);
}

uint32_t
znode_grants_withheld(const struct key_grants *g, uint32_t mode)
{
	const bool is_still_closed = (mode & (S_IRWXG | S_IRWXO)) == 0;

	return g->state == GRANTS_WITHHELD && is_still_closed ? S_IRGRP : 0;
}

/* As the node's owner: a grantee's account may set the ZooKeeper ACL, but not the mode. */
static int
change_mode(struct dealing *d, uint64_t ino, uint32_t clear, uint32_t set)
{
	struct command c = {.kind = COMMAND_setattr, .node = ino, .flags = SETATTR_MODE};
	struct attr a;
	int err;

	if (!tree_node_get(d->s->txn, ino, &a))
		return 0;
	c.mode = ((a.mode & ~clear) | set) & 07777;
	if (c.mode == (a.mode & 07777))
		return 0;
	assert(!d->converts);
	d->converts = true;
	err = deal_change(d, ino, &c);
	d->converts = false;
	return err;
}

/* Only the grants let anybody read the file, and nobody has chosen another mode for it. */
static bool
is_shared_by_grants_only(const struct dealing *d)
{
	const struct tree_key *k = &d->key.is;
	struct attr file;

	return (k->grants.mode & (S_IRGRP | S_IROTH)) == S_IRGRP &&
	    tree_node_get(d->s->txn, k->facts.value, &file) &&
	    (file.mode & READ_WRITE) == k->grants.mode;
}

int
znode_grants_restrict(struct dealing *d, const struct deal_item *i)
{
	struct tree_key *k = &d->key.is;
	const uint32_t added = znode_grants_added(&k->grants);
	bool hides;
	int err;

	if (k->grants.state != GRANTS_FOLLOWED || i->labels[LABEL_ACL].len == 0)
		return 0;
	hides = (i->flags & DEAL_PRIVATE) && is_shared_by_grants_only(d);
	k->grants.mode &= ~added;
	if (i->flags & DEAL_PRIVATE) /* a later grant must outlast the same ACL again */
		k->grants.state = hides ? GRANTS_WITHHELD : GRANTS_NONE;
	err = change_mode(d, k->dir, added, 0);
	if (err != 0)
		return err;
	return change_mode(d, k->facts.value, hides ? S_IRWXG | S_IRWXO : added, 0);
}

int
znode_grants_reopen(struct dealing *d, const struct deal_item *i)
{
	struct tree_key *k = &d->key.is;
	struct attr file = {0};
	uint32_t withheld;

	if (k->grants.state != GRANTS_WITHHELD || (i->flags & DEAL_PRIVATE))
		return 0;
	(void)tree_node_get(d->s->txn, k->facts.value, &file);
	withheld = znode_grants_withheld(&k->grants, file.mode);
	k->grants.state = GRANTS_FOLLOWED;
	return change_mode(d, k->facts.value, 0, withheld);
}

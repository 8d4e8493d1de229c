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
	return (struct key_grants){.state = GRANTS_WRITABLE,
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

	if (k->grants.state != GRANTS_WRITABLE || k->facts.label_version != 0)
		return 0;
	if (!find_default_acl(d, k->dir, &acl) || !tree_node_get(d->s->txn, k->dir, &dir))
		return 0;
	return dir.mode & S_IRGRP ? k->grants.mode & (S_IRGRP | SHARED_WRITE) : 0;
}

uint32_t
znode_grants_usual_mode(const struct tree_key *k, uint32_t mode)
{
	if (k->grants.state == GRANTS_WITHHELD && (mode & (S_IRWXG | S_IRWXO)) == 0)
		return mode | S_IRGRP;
	return k->labels[LABEL_ACL].len == 0 ? mode & ~znode_grants_added(&k->grants) : mode;
}

/* As the file's owner: a grantee's account may set the ZooKeeper ACL, but not the mode. */
static int
set_mode(struct dealing *d, const struct attr *file, uint32_t mode)
{
	struct command c = {.kind = COMMAND_setattr, .node = file->ino, .flags = SETATTR_MODE,
	    .mode = mode & 07777};
	int err;

	if (mode == file->mode)
		return 0;
	assert(file->ino != 0 && !d->converts);
	d->converts = true;
	err = deal_change(d, file->ino, &c);
	d->converts = false;
	return err;
}

/*
 * Only the grants let anybody read the file, and nobody has chosen another mode for it.  A restore
 * brings back the open ACL and its mode in any state.
 */
static bool
is_shared_by_grants_only(const struct tree_key *k, uint32_t mode)
{
	const struct key_grants *g = &k->grants;

	if ((g->mode & (S_IRGRP | S_IROTH)) != S_IRGRP)
		return false;
	if (g->state == GRANTS_READABLE && (mode & READ_WRITE) == (g->mode & ~SHARED_WRITE))
		return true;
	return k->labels[LABEL_ACL].len == 0 && (mode & READ_WRITE) == g->mode;
}

int
znode_grants_restrict(struct dealing *d, const struct deal_item *i)
{
	struct tree_key *k = &d->key.is;
	const uint32_t added = k->labels[LABEL_ACL].len == 0 ? znode_grants_added(&k->grants) : 0;
	struct attr file = {0};

	if (k->grants.state == GRANTS_NONE || i->labels[LABEL_ACL].len == 0)
		return 0;
	(void)tree_node_get(d->s->txn, k->facts.value, &file);
	if (!(i->flags & DEAL_PRIVATE)) {
		k->grants.state = GRANTS_READABLE;
	} else if (is_shared_by_grants_only(k, file.mode)) {
		k->grants.state = GRANTS_WITHHELD;
		return set_mode(d, &file, file.mode & ~(uint32_t)(S_IRWXG | S_IRWXO));
	} else if (k->grants.state != GRANTS_WITHHELD) {
		k->grants.state = GRANTS_PRIVATE;
	}
	return set_mode(d, &file, file.mode & ~added);
}

int
znode_grants_reopen(struct dealing *d, const struct deal_item *i)
{
	struct tree_key *k = &d->key.is;
	struct attr file = {0};
	int err = 0;

	if (k->grants.state < GRANTS_PRIVATE || (i->flags & DEAL_PRIVATE))
		return 0;
	if (tree_node_get(d->s->txn, k->facts.value, &file))
		err = set_mode(d, &file, znode_grants_usual_mode(k, file.mode));
	k->grants.state = GRANTS_READABLE;
	return err;
}

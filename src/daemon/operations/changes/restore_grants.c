/*
 * restore_grants.c: tells grants and revocations from the changes of access that a save makes.
 *
 * A restore must undo neither a grant nor a revocation unasked.  But an editor that replaces a file
 * changes its owner and inherits an ACL, and a deleted file no longer shows its restrictions.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/posix_acl.h"
#include "ctl/ctl_internal.h"
#include "operations/changes/change.h"
#include "past/follow.h"
#include "past/past.h"

/* What the access ACL and the default ACL give to that user or group, regardless of the mask. */
static uint32_t
bits_in_acls(const struct access *a, const struct posix_acl_entry *wanted)
{
	struct posix_acl_entry e;
	uint32_t bits = 0;

	for (unsigned acl = ACLS_ACCESS; acl <= ACLS_DEFAULT; acl++) {
		for (size_t i = 0; posix_acl_entry(a->acls[acl], i, &e); i++)
			bits |= e.tag == wanted->tag && e.id == wanted->id ? e.bits : 0;
	}
	return bits;
}

/* The permissions of a named entry.  A file inherits an execute bit that means nothing. */
static uint32_t
granted_by(const struct access *a, const struct posix_acl_entry *e)
{
	if (e->tag != ACL_USER && e->tag != ACL_GROUP)
		return 0;
	return S_ISDIR(a->attr.mode) ? e->bits : e->bits & ~(uint32_t)X_OK;
}

static const char *
entry_name(const struct posix_acl_entry *e, char ret[AUDIENCE_NAME_SIZE])
{
	return audience_member_name((struct audience_member){
	    e->tag == ACL_USER ? AUDIENCE_USER : AUDIENCE_GROUP, e->id}, ret);
}

bool
access_find_grants(const struct access *a, const struct access *without,
    const struct access *inherited, json_t *names)
{
	char name[AUDIENCE_NAME_SIZE];
	struct posix_acl_entry e;
	bool found = false;

	for (size_t i = 0; posix_acl_entry(a->acls[ACLS_ACCESS], i, &e); i++) {
		const uint32_t bits = granted_by(a, &e);

		if (bits == 0 || (bits & ~bits_in_acls(without, &e) &
		    ~(inherited != NULL ? bits_in_acls(inherited, &e) : 0)) == 0)
			continue;
		found = true;
		if (names != NULL)
			json_object_set_new(names, entry_name(&e, name), json_true());
	}
	return found;
}

/* A backup does not show whether the file was replaced, but history shows a chown. */
static bool
has_its_first_owner(struct store_txn *txn, const struct attr *now)
{
	struct tree_name entry;
	struct slice name;
	struct attr first;
	uint64_t dir;

	if (!tree_backlink_next(txn, now->ino, 0, SLICE_EMPTY, &dir, &name) ||
	    !tree_name_get(txn, dir, name, &entry))
		return false;
	if (now->attr_rev <= entry.rev)
		return true;
	return past_has(txn, entry.rev) && past_node_get(txn, entry.rev, now->ino, &first) &&
	    first.uid == now->uid;
}

bool
access_is_replacement(struct store_txn *txn, const struct access *old, const struct access *now)
{
	if (old->rev == 0)
		return has_its_first_owner(txn, &now->attr);
	return old->attr.ino != now->attr.ino;
}

bool
access_is_teammates_save(struct store_txn *txn, const struct access *dir, const struct access *old,
    const struct access *now)
{
	/* gov access revoke gives the user's files to root. */
	if (now->attr.uid == 0 || (dir->attr.mode & S_IXOTH) || access_is_private(dir, now))
		return false;
	return access_is_replacement(txn, old, now);
}

/* ---- a path that was restricted, and then deleted ---- */

struct readmission {
	struct audience_node old;
	json_t *names;
};

/* A user whom only a later grant on the directory admits does not return. */
static void
note_readmitted(void *arg, struct audience_member m)
{
	struct readmission *r = arg;
	char name[AUDIENCE_NAME_SIZE];

	if (!audience_member_is_root_group(m) && audience_node_admits(&r->old, m))
		json_object_set_new(r->names, audience_member_name(m, name), json_true());
}

static void
name_readmitted(const struct access *old, const struct access *last, const struct access *wanted,
    json_t *names)
{
	struct readmission r = {access_audience_node(old), names};
	char name[AUDIENCE_NAME_SIZE];
	struct posix_acl_entry e;

	(void)audience_node_grows(access_audience_node(last), access_audience_node(wanted),
	    note_readmitted, &r);
	if (last->attr.ino != old->attr.ino)
		return;
	/* The audience has only the readers. */
	for (size_t i = 0; posix_acl_entry(wanted->acls[ACLS_ACCESS], i, &e); i++) {
		if (granted_by(wanted, &e) & bits_in_acls(old, &e) & ~bits_in_acls(last, &e) & W_OK)
			json_object_set_new(names, entry_name(&e, name), json_true());
	}
}

/* The last node that had the old node's name, as it was before it lost that name.  False: there is
 * none to compare with. */
static bool
find_last_version(const struct compilation *c, const struct access *old, struct access *ret)
{
	struct past_name last;
	struct access parent;
	struct slice name;
	uint64_t dir;
	bool found;

	past_look(c->txn, old->rev);
	found = tree_backlink_next(c->txn, old->attr.ino, 0, SLICE_EMPTY, &dir, &name);
	past_look(c->txn, 0);
	if (!found || !past_name_before(c->txn, dir, name, c->meta.rev + 1, &last) ||
	    last.until <= old->rev)
		return false;
	*ret = access_at(c->txn, last.until - 1, last.ino);
	parent = access_at(c->txn, last.until - 1, dir);
	return ((old->attr.mode ^ ret->attr.mode) & S_IFMT) == 0 &&
	    !access_is_teammates_save(c->txn, &parent, old, ret);
}

static int
refuse_readmission(struct compilation *c, const struct access *old, json_t *names)
{
	char bytes[LIMIT_PATH];
	const struct slice path = access_visible_path(c, old->rev, old->attr.ino, bytes);

	return ctl_refuse(c->reply, -EPERM, "%s would regain access to %s%.*s, which was "
	    "restricted before its deletion; use --with-access to restore it anyway, or bring it "
	    "back with 'gov undelete' first", json_object_iter_key(json_object_iter(names)),
	    path.len != 0 ? "/" : "a path", (int)path.len, (const char *)path.ptr);
}

int
access_compare_with_last(struct compilation *c, const struct access *wanted)
{
	struct access old, last;
	json_t *names;
	int err = 0;

	if (wanted->rev == 0) /* a backup's node has no history */
		return 0;
	old = access_at(c->txn, wanted->rev, wanted->attr.ino);
	if (!find_last_version(c, &old, &last))
		return 0;
	assert(last.rev >= old.rev);
	names = json_object();
	name_readmitted(&old, &last, wanted, names);
	json_object_update(c->content_only ? c->regaining : c->reopening, names);
	if (c->content_only && !c->wants_access && json_object_size(names) != 0)
		err = refuse_readmission(c, &old, names);
	json_decref(names);
	return err;
}

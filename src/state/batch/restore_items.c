/*
 * restore_items.c: expresses the plan of a restore as a change set, which can then be previewed,
 * proposed, rolled out or given a timed rollback.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdlib.h>

#include "batch/batch_internal.h"
#include "command/spaces.h"
#include "tree/permission.h"
#include "tree/rules.h"

struct restore_export {
	struct plan plan;
	const struct command *born[LIMIT_BATCHED]; /* creations, by ino - whole->ino */
	uint32_t level;
	char path[LIMIT_PATH];
	uint64_t existing; /* the deepest node of `path' that already exists */
};

static const struct command *
creation_of(const struct restore_export *x, uint64_t ino)
{
	uint64_t index = ino - x->plan.whole->ino;

	return index < LIMIT_BATCHED ? x->born[index] : NULL;
}

/* By a name that stays, because the restore may remove a hard link before it writes the file. */
static bool
lasting_path(struct restore_export *x, uint64_t node, struct slice *ret)
{
	struct store_txn *txn = x->plan.txn;
	struct slice name = SLICE_EMPTY;

	for (uint64_t dir = 0; tree_backlink_next(txn, node, dir, name, &dir, &name);) {
		if (plan_last_of_name(&x->plan, dir, name) == NULL)
			return tree_name_path(txn, dir, name, x->path, sizeof(x->path), ret);
	}
	return tree_node_path(txn, node, x->path, sizeof(x->path), ret);
}

/* Builds the path backwards from the end of the buffer. */
static bool
exported_path(struct restore_export *x, const struct command *c, struct slice *ret)
{
	size_t size = sizeof(x->path);

	x->existing = c->node;
	if (c->dir == 0 && (c = creation_of(x, c->node)) == NULL)
		return lasting_path(x, x->existing, ret);
	for (; creation_of(x, c->dir) != NULL; c = creation_of(x, c->dir)) {
		if (c->name.len >= size)
			return false;
		size -= c->name.len + 1;
		x->path[size] = '/';
		(void)slice_copy(x->path + size + 1, c->name);
	}
	x->existing = c->dir;
	if (!tree_name_path(x->plan.txn, c->dir, c->name, x->path, size, ret))
		return false;
	ret->len += sizeof(x->path) - size;
	return true;
}

static bool
is_under_approval(const struct restore_export *x)
{
	struct ruled ruled = {0};
	struct slice value;

	tree_ruled_above(x->plan.txn, x->existing, &ruled);
	for (unsigned i = 0; i < ruled.n; i++) {
		if (tree_rule(x->plan.txn, ruled.dirs[i], RULE_APPROVE, &value))
			return true;
	}
	return tree_rule(x->plan.txn, x->existing, RULE_APPROVE, &value);
}

/* A user may propose to bring back a colleague's file, and then becomes its owner. */
static uint32_t
exported_attr_flags(const struct restore_export *x, const struct command *c)
{
	const struct command *born = creation_of(x, c->node);
	struct attr now = {.uid = c->stamp.uid, .gid = UINT32_MAX};
	bool adopts = !c->stamp.privileged && is_under_approval(x);
	uint32_t flags = 0;

	if (!(c->flags & SETATTR_UID)) /* only times and executable bits */
		return c->flags & SETATTR_MODE;
	if (born == NULL)
		(void)tree_node_get(x->plan.txn, c->node, &now);
	if (c->uid != now.uid && !adopts)
		flags |= SETATTR_UID;
	if (c->gid != now.gid &&
	    (!adopts || (now.uid == c->stamp.uid && stamp_in_group(&c->stamp, c->gid))))
		flags |= SETATTR_GID;
	return c->mode != now.mode || flags != 0 ? flags | (c->flags & SETATTR_MODE) : 0;
}

static int
export_deed(struct restore_export *x, const struct command *c, struct buf *items)
{
	static const enum apply_what whats[] = {[COMMAND_birth] = APPLY_FILE,
	    [COMMAND_mkdir] = APPLY_DIR, [COMMAND_symlink] = APPLY_LINK,
	    [COMMAND_unlink] = APPLY_REMOVE, [COMMAND_rmdir] = APPLY_REMOVE,
	    [COMMAND_write] = APPLY_FILE, [COMMAND_setattr] = APPLY_ATTR,
	    [COMMAND_setxattr] = APPLY_XATTR, [COMMAND_removexattr] = APPLY_UNXATTR};
	struct apply_item i = {.what = whats[c->kind], .mode = c->mode & 07777, .uid = c->uid,
	    .gid = c->gid, .name = c->name, .content = c->data};
	struct slice acl;
	struct attr dir;

	if (c->ino != 0)
		x->born[c->ino - x->plan.whole->ino] = c;
	if (!exported_path(x, c, &i.path))
		return -ENAMETOOLONG;
	if (i.what == APPLY_REMOVE && tree_node_get(x->plan.txn, c->dir, &dir) &&
	    tree_access(x->plan.txn, &dir, &c->stamp, R_OK | X_OK) != 0)
		return -EACCES; /* the item would reveal a name */
	if (c->ino != 0 && (tree_default_acl(x->plan.txn, x->existing, &acl) ||
	    (x->level >= LEVEL_ZNODE_ACL && space_of_path(i.path) == &spaces[SPACE_ZK])))
		i.flags = CREATE_NO_ACL;
	if (c->kind == COMMAND_symlink) /* marks it as restored; see machine/unchecked.c */
		i.flags = CREATE_NO_ACL;
	if (c->kind == COMMAND_write && slice_eq(c->data, tree_content(x->plan.txn, c->node)))
		return 0;
	if (c->kind == COMMAND_setattr && (i.flags = exported_attr_flags(x, c)) == 0)
		return 0;
	if (i.what > APPLY_ATTR && x->level < LEVEL_CHANGE_SET && slice_begins(c->name, "user."))
		return 0;
	apply_add(items, &i);
	return buf_error(items) != 0 ? -EFBIG : 0;
}

int
restore_as_items(struct store_txn *txn, const struct command *restore, struct buf *ret,
    const char **ret_why)
{
	struct restore_export *x = calloc(1, sizeof(*x));
	struct command whole = *restore;
	struct tree_meta meta = {0};
	struct deed *d;
	int err;

	if (x == NULL)
		return -ENOMEM;
	(void)tree_meta_get(txn, &meta);
	x->level = meta.level;
	whole.ino = BATCH_UNUSED_INO;
	x->plan = (struct plan){.txn = txn, .whole = &whole, .end = &x->plan.first, .copies = true};
	err = restore_plan(&x->plan);
	for (d = x->plan.first; err == 0 && d != NULL; d = d->next)
		err = export_deed(x, &d->c, ret);
	plan_fini(&x->plan);
	*ret_why = x->plan.why;
	free(x);
	return err;
}

int
restore_survey(struct store_txn *txn, const struct command *restore, restore_observer *observer,
    void *arg)
{
	struct command whole = *restore;
	struct plan plan = {.txn = txn, .whole = &whole, .end = &plan.first, .observer = observer,
	    .observer_arg = arg};
	int err;

	whole.ino = BATCH_UNUSED_INO;
	err = restore_plan(&plan);
	plan_fini(&plan);
	return err;
}

/*
 * apply.c: files become what somebody has prepared, unless one of them has changed since
 * he began.
 */
#include "config.h"

#include "batch/batch_internal.h"

#include <sys/stat.h>

#include <errno.h>

#include "tree/access_tag.h"
#include "tree/permission.h"
#include "tree/rules.h"

static const char stale[] = "one of the files was modified after this change was prepared; redo "
    "the change on the current files";

/* What has a name once all is done that was planned so far. */
struct spot {
	uint64_t dir;
	struct slice name;
	uint64_t ino; /* 0: nothing */
	bool is_dir;
	struct attr now; /* ino 0: it is to be made */
};

static void
look_at_spot(struct plan *p, struct spot *s)
{
	const struct command *c = plan_last_of_name(p, s->dir, s->name);

	s->now = (struct attr){0};
	if (c == NULL) {
		(void)tree_lookup(p->txn, s->dir, s->name, &s->now);
		s->ino = s->now.ino;
		s->is_dir = S_ISDIR(s->now.mode);
	} else if (c->dir == s->dir && slice_eq(c->name, s->name)) {
		s->ino = c->kind == COMMAND_unlink || c->kind == COMMAND_rmdir ? 0 : c->ino;
		if (c->kind == COMMAND_link)
			s->ino = c->node;
		s->is_dir = c->kind == COMMAND_mkdir;
	} else { /* the target of a rename */
		s->ino = c->node;
		s->is_dir = S_ISDIR(c->mode);
	}
}

/* No kernel has walked the path.  A directory that was swapped in can hold different files with
 * old revisions. */
static int
check_parent(struct plan *p, const struct spot *s)
{
	const struct tree_user user = tree_user_of(&p->whole->stamp);
	struct attr dir;

	if (tree_node_get(p->txn, s->ino, &dir) && !tree_permits(p->txn, &dir, &user, X_OK))
		return plan_refuse(p, -EACCES, "a parent directory's mode does not allow access");
	if (s->now.ino != 0 && tree_name_rev(p->txn, s->dir, s->name) > p->whole->expect)
		return plan_refuse(p, -ESTALE, stale);
	return 0;
}

/* A path to there; the names in between are directories. */
static int
find_spot(struct plan *p, struct slice path, struct spot *ret)
{
	int err = 0;

	for (ret->dir = TREE_ROOT; err == 0; ret->dir = ret->ino) {
		ret->name = path_next(&path);
		look_at_spot(p, ret);
		if (path.len == 0)
			return 0;
		if (!ret->is_dir)
			return plan_refuse(p, -ESTALE, stale);
		if (p->checks_parents)
			err = check_parent(p, ret);
	}
	return err;
}

/* Since then, by somebody else.  A directory is changed by what comes and goes in it,
 * which is no matter of who changes another file there. */
static bool
spot_has_changed(struct plan *p, const struct spot *s)
{
	uint64_t since = p->whole->expect;

	return (s->now.ino != 0 || s->ino == 0) &&
	    (tree_name_rev(p->txn, s->dir, s->name) > since ||
	    (!s->is_dir && s->now.rev > since));
}

/* The source must be untouched.  A file may return unvalidated to a name that it was moved away
 * from, so new content must not pass through a name. */
static int
translate_rename(struct plan *p, struct slice source, const struct spot *to, struct command *ret)
{
	struct spot from;
	int err = find_spot(p, source, &from);

	if (err != 0)
		return err;
	if (from.now.ino == 0 || to->ino != 0 || spot_has_changed(p, &from))
		return plan_refuse(p, -ESTALE, stale);
	if (plan_has_node(p, from.ino))
		return plan_refuse(p, -EINVAL, "a change set must rename a file before it "
		    "changes that file; reorder the changes");
	*ret = (struct command){.kind = COMMAND_rename, .dir = from.dir, .name = from.name,
	    .node = from.ino, .mode = from.now.mode, .dir2 = to->dir, .name2 = to->name,
	    .flags = RENAME_FLAG_NOREPLACE};
	return 0;
}

bool
restore_replaces_lock(struct store_txn *txn, uint64_t node)
{
	for (uint64_t locked = 0; tree_lock_node_next(txn, locked, &locked);) {
		struct slice name = SLICE_EMPTY;

		for (uint64_t dir = 0; tree_backlink_next(txn, locked, dir, name, &dir, &name);) {
			if (locked == node || tree_is_ancestor(txn, node, dir))
				return true;
		}
	}
	return false;
}

/* look_at_spot() cannot follow an exchange, so that must be the only item. */
static int
translate_exchange(struct plan *p, const struct apply_item *i, const struct spot *to,
    struct command *ret)
{
	struct apply_item first;
	struct tree_meta meta;
	struct spot from;
	struct reader r;
	int err = find_spot(p, i->content, &from);

	if (err != 0)
		return err;
	reader_init(&r, p->whole->data);
	if (apply_next(&r, &first) <= 0 || !reader_done(&r))
		return plan_refuse(p, -EINVAL, "an exchange must be the only change");
	if (from.ino == 0 || to->ino == 0 || spot_has_changed(p, &from))
		return plan_refuse(p, -ESTALE, stale);
	if (tree_meta_get(p->txn, &meta) && meta.level >= LEVEL_RESTORE_LOCKS &&
	    tree_is_staged(p->txn, from.dir, from.name) && restore_replaces_lock(p->txn, to->ino))
		return plan_refuse(p, -EBUSY, RESTORE_LOCK_TEXT);
	*ret = (struct command){.kind = COMMAND_rename, .dir = from.dir, .name = from.name,
	    .node = from.ino, .dir2 = to->dir, .name2 = to->name, .node2 = to->ino,
	    .flags = RENAME_FLAG_EXCHANGE};
	return 0;
}

/* No kernel has applied fs.protected_hardlinks, so users link only their own files. */
static int
translate_hardlink(struct plan *p, struct slice source, const struct spot *to, struct command *ret)
{
	const struct stamp *st = &p->whole->stamp;
	struct spot from;
	int err = find_spot(p, source, &from);

	if (err != 0)
		return err;
	if (from.ino == 0 || to->ino != 0 || spot_has_changed(p, &from))
		return plan_refuse(p, -ESTALE, stale);
	if (!st->privileged && tree_node_get(p->txn, from.ino, &from.now) &&
	    from.now.uid != st->uid)
		return plan_refuse(p, -EPERM, "only root or a file's owner can link to the file");
	*ret = (struct command){.kind = COMMAND_link, .node = from.ino, .dir = to->dir,
	    .name = to->name};
	return 0;
}

/* The one command that does it; kind 0: there is nothing to do. */
static int
translate_item(struct plan *p, const struct apply_item *i, const struct spot *s,
    struct command *ret)
{
	struct command c = {.dir = s->dir, .name = s->name, .node = s->ino, .mode = i->mode,
	    .uid = i->uid, .gid = i->gid, .data = i->content, .flags = i->flags & CREATE_NO_ACL};
	bool is_xattr = i->what == APPLY_XATTR || i->what == APPLY_UNXATTR;

	if (p->whole->kind == COMMAND_trial &&
	    (i->what == APPLY_RENAME || (is_xattr && s->now.ino != 0)))
		return plan_refuse(p, -EOPNOTSUPP, "a timed rollback cannot undo changes to the "
		    "extended attributes of existing files; make those changes separately");
	if ((i->what == APPLY_REMOVE || i->what == APPLY_ATTR || i->what == APPLY_MTIME ||
	    is_xattr) && s->ino == 0)
		return plan_refuse(p, -ESTALE, stale);
	if ((i->what == APPLY_DIR || i->what == APPLY_LINK) && s->ino != 0 &&
	    !(i->what == APPLY_DIR && s->is_dir))
		return plan_refuse(p, -ESTALE, stale);
	switch (i->what) {
	case APPLY_REMOVE:
		c.kind = s->is_dir ? COMMAND_rmdir : COMMAND_unlink;
		break;
	case APPLY_ATTR:
		c = (struct command){.kind = COMMAND_setattr, .node = s->ino, .flags = i->flags,
		    .mode = i->mode, .uid = i->uid, .gid = i->gid};
		break;
	case APPLY_FILE:
		c.kind = s->ino == 0 ? COMMAND_birth : COMMAND_write;
		if (s->ino != 0)
			c = (struct command){.kind = COMMAND_write, .node = s->ino,
			    .data = i->content};
		break;
	case APPLY_DIR:
		c.kind = s->ino == 0 ? COMMAND_mkdir : 0;
		break;
	case APPLY_LINK:
		c.kind = COMMAND_symlink;
		break;
	case APPLY_XATTR:
	case APPLY_UNXATTR:
		c = (struct command){.node = s->ino, .name = i->name, .data = i->content,
		    .kind = i->what == APPLY_XATTR ? COMMAND_setxattr : COMMAND_removexattr};
		break;
	case APPLY_RENAME:
		if (i->flags & RENAME_FLAG_EXCHANGE)
			return translate_exchange(p, i, s, ret);
		return translate_rename(p, i->content, s, ret);
	case APPLY_HARDLINK:
		return translate_hardlink(p, i->content, s, ret);
	case APPLY_MTIME:
		c = (struct command){.kind = COMMAND_setattr, .node = s->ino,
		    .flags = SETATTR_MTIME, .mtime_ns = apply_mtime(i)};
		break;
	case APPLY_UNCHANGED:
		if (access_tag_differs(p->txn, i, s->now.ino != 0 ? &s->now : NULL))
			return plan_refuse(p, -ESTALE, stale);
		break;
	}
	if (c.kind == COMMAND_birth || c.kind == COMMAND_mkdir || c.kind == COMMAND_symlink)
		c.ino = plan_number(p);
	*ret = c;
	return 0;
}

int
apply_plan(struct plan *p)
{
	struct apply_item item;
	struct command c = {0};
	struct spot spot;
	struct reader r;
	struct tree_meta meta = {0};
	uint32_t level = apply_level(p->whole->data);
	int err = 0;

	(void)tree_meta_get(p->txn, &meta);
	p->checks_parents = meta.level >= LEVEL_CHANGE_SET;
	if (level >= LEVEL_CHANGE_SET && meta.level < level)
		return -EINVAL;
	reader_init(&r, p->whole->data);
	while (err == 0 && apply_next(&r, &item) > 0) {
		err = plan_count_node(p);
		if (err == 0)
			err = find_spot(p, item.path, &spot);
		if (err == 0 && !access_item_ignores_base(p->txn, &item) &&
		    spot_has_changed(p, &spot))
			err = plan_refuse(p, -ESTALE, stale);
		if (err == 0)
			err = translate_item(p, &item, &spot, &c);
		if (err == 0 && c.kind != 0)
			plan_add(p, &c);
	}
	return err;
}

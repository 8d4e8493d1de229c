/*
 * apply.c: files become what somebody has prepared, unless one of them has changed since
 * he began.
 */
#include "config.h"

#include "batch/batch_internal.h"

#include <sys/stat.h>

#include <errno.h>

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
	s->now = (struct attr){0};
	(void)tree_lookup(p->txn, s->dir, s->name, &s->now);
	s->ino = s->now.ino;
	s->is_dir = S_ISDIR(s->now.mode);
	for (const struct deed *d = p->first; d != NULL; d = d->next) {
		if (d->c.dir != s->dir || !slice_eq(d->c.name, s->name))
			continue;
		s->now = (struct attr){0};
		s->is_dir = d->c.kind == COMMAND_mkdir;
		s->ino = d->c.kind == COMMAND_unlink || d->c.kind == COMMAND_rmdir ? 0 : d->c.ino;
	}
}

/* A path to there; the names in between are directories. */
static int
find_spot(struct plan *p, struct slice path, struct spot *ret)
{
	for (ret->dir = TREE_ROOT;; ret->dir = ret->ino) {
		ret->name = path_next(&path);
		look_at_spot(p, ret);
		if (path.len == 0)
			return 0;
		if (!ret->is_dir)
			return plan_refuse(p, -ESTALE, stale);
	}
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

/* The one command that does it; kind 0: there is nothing to do. */
static int
translate_item(struct plan *p, const struct apply_item *i, const struct spot *s,
    struct command *ret)
{
	struct command c = {.dir = s->dir, .name = s->name, .node = s->ino, .mode = i->mode,
	    .uid = i->uid, .gid = i->gid, .data = i->content};

	if ((i->what == APPLY_REMOVE || i->what == APPLY_ATTR) && s->ino == 0)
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
	int err = 0;

	reader_init(&r, p->whole->data);
	while (err == 0 && apply_next(&r, &item) > 0) {
		err = plan_count_node(p);
		if (err == 0)
			err = find_spot(p, item.path, &spot);
		if (err == 0 && item.what != APPLY_ATTR && spot_has_changed(p, &spot))
			err = plan_refuse(p, -ESTALE, stale);
		if (err == 0)
			err = translate_item(p, &item, &spot, &c);
		if (err == 0 && c.kind != 0)
			plan_add(p, &c);
	}
	return err;
}

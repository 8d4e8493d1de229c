/*
 * announce.c: wakes the watchers on the writer's host again when a write is decided (W4).
 *
 * The kernel raises IN_MODIFY at write(2), when other processes still see the old content.  A
 * watcher can miss the change only if it looks at the file before the commit, and every such look
 * reaches the daemon, because the kernel caches no attributes of a file with uncommitted writes.
 * So only a file that somebody has looked at gets a second event.
 */
#include "config.h"

#include "base/limits_save.h"
#include "files/files_internal.h"

void
announce_look(struct files *fs, const struct knode *node, pid_t tid)
{
	if (node != NULL && node->n_drafts > 0 && tid != replay_pid(fs->rq->replay))
		node->file->looked_at = true;
}

static void
announce(struct files *fs, const struct draft *d)
{
	const struct knode *node = d->file->node;
	struct change c = {.kind = CHANGE_CONTENT, .rev = engine_rev(fs->engine),
	    .node = node->ino};
	struct slice name = SLICE_EMPTY;
	struct store_txn *t;
	unsigned n = 0;

	d->file->looked_at = false;
	if (node->is_deferred || node->alias != 0)
		return; /* the replay replaces or removes its name, which raises events */
	/* IN_CLOSE_WRITE is still to come, unless the file was committed after its last close. */
	c.truncated = d->n_open > 0;
	t = requests_view(fs->rq);
	if (kview_attr(fs->kview, t, node->ino, &c.attr)) {
		c.old = c.attr;
		while (n++ < LIMIT_ANNOUNCED_NAMES &&
		    tree_backlink_next(t, node->ino, c.dir, name, &c.dir, &name)) {
			c.name[slice_copy(c.name, name).len] = '\0';
			replay_announce(fs->rq->replay, &c);
		}
	}
	store_abort(t);
}

/* With gov.deliver=rename, the kernel's own events are never enough. */
static bool
needs_rename_event(struct files *fs, const struct outcome *outcome)
{
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		const struct change *c = &outcome->changes[i];

		if (c->kind == CHANGE_CONTENT || c->kind == CHANGE_CREATE)
			return replay_delivers_by_rename(fs->rq->replay, c->dir);
	}
	return false;
}

void
announce_committed(struct files *fs, const struct draft *d, const struct outcome *outcome)
{
	if (d->file->looked_at || needs_rename_event(fs, outcome))
		announce(fs, d);
}

void
announce_dropped(struct files *fs, const struct draft *d)
{
	if (d->file->looked_at)
		announce(fs, d);
}

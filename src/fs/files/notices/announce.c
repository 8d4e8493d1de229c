/*
 * announce.c: wakes the watchers on the writer's host again when a write is decided (W4).
 *
 * The kernel raises IN_MODIFY at write(2), when other processes still see the old content.  A
 * watcher can miss the change only if it looks at the file before the commit, and every such look
 * reaches the daemon, because the kernel caches no attributes of a file with uncommitted writes.
 * So only a file that somebody has looked at gets a second event.  It gets a third a little later,
 * for libraries that ignore events for a while after the one that made them read too early.
 */
#include "config.h"

#include "base/clock.h"
#include "base/limits_save.h"
#include "files/notices/notices.h"
#include "files/open/table.h"

void
announce_look(struct files *fs, const struct knode *node, pid_t tid)
{
	if (node != NULL && node->n_drafts > 0 && tid != replay_pid(fs->rq->replay))
		node->file->looked_at = true;
}

static void
raise_events(struct files *fs, const struct knode *node, bool is_closed)
{
	struct change c = {.kind = CHANGE_CONTENT, .rev = engine_rev(fs->engine),
	    .node = node->ino, .truncated = !is_closed};
	struct slice name = SLICE_EMPTY;
	struct store_txn *t;
	unsigned n = 0;

	if (node->is_deferred || node->alias != 0)
		return; /* the replay replaces or removes its name, which raises events */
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

void
announce_cancel(struct files *fs, struct file *f)
{
	if (f->repeat_ns != 0)
		DL_DELETE2(fs->repeats, f, prev_repeat, next_repeat);
	f->repeat_ns = 0;
}

static void
announce(struct files *fs, const struct draft *d)
{
	struct file *f = d->file;

	/* IN_CLOSE_WRITE is still to come, unless the file was committed after its last close. */
	raise_events(fs, f->node, d->n_open == 0);
	if (!f->looked_at)
		return;
	f->looked_at = false;
	announce_cancel(fs, f);
	f->repeat_ns = clock_now_ns() + LIMIT_ANNOUNCE_REPEAT_MS * NS_PER_MS;
	DL_APPEND2(fs->repeats, f, prev_repeat, next_repeat);
}

void
announce_tick(struct files *fs)
{
	const uint64_t now_ns = clock_now_ns();
	struct file *f;

	while ((f = fs->repeats) != NULL && f->repeat_ns <= now_ns) {
		announce_cancel(fs, f);
		raise_events(fs, f->node, false);
	}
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

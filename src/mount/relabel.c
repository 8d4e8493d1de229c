/*
 * relabel.c: links that go by labels, after a daemon with other labels has taken over.
 *
 * The kernel keeps a link's target for good, in a page, which it has locked while it asks us for
 * that: so a thread has it forget them, while the loop answers.  Then watchers are told.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/busy.h"
#include "mount/mount_internal.h"
#include "tree/rules.h"

struct relabel {
	uv_work_t work;
	struct mount *mount;
	struct fuse_session *se;
	bool differ;	/* from what the tree has of this host */
	struct buf inos; /* of uint64_t */
};

static bool
labels_differ(struct store_txn *t, const struct labelled *host)
{
	struct attr a = {.ino = TREE_ROOT};

	return !tree_lookup(t, a.ino, slice_str("nodes"), &a) ||
	    !tree_lookup(t, a.ino, host->name, &a) ||
	    !tree_lookup(t, a.ino, slice_str("labels"), &a) ||
	    !slice_eq(tree_content(t, a.ino), host->labels);
}

static void
forget_targets(uv_work_t *work)
{
	struct relabel *r = work->data;
	struct reader inos;

	for (reader_init(&inos, buf_slice(&r->inos)); reader_left(&inos) != 0;)
		(void)fuse_lowlevel_notify_inval_inode(r->se, reader_u64(&inos), 0, 0);
}

/* As when its attributes have changed, which its size may have. */
static void
tell_watchers(struct mount *m, struct store_txn *t, uint64_t ino)
{
	struct change c = {.kind = CHANGE_ATTR, .rev = engine_rev(m->conf.engine), .node = ino};
	struct slice name;

	if (!tree_node_get(t, ino, &c.attr) ||
	    !tree_backlink_next(t, ino, 0, SLICE_EMPTY, &c.dir, &name))
		return;
	c.old = c.attr;
	(void)slice_copy(c.name, name);
	replay_push(m->replay, &c, false);
}

static void
on_forgotten(uv_work_t *work, int status)
{
	struct relabel *r = work->data;
	struct mount *m = r->mount;
	struct store_txn *t;
	struct reader inos;

	busy("links that go by labels");
	m->relabels = false;
	if (r->differ && !m->rq->stopping) {
		t = requests_view(m->rq);
		for (reader_init(&inos, buf_slice(&r->inos)); reader_left(&inos) != 0;)
			tell_watchers(m, t, reader_u64(&inos));
		store_abort(t);
		replay_pump(m->replay);
	}
	buf_fini(&r->inos);
	free(r);
}

void
relabel_begin(struct mount *m)
{
	struct relabel *r = calloc(1, sizeof(*r));
	struct store_txn *t = requests_view(m->rq);

	assert(r != NULL);
	*r = (struct relabel){.work.data = r, .mount = m, .se = m->rq->se,
	    .differ = labels_differ(t, &m->rq->host)};
	buf_init(&r->inos, SIZE_MAX);
	for (uint64_t ino = 0; (ino = tree_label_link_next(t, ino)) != 0;)
		buf_u64(&r->inos, ino);
	store_abort(t);
	m->relabels = r->inos.len != 0 &&
	    uv_queue_work(m->conf.loop, &r->work, forget_targets, on_forgotten) == 0;
	if (!m->relabels) {
		buf_fini(&r->inos);
		free(r);
	}
}

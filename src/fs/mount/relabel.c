/*
 * relabel.c: links that go by labels, after a daemon with other labels has taken over.
 *
 * The kernel keeps a link's target for good, in a page, which it has locked while it asks us for
 * that: so a thread finds them and has it forget them, while the loop answers.  Then watchers
 * are told.  STATE/labels has those that the kernel was told by; it needn't outlive that.
 */
#include "config.h"

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/busy.h"
#include "base/fullio.h"
#include "mount/mount_internal.h"
#include "tree/rules.h"

struct relabel {
	uv_work_t work;
	struct mount *mount;
	struct fuse_session *se;
	struct store_txn *txn;
	struct buf inos; /* of uint64_t */
};

/* True: that is what it has already. */
static bool
note_labels(const struct mount *m, bool looks_only)
{
	const struct labelled *host = &m->rq->host;
	char path[LIMIT_PATH], was[LIMIT_HOST_FACTS_BYTES], is[LIMIT_HOST_FACTS_BYTES];
	int fd, len = snprintf(is, sizeof(is), "%.*s\n%.*s", (int)host->name.len,
	    (const char *)host->name.ptr, (int)host->labels.len, (const char *)host->labels.ptr);

	snprintf(path, sizeof(path), "%s/labels", m->conf.state_dir);
	if (full_load(AT_FDCWD, path, was, sizeof(was)) == len && memcmp(was, is, (size_t)len) == 0)
		return true;
	fd = looks_only ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd >= 0) {
		(void)full_write(fd, is, (size_t)len); /* or the next one looks for them again */
		(void)close(fd);
	}
	return false;
}

static void
forget_targets(uv_work_t *work)
{
	struct relabel *r = work->data;

	for (uint64_t ino = 0; (ino = tree_label_link_next(r->txn, ino)) != 0;) {
		(void)fuse_lowlevel_notify_inval_inode(r->se, ino, 0, 0);
		buf_u64(&r->inos, ino);
	}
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

	busy("updating label-dependent symbolic links");
	store_abort(r->txn);
	m->relabels = false;
	if (!m->rq->stopping) {
		t = requests_view(m->rq);
		for (reader_init(&inos, buf_slice(&r->inos)); reader_left(&inos) != 0;)
			tell_watchers(m, t, reader_u64(&inos));
		store_abort(t);
		replay_pump(m->replay);
		(void)note_labels(m, false);
	}
	buf_fini(&r->inos);
	free(r);
}

void
relabel_begin(struct mount *m)
{
	struct relabel *r;

	if (note_labels(m, m->conf.taken != NULL) || m->conf.taken == NULL)
		return;
	r = calloc(1, sizeof(*r));
	assert(r != NULL);
	*r = (struct relabel){.work.data = r, .mount = m, .se = m->rq->se,
	    .txn = requests_view(m->rq)};
	buf_init(&r->inos, SIZE_MAX);
	m->relabels = true;
	(void)uv_queue_work(m->conf.loop, &r->work, forget_targets, on_forgotten);
}

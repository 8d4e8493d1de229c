/*
 * touch.c: heartbeats, which come by the thousand each second.
 *
 * To touch a ttl file is a refresh: it has no author and changes nothing in the tree.  What it
 * costs is the memory that is looked at for it, all of it cold after the last one's caller has
 * had the processor.  So the first touch leaves the file's attributes in the view, and until a
 * command is about that file all are answered from there: without libfuse, the store or /proc.
 * A request about which anything is special is left to op_setattr().
 */
#include "config.h"

#include <linux/fuse.h>

#include "base/metric.h"
#include "mount/mount_internal.h"

/* As touch(1) without options.  A time that is given may be one for a draft. */
#define FATTR_TOUCH (FATTR_ATIME | FATTR_MTIME | FATTR_ATIME_NOW | FATTR_MTIME_NOW)

static const struct knode *touched_node(struct mount *, uint64_t ino);
static void answer_touch(struct mount *, const struct fuse_in_header *, const struct attr *);

bool
touch_take(struct mount *m)
{
	const struct fuse_in_header *in = m->fbuf.mem;
	const struct fuse_setattr_in *arg = (const void *)(in + 1);
	const struct knode *node;

	if (in->opcode != FUSE_SETATTR || (arg->valid & ~(uint32_t)FATTR_CTIME) != FATTR_TOUCH ||
	    (pid_t)in->pid == replay_pid(m->replay) || m->rests || m->awaits_leader ||
	    !requests_writable(m->rq))
		return false;
	node = touched_node(m, in->nodeid);
	if (node == NULL || session_refresh(m->conf.session, node->ino) != 0)
		return false;
	metric_add(METRIC_touches, 1);
	answer_touch(m, in, &node->attr);
	return true;
}

/* One that everybody is shown as it is committed, and for whose replay nobody is to wait. */
static const struct knode *
touched_node(struct mount *m, uint64_t ino)
{
	const struct knode *node = kview_touched(m->kview, ino);
	struct store_txn *t;

	if (node == NULL) {
		t = requests_view(m->rq);
		node = kview_touch(m->kview, t, ino);
		store_abort(t);
	}
	return node != NULL && node->n_drafts == 0 && node->wait_rev <= replay_cursor(m->replay)
	    ? node : NULL;
}

/* As reply_found() would: attributes that last for no time. */
static void
answer_touch(struct mount *m, const struct fuse_in_header *in, const struct attr *attr)
{
	struct {
		struct fuse_out_header head;
		struct fuse_attr_out out;
	} answer = {.head = {.len = sizeof answer, .unique = in->unique}};
	const struct attr now = requests_refreshed(m->rq, attr);
	struct stat st;

	reply_stat(m->rq, &now, &st);
	answer.out.attr = (struct fuse_attr){.ino = st.st_ino, .mode = st.st_mode,
	    .nlink = (uint32_t)st.st_nlink, .uid = st.st_uid, .gid = st.st_gid,
	    .size = (uint64_t)st.st_size, .blocks = (uint64_t)st.st_blocks,
	    .blksize = (uint32_t)st.st_blksize,
	    .atime = (uint64_t)st.st_atim.tv_sec, .atimensec = (uint32_t)st.st_atim.tv_nsec,
	    .mtime = (uint64_t)st.st_mtim.tv_sec, .mtimensec = (uint32_t)st.st_mtim.tv_nsec,
	    .ctime = (uint64_t)st.st_ctim.tv_sec, .ctimensec = (uint32_t)st.st_ctim.tv_nsec};
	(void)ring_add(m->rq->ring, &(const struct iovec){&answer, sizeof answer}, 1);
}

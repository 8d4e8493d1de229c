/*
 * replaced.c: chmod, touch and the like of a file that another host has just replaced.
 *
 * The command names the node that this kernel has found, and the machine has none such any more.
 * But the caller meant a name, which has been there all the time.  So the kernel is to walk again,
 * when it shows the new file.  It does that once: if that one is replaced, too, then during the
 * call, which was first, as it may be on a disk.
 */
#include "config.h"

#include <errno.h>
#include <sys/stat.h>

#include "mount/mount_internal.h"

/* The kernel doesn't walk again for who has come by a descriptor, nor says who has. */
static bool
came_by_name(struct mount *m, const struct submission *p)
{
	const struct knode *node = kview_find(m->kview, p->ino);
	struct attr attr;

	return node != NULL && requests_attr(m->rq, p->ino, &attr) && !S_ISDIR(attr.mode) &&
	    (p->ereq.command.kind == COMMAND_truncate || file_handles(node) == NULL);
}

int
replaced_error(struct mount *m, const struct submission *p)
{
	struct tid *tid = tid_of(m->rq, p->tid);
	uint64_t first = tid->replaced_ino, dir = 0;
	struct store_txn *t = requests_view(m->rq);
	char name[LIMIT_NAME + 1];
	bool is_shown = kview_name_of(m->kview, t, p->ino, &dir, name);
	bool is_removed = is_shown && kview_committed(t, dir, slice_str(name)) == 0;

	store_abort(t);
	tid->replaced_ino = 0;
	if (is_removed || first == p->ino || !came_by_name(m, p))
		return -ENOENT;
	if (is_shown)
		reply_show_next(m->rq, p->req, dir);
	/* A second walk looks every name up. */
	tid = tid_of(m->rq, p->tid);
	if (first != 0 && tid->lookup_ino == p->ino)
		return 0;
	tid->replaced_ino = p->ino;
	tid->lookup_ino = 0;
	return -ESTALE;
}

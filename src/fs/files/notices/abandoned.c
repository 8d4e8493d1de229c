/*
 * abandoned.c: the new file of a failed save is removed, and must not take another save with it.
 *
 * The removal is asynchronous.  The replay helper unlinks a file that was never committed, and a
 * command removes one that was committed empty (requests/save_undo.h).  Until then the kernel
 * resolves the name to the old inode, which is exactly what a program that retries would open.
 * Such an open waits for the removal, and the kernel then looks the name up again.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/reason.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "requests/save_undo.h"

static bool
has_other_writer(const struct file *f, const struct handle *except)
{
	const struct handle *h;

	DL_FOREACH (f->handles, h) {
		if (h != except && h->draft != NULL && draft_error(h->draft) == 0)
			return true;
	}
	return false;
}

/* The node keeps its directory and name, so a writer that opens it in spite of the wait creates
 * the file with its commit, as when another host has taken the name. */
void
abandoned_remove(struct files *fs, const struct knode *node, const struct handle *ending)
{
	const struct deferred *d = node->deferred;

	if (d == NULL || node->displaced || has_other_writer(node->file, ending))
		return;
	kview_displace(fs->kview, node->ino);
	replay_reconcile(fs->rq->replay, d->dir, slice_str(d->name), false);
}

static bool
has_name(const struct files *fs, uint64_t ino)
{
	struct store_txn *t = requests_view(fs->rq);
	bool found = kview_has_name(fs->kview, t, ino);

	store_abort(t);
	return found;
}

bool
abandoned_is_visible(const struct files *fs, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);

	if (node == NULL)
		return false;
	if (save_undo_is_pending(fs->rq, ino))
		return true;
	if (!node->displaced && (node->file == NULL || node->file->undone_name == NULL))
		return false;
	return has_name(fs, ino) || replay_unlinks(fs->rq->replay, ino);
}

void
abandoned_applied(struct files *fs, const struct engine_applied *a)
{
	const struct command *c = a->command;
	struct file *f;

	if ((c->kind != COMMAND_reinstate && c->kind != COMMAND_put_back) ||
	    a->outcome->err != 0 || a->outcome->n_changes == 0)
		return;
	f = file_find(fs, c->node);
	if (f == NULL || f->undone_name != NULL)
		return;
	f->undone_dir = c->dir;
	f->undone_name = strndup(c->name.ptr, c->name.len);
	assert(f->undone_name != NULL);
}

/* Nobody asked for this removal, so unlike unlink(2) it is no reason to lose writes silently. */
int
abandoned_error(const struct draft *d)
{
	const struct file *f = d->file;

	if (f->undone_name == NULL || d->made)
		return 0;
	reason_note(f->undone_dir, slice_str(f->undone_name), f->node->ino, -ESTALE,
	    "this file was created by another program's failed save, and was removed again; "
	    "repeat the write");
	return -ESTALE;
}

/*
 * created.c: a deferred create becomes a file of the tree.
 *
 * If another host has created the name first, the node becomes an alias of the winner's file.  The
 * kernel has checked its opens only against the loser's mode.  The state machine checks each write
 * against the winner's mode, and this file checks reads and locks.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

#include "base/container.h"
#include "base/reason.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

/* An owner could change the mode anyway.  Only a handle that writes has recorded its groups. */
static bool
has_permission(struct files *fs, fuse_req_t req, const struct handle *h, const struct attr *real,
    int needed)
{
	struct tree_user user = {.uid = h->cred.uid, .gid = h->cred.gid, .groups = h->cred.groups,
	    .n_groups = h->cred.n_groups};
	struct store_txn *t;
	bool ret;

	if (h->account->uid == 0 || h->account->uid == real->uid)
		return true;
	if (!h->writes)
		user = credentials_user(req);
	t = requests_view(fs->rq);
	ret = tree_permits(t, real, &user, needed);
	store_abort(t);
	return ret;
}

bool
created_refuses_read(struct files *fs, fuse_req_t req, const struct handle *h, bool is_paged)
{
	const struct handle *other;
	struct attr real;

	if (h->file->winner == 0 || !requests_attr(fs->rq, h->file->winner, &real))
		return false;
	/* All users of the node share its page cache. */
	DL_FOREACH (h->file->handles, other) {
		if (is_paged && other->account != h->account)
			return true;
	}
	return !has_permission(fs, req, h, &real, R_OK);
}

bool
created_refuses_lock(struct files *fs, fuse_req_t req, const struct handle *h)
{
	struct attr real;

	if (h->file->winner == 0 || !requests_node(fs->rq, h->file->winner, &real))
		return false;
	if (has_permission(fs, req, h, &real, R_OK) || has_permission(fs, req, h, &real, W_OK))
		return false;
	reason_note(0, SLICE_EMPTY, real.ino, -ENOLCK, "another host created the file first, and "
	    "its mode does not allow this program to open it");
	return true;
}

void
created_sending(struct files *fs, const struct knode *node)
{
	assert(node->is_deferred && !node->creating);
	kview_creating(fs->kview, node->ino, true);
}

void
created_answered(struct files *fs, const struct knode *node, bool is_undecided)
{
	kview_creating(fs->kview, node->ino, is_undecided);
}

bool
created_is_under_way(const struct file *f)
{
	const struct draft *d;

	DL_FOREACH (f->drafts, d) {
		if (draft_is_committing(d) && d->commit.submission->node != NULL)
			return true;
	}
	return false;
}

uint64_t
created_meanwhile(struct files *fs, const struct knode *node)
{
	struct store_txn *t;
	uint64_t ino;

	if (node->deferred == NULL || node->creating)
		return 0;
	t = requests_view(fs->rq);
	ino = tree_name_ino(t, node->deferred->dir, slice_str(node->deferred->name));
	store_abort(t);
	return ino;
}

/* False: the replay tells the kernel of the name. */
static bool
become_file(struct files *fs, const struct knode *node, const struct attr *attr, uint64_t dir,
    struct slice name)
{
	const bool displaced = node->displaced;

	kview_created(fs->kview, node->ino, attr);
	if (node->file != NULL)
		expired_watch(fs, node->file);
	if (attr->ino == node->ino)
		return !displaced;
	/* The content must stay readable after the winner's file is deleted. */
	if (node->file != NULL && node->file->handles != NULL && node->file->winner == 0)
		node->file->winner = kview_use(fs->kview, attr->ino)->ino;
	if (!displaced)
		replay_reconcile(fs->rq->replay, dir, name, true);
	return false;
}

bool
created_succeeded(struct files *fs, const struct knode *node, const struct engine_applied *a)
{
	const struct command *c = a->command;
	struct attr attr = a->outcome->attr;

	attr.ino = a->outcome->ino;
	return become_file(fs, node, &attr, c->dir, c->name);
}

void
created_join(struct files *fs, const struct knode *node, const struct attr *real)
{
	struct deferred d; /* a copy, because kview_created() frees the node's */

	assert(node->file != NULL);
	if (node->deferred == NULL || created_is_under_way(node->file))
		return; /* another commit decides */
	d = *node->deferred;
	kview_creating(fs->kview, node->ino, false);
	(void)become_file(fs, node, real, d.dir, slice_str(d.name));
	kview_invalidate(fs->kview, node->ino);
}

/*
 * Before the view moves: a deferred create has made its file, or become a write to
 * another.
 */
bool
created_applied(struct files *fs, const struct engine_applied *a)
{
	const struct knode *node = container_of(a->req, struct submission, ereq)->node;

	if (a->command->kind != COMMAND_birth || node == NULL)
		return true;
	kview_creating(fs->kview, node->ino, false);
	return a->outcome->err != 0 || created_succeeded(fs, node, a);
}

void
created_forget_winner(struct files *fs, const struct handle *ending)
{
	struct file *f = ending->file;
	const bool is_last = f->handles == ending && ending->next == NULL;

	if (!is_last || f->winner == 0)
		return;
	kview_unuse(fs->kview, f->winner);
	f->winner = 0;
}

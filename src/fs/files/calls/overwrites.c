/*
 * overwrites.c: see overwrites.h.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/posix_acl.h"
#include "files/calls/calls.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/content/content.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/readers.h"

/* ---- which files get new readers ---- */

/* What a command does to the path of one node. */
struct opening {
	struct files *files;
	uint64_t node;
	uint64_t new_dir; /* of a rename or link; 0: the node stays */
	const struct command *command;
	bool is_dir;
};

static struct audience_node
changed_node(struct store_txn *t, const struct opening *o)
{
	const struct command *c = o->command;
	struct slice acl = SLICE_EMPTY;
	struct attr a = {0};

	(void)tree_node_get(t, o->node, &a);
	if (c->kind == COMMAND_setxattr && posix_acl_valid(c->data)) {
		acl = c->data;
		a.mode = (a.mode & S_IFMT) | posix_acl_mode(acl);
	} else if (c->kind != COMMAND_removexattr) {
		(void)tree_xattr_get(t, o->node, slice_str(POSIX_ACL_ACCESS), &acl);
	}
	if (c->kind == COMMAND_setattr)
		given_to(&a, &(const struct given){c->flags, c->mode, c->uid, c->gid});
	return audience_node_of(&a, acl);
}

/* Does the command add readers to that path? */
static bool
opens_path(struct store_txn *t, const struct opening *o, const struct audience *path)
{
	struct audience to = {0};
	unsigned at = 0;
	bool grows;

	while (at < path->n && path->nodes[at].ino != o->node)
		at++;
	if (at == path->n)
		return false;
	if (o->new_dir != 0)
		tree_audience_of_dir(t, o->new_dir, &to);
	for (unsigned i = o->new_dir != 0 ? at : 0; i < path->n; i++)
		audience_add(&to, i == at ? changed_node(t, o) : path->nodes[i]);
	grows = audience_grows(path, &to, NULL, NULL);
	audience_fini(&to);
	return grows;
}

static bool
gains_readers(const struct opening *o, uint64_t file)
{
	struct slice name = SLICE_EMPTY;
	struct audience path = {0};
	struct store_txn *t;
	bool gains = false;

	if (!o->is_dir && file != o->node)
		return false;
	t = requests_view(o->files->rq);
	for (uint64_t dir = 0; !gains && tree_backlink_next(t, file, dir, name, &dir, &name);) {
		tree_audience_of_dir(t, dir, &path);
		audience_add(&path, tree_audience_node(t, file));
		gains = opens_path(t, o, &path);
	}
	store_abort(t);
	audience_fini(&path);
	return gains;
}

/* ---- forced commits ---- */

/* Is the draft, or its commit under way, to replace content that is still committed? */
static bool
overwrites_content(struct files *fs, const struct draft *d)
{
	if (d == NULL || !d->dirty || draft_error(d) != 0)
		return false;
	return (d->whole || (draft_is_committing(d) && !d->commit.adds)) &&
	    file_attr(fs, d->file).size != 0;
}

static bool
is_by_caller_or_ancestor(const struct draft *d, pid_t tid)
{
	const pid_t process = caller_process(tid);

	return process > 0 && (process == d->process || caller_was_run_by(process, d->process));
}

static void
force_commit(struct flusher *f, struct draft *d)
{
	f->forces = true;
	if (!draft_is_committing(d) && draft_only_cut(d) && d->failure.state != FAILURE_INCOMPLETE)
		commit_make_early(d); /* its writer still replaces the whole content */
	flusher_wait(f, d);
}

static void
force_if_opened(struct flusher *f, const struct opening *o, struct draft *d)
{
	if (overwrites_content(f->files, d) && is_by_caller_or_ancestor(d, f->tid) &&
	    gains_readers(o, kview_real(f->files->kview, d->file->node->ino)))
		force_commit(f, d);
}

/* ---- the new owner ---- */

/*
 * A draft whose deferred access must be committed before this call; or NULL.  The kernel has judged
 * the caller by that access.  A descendant is also shown it, so its cp -p would publish the old
 * content, and its own save would have the old group.
 */
static struct draft *
draft_for_new_owner(struct files *fs, fuse_req_t req, uint64_t ino, bool reads)
{
	const struct knode *node = kview_find(fs->kview, ino);
	const struct fuse_ctx *caller = fuse_req_ctx(req);
	struct draft *d;

	if (node == NULL || node->n_drafts == 0 || !requests_writable(fs->rq))
		return NULL;
	DL_FOREACH (node->file->drafts, d) {
		if (d->given.set == 0 || !overwrites_content(fs, d) ||
		    !is_by_caller_or_ancestor(d, caller->pid))
			continue;
		if (d->cred.uid != caller->uid)
			break;
		if ((reads || d->given.set != SETATTR_MODE) &&
		    d->process != caller_process(caller->pid))
			break;
	}
	return d;
}

static void
conclude_new_owner(struct flusher *f)
{
	if (f->req != NULL)
		f->owner_wait.resume(f->req, f->owner_wait.ino, f->owner_wait.flags, f->err);
}

static const struct flusher_type new_owner_type = {FLUSHER_NEW_OWNER, conclude_new_owner};

bool
overwrites_hold_open(struct files *fs, fuse_req_t req, uint64_t ino, int flags,
    overwrites_resume_fn *resume)
{
	struct draft *d = draft_for_new_owner(fs, req, ino, (flags & O_ACCMODE) != O_WRONLY);
	struct flusher *f;

	if (d == NULL || file_dead(d->file->node))
		return false;
	f = flusher_new(fs, &new_owner_type, req, NULL);
	f->owner_wait = (struct owner_wait){resume, ino, flags};
	force_commit(f, d);
	flusher_end(f, 0);
	return true;
}

/* ---- a command ---- */

struct call {
	struct flusher *flusher;
	struct opening opening;
};

/* If the caller is saving the file again, that commit decides instead. */
static bool
opens_failed_save(void *arg, uint64_t ino)
{
	struct call *call = arg;
	struct files *fs = call->flusher->files;
	const struct file *file;
	const struct draft *d;

	if (!gains_readers(&call->opening, ino))
		return false;
	file = file_find(fs, ino);
	for (d = file != NULL ? file->drafts : NULL; d != NULL; d = d->next) {
		if (overwrites_content(fs, d) && is_by_caller_or_ancestor(d, call->flusher->tid))
			return false;
	}
	return true;
}

/*
 * No user's failed save may prevent `chown -R root:root', with which an operator locks a tree.  The
 * kernel adds a mode to the chown of a set-user-ID file.
 */
static bool
gives_to_root(const struct command *c, const struct attr *a)
{
	if (c->kind != COMMAND_setattr || (c->flags & (SETATTR_UID | SETATTR_GID)) == 0)
		return false;
	if ((c->flags & SETATTR_MODE) != 0 && (c->mode & ~a->mode & ALLPERMS) != 0)
		return false;
	if ((c->flags & SETATTR_UID) != 0 && c->uid != 0)
		return false;
	return (c->flags & SETATTR_GID) == 0 || c->gid == 0;
}

static void
force_below(struct flusher *f, const struct opening *o)
{
	struct files *fs = f->files;
	const struct file *file = file_find(fs, f->command->ino);
	struct draft *d, *next;

	if (o->is_dir) {
		for (unsigned i = 0, left = fs->n_handles; left != 0 && i < LIMIT_HANDLES; i++) {
			if (fs->handles[i] == NULL)
				continue;
			left--;
			force_if_opened(f, o, fs->handles[i]->draft);
		}
	} else if (file != NULL && o->new_dir == 0) { /* flush_then() commits a moved file anyway */
		DL_FOREACH_SAFE (file->drafts, d, next)
			force_if_opened(f, o, d);
	}
}

static bool
wait_for_node(struct flusher *f, uint64_t node, uint64_t new_dir)
{
	struct call call = {f, {f->files, node, new_dir, &f->command->ereq.command}};
	struct attr a;
	int err;

	if (!requests_node(f->files->rq, node, &a))
		return true;
	call.opening.is_dir = S_ISDIR(a.mode);
	f->in_any_case = gives_to_root(call.opening.command, &a);
	err = f->in_any_case ? 0 :
	    unsynced_refuse(f->files, f->command, &a, opens_failed_save, &call);
	if (err != 0) {
		f->err = err;
		return false;
	}
	force_below(f, &call.opening);
	return true;
}

bool
overwrites_wait(struct flusher *f)
{
	const struct command *c = &f->command->ereq.command;
	struct draft *d;

	assert(f->req != NULL);
	if (c->kind == COMMAND_link)
		return wait_for_node(f, c->node, c->dir);
	if (c->kind == COMMAND_rename) {
		if (c->dir == c->dir2)
			return true;
		return wait_for_node(f, c->node, c->dir2) &&
		    (!(c->flags & RENAME_FLAG_EXCHANGE) || wait_for_node(f, c->node2, c->dir));
	}
	/* The same user's chmod can have left a mode in the draft, which the command would undo. */
	d = draft_for_new_owner(f->files, f->req, f->command->ino, false);
	if (d != NULL && d->cred.uid != fuse_req_ctx(f->req)->uid)
		force_commit(f, d);
	return !command_changes_access(c) || wait_for_node(f, c->node, 0);
}

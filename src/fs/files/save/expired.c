/*
 * expired.c: a TTL file that expires while it is open is created again by its next commit (T6).
 *
 * Nobody asked for an expiry, so unlike unlink(2) it is no reason to lose writes.  The kernel has
 * unlinked the old inode, so the new file gets another number, and becomes the old one's alias.
 *
 * A create sets only name, mode, owner and content.  A file that also had a lifetime of its own,
 * an ACL or a second name would come back as something else, so its writer gets ESTALE instead.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "base/posix_acl.h"
#include "base/reason.h"
#include "files/content/content.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "tree/permission.h"

static void
list_alias(struct files *fs, struct file *f, bool is_listed)
{
	if (is_listed == f->is_alias)
		return;
	f->is_alias = is_listed;
	if (is_listed)
		DL_APPEND2(fs->aliases, f, prev_alias, next_alias);
	else
		DL_DELETE2(fs->aliases, f, prev_alias, next_alias);
}

void
expired_watch(struct files *fs, struct file *f)
{
	const uint64_t ino = kview_real(fs->kview, f->node->ino);
	struct store_txn *t = requests_view(fs->rq);
	struct tree_life life;
	struct slice acl;

	/* The store may be ahead, and have lost the file already.  Then the last answer holds. */
	if (tree_life_get(t, ino, &life)) {
		f->has_ttl = life.kind == LIFE_TTL;
		f->can_recreate = !life.set &&
		    !tree_xattr_get(t, ino, slice_str(POSIX_ACL_ACCESS), &acl);
	} else if (f->has_ttl && tree_node_get(t, ino, &(struct attr){0})) {
		f->has_ttl = false;
	}
	store_abort(t);
	list_alias(fs, f, f->node->alias != 0);
}

void
expired_forget(struct files *fs, struct file *f)
{
	struct draft *d;

	list_alias(fs, f, false);
	free(f->expired);
	f->expired = NULL;
	DL_FOREACH (f->drafts, d) {
		version_drop(fs, d->account, d->expired);
		d->expired = NULL;
	}
}

static void
note_expired(struct files *fs, struct file *f, const struct change *c)
{
	struct version *content = past_find(fs, c->node, c->old.rev);
	struct attr attr = c->attr;
	struct draft *d;

	if (f->handles == NULL || f->expired != NULL)
		return;
	f->expired = calloc(1, sizeof(*f->expired));
	assert(f->expired != NULL);
	if (f->can_recreate && c->old.nlink == 1) {
		f->expired->dir = c->dir;
		memcpy(f->expired->name, c->name, sizeof(f->expired->name));
	}
	DL_FOREACH (f->drafts, d) {
		if (content != NULL && version_hold(fs, f, d->account, content) == 0)
			d->expired = content;
	}
	if (f->node->alias == 0)
		return;
	attr.ino = f->node->ino;
	kview_set_attr(fs->kview, &attr);
	kview_set_alias(fs->kview, attr.ino, 0);
	list_alias(fs, f, false);
}

static void
follow_change(struct files *fs, struct file *f, const struct change *c, bool expires)
{
	if (expires)
		note_expired(fs, f, c);
	else if (f->drafts != NULL)
		expired_watch(fs, f);
}

void
expired_applied(struct files *fs, const struct engine_applied *a)
{
	for (unsigned i = 0; i < a->outcome->n_changes; i++) {
		const struct change *c = &a->outcome->changes[i];
		const bool expires = a->command->kind == COMMAND_expire &&
		    c->kind == CHANGE_UNLINK && c->node == a->command->node;
		struct file *f, *next;

		if (!expires && c->kind != CHANGE_ATTR && c->kind != CHANGE_RENAME)
			continue;
		f = file_find(fs, c->node);
		if (f != NULL)
			follow_change(fs, f, c, expires);
		DL_FOREACH_SAFE2 (fs->aliases, f, next, next_alias) {
			if (f->node->alias == c->node)
				follow_change(fs, f, c, expires);
		}
	}
}

static void
follow_jump(struct files *fs, struct file *f, const struct change *c)
{
	struct store_txn *t;

	if (!f->has_ttl)
		return;
	/* A file that has its name may have replaced it on purpose, so the descriptor fails. */
	t = requests_view(fs->rq);
	f->can_recreate &= tree_name_ino(t, c->dir, slice_str(c->name)) == 0;
	store_abort(t);
	note_expired(fs, f, c);
}

/* A checkpoint hides why a TTL file is gone.  Nobody on this host could refresh it meanwhile. */
void
expired_jumped(struct files *fs, const struct change *c)
{
	struct file *f, *next;

	if (c->kind != CHANGE_UNLINK || c->attr.nlink != 0)
		return;
	f = file_find(fs, c->node);
	if (f != NULL)
		follow_jump(fs, f, c);
	DL_FOREACH_SAFE2 (fs->aliases, f, next, next_alias) {
		if (f->node->alias == c->node)
			follow_jump(fs, f, c);
	}
}

int
expired_refuse(const struct file *f)
{
	reason_note(0, SLICE_EMPTY, f->node->ino, -ESTALE,
	    "the file's TTL ran out while it was open, and it cannot be created as it was; open "
	    "the file again");
	return -ESTALE;
}

int
expired_error(struct files *fs, const struct draft *d)
{
	const struct expired *e = d->file->expired;
	const bool has_content = d->whole || d->base != NULL || d->expired != NULL;

	if (e == NULL || (has_content && e->dir != 0 && requests_life(fs->rq, e->dir) == LIFE_TTL))
		return 0;
	return expired_refuse(d->file);
}

int
expired_finish(struct files *fs, struct draft *d, const struct outcome *outcome)
{
	struct file *f = d->file;
	struct attr attr = outcome->attr;
	const int err = outcome->err;

	if (err == -ENOENT || err == -EACCES || err == -EPERM || err == -EISDIR || err == -ELOOP)
		return -ESTALE; /* the next heartbeat would fare no better, and should fail */
	if (err != 0)
		return err;
	draft_rebase_handles(d, attr.rev); /* the content is the writer's own (F4) */
	attr.ino = outcome->ino;
	kview_created(fs->kview, f->node->ino, &attr);
	kview_wait(fs->kview, f->node->ino, outcome->rev); /* for close_reply() */
	expired_forget(fs, f);
	expired_watch(fs, f);
	return 0;
}

void
expired_carry(struct carry *c, struct file *f)
{
	if (!carry_more(c, f->expired != NULL))
		return;
	if (f->expired == NULL)
		f->expired = calloc(1, sizeof(*f->expired));
	assert(f->expired != NULL);
	carry_u64(c, &f->expired->dir);
	carry_text(c, f->expired->name, sizeof(f->expired->name));
}

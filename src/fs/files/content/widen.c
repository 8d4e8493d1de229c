/*
 * widen.c: see widen.h.
 */
#include "config.h"

#include <assert.h>
#include <unistd.h>

#include "base/posix_acl.h"
#include "files/content/content.h"
#include "files/open/open.h"
#include "files/open/table.h"

/* Is the draft of the caller's user, and has it truncated content that is still committed?  A
 * commit that is under way precedes the change of access anyway. */
static bool
can_defer(struct files *fs, fuse_req_t req, const struct draft *d)
{
	if (d->cred.uid != fuse_req_ctx(req)->uid || draft_is_committing(d))
		return false;
	if ((draft_phase(d) & DRAFT_TRUNCATED) == 0)
		return false;
	return file_attr(fs, d->file).size != 0;
}

static struct draft *
truncating_draft(struct files *fs, fuse_req_t req, uint64_t ino)
{
	struct draft *d = draft_of(fs, req, ino);

	return d != NULL && can_defer(fs, req, d) ? d : NULL;
}

/* A script runs chmod(1) between its redirection and its first write.  A forced commit would empty
 * the file (F11), and a validator would reject that. */
static struct draft *
draft_for_mode(struct files *fs, fuse_req_t req, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);
	struct draft *d = truncating_draft(fs, req, ino);

	if (d != NULL || node == NULL || node->n_drafts == 0)
		return d;
	DL_FOREACH (node->file->drafts, d) {
		if (d->n_open == 0 || draft_error(d) != 0 || !draft_only_cut(d))
			continue;
		if (can_defer(fs, req, d) &&
		    caller_was_run_by(caller_process(fuse_req_ctx(req)->pid), d->process))
			break;
	}
	return d;
}

static void
keep_mode(struct draft *d, uint32_t mode)
{
	assert(!draft_is_committing(d)); /* which would borrow the ACL */
	d->given.set |= SETATTR_MODE;
	d->given.mode = mode;
}

/* The part of the mode that applies at once.  A descendant's chmod may be meant for other programs,
 * so it waits only if it adds readers, and its write permissions never wait. */
static uint32_t
immediate_mode(struct files *fs, fuse_req_t req, const struct draft *d, uint32_t mode)
{
	const struct attr a = file_attr(fs, d->file);

	if (d->process == caller_process(fuse_req_ctx(req)->pid) || widen_acl(d).len != 0)
		return mode & a.mode;
	if ((mode & ~a.mode & (S_IRUSR | S_IRGRP | S_IROTH)) == 0)
		return mode;
	return mode & (a.mode | S_IWUSR | S_IWGRP | S_IWOTH);
}

static struct slice
committed_acl(struct files *fs, const struct attr *a, uint8_t copy[LIMIT_XATTR_VALUE])
{
	struct store_txn *t = requests_view(fs->rq);
	struct slice acl;

	acl = tree_xattr_get(t, a->ino, slice_str(POSIX_ACL_ACCESS), &acl) ? slice_copy(copy, acl) :
	    posix_acl_of_mode(a->mode, copy);
	store_abort(t);
	return acl;
}

/* The draft's waiting mode, without what the command or its ACL would take away. */
static uint32_t
narrowed_mode(struct files *fs, const struct draft *d, const struct command *c, struct slice acl)
{
	const struct attr a = file_attr(fs, d->file);
	uint8_t bytes[LIMIT_XATTR_VALUE], copy[LIMIT_XATTR_VALUE];
	const uint32_t mode = (d->given.mode & (S_ISUID | S_ISGID | S_ISVTX)) |
	    posix_acl_mode(posix_acl_narrow(posix_acl_of_mode(d->given.mode, bytes), acl, copy));

	if (c->kind == COMMAND_setattr)
		return mode & c->mode;
	/* The group's bits are the mask of entries that the new ACL may lack. */
	if (!posix_acl_is_minimal(committed_acl(fs, &a, bytes)))
		return mode & (a.mode | ~(uint32_t)S_IRWXG);
	return mode;
}

/* A forced commit precedes the command, and may be refused.  So a waiting mode stays until the
 * command is sent. */
void
widen_supersede(struct files *fs, struct submission *p, struct slice acl)
{
	const struct knode *node = kview_find(fs->kview, p->ino);
	struct draft *d = node != NULL && node->file != NULL ? node->file->drafts : NULL;

	p->replaces_mode = true;
	for (; d != NULL; d = d->next) {
		if ((d->given.set & SETATTR_MODE) == 0)
			continue;
		if (d->acl.len != 0 || !posix_acl_valid(acl))
			d->given.set &= ~(uint32_t)SETATTR_MODE;
		else
			d->given.mode = narrowed_mode(fs, d, &p->ereq.command, acl);
	}
}

void
widen_defer_mode(struct files *fs, struct submission *p)
{
	struct draft *d = draft_for_mode(fs, p->req, p->ino);
	const bool has_acl = widen_acl(d).len != 0;
	const uint32_t mode = p->ereq.command.mode;
	const uint32_t narrowed = d != NULL ? immediate_mode(fs, p->req, d, mode) : mode;

	if (narrowed == mode && !has_acl) {
		uint8_t minimal[LIMIT_XATTR_VALUE];

		widen_supersede(fs, p, posix_acl_of_mode(mode, minimal));
		return;
	}
	draft_take_back(d->file->node, SETATTR_MODE);
	if (!has_acl)
		buf_reset(&d->acl);
	keep_mode(d, mode);
	p->ereq.command.mode = narrowed;
}

static bool
could_read(struct files *fs, const struct attr *a, uint32_t uid, uint32_t gid)
{
	const struct tree_user user = {.privileged = uid == 0, .uid = uid, .gid = gid};
	uint8_t acl[LIMIT_XATTR_VALUE];

	return permission_granted(a, committed_acl(fs, a, acl), &user, R_OK);
}

void
widen_defer_owner(struct files *fs, fuse_req_t req, uint64_t ino, struct command *c)
{
	const uint32_t set = c->flags & (SETATTR_UID | SETATTR_GID);
	/* Root's chown cannot fail later for lack of permission, and take the content with it. */
	struct draft *d = set != 0 && fuse_req_ctx(req)->uid == 0 ? truncating_draft(fs, req, ino) :
	    NULL;
	bool admits_user, admits_group;
	struct attr a;

	if (d == NULL)
		return;
	a = file_attr(fs, d->file);
	admits_user = (set & SETATTR_UID) && c->uid != a.uid &&
	    !could_read(fs, &a, c->uid, UINT32_MAX);
	admits_group = (set & SETATTR_GID) && c->gid != a.gid &&
	    !could_read(fs, &a, UINT32_MAX, c->gid);
	if (!admits_user && !admits_group)
		return;
	d->given.set |= set;
	d->given.uid = set & SETATTR_UID ? c->uid : d->given.uid;
	d->given.gid = set & SETATTR_GID ? c->gid : d->given.gid;
	c->uid = a.uid;
	c->gid = a.gid;
}

void
widen_take_over(struct files *fs, fuse_req_t req, uint64_t ino, struct command *c)
{
	const struct file *f = file_find(fs, ino);
	struct draft *d;

	if (f == NULL || !(c->flags & SETATTR_UID) || fuse_req_ctx(req)->uid != 0)
		return;
	DL_FOREACH (f->drafts, d) {
		const uint32_t set = d->given.set & ~c->flags;

		if (set == 0 || draft_is_committing(d) || file_attr(fs, f).size != 0)
			continue;
		c->flags |= set;
		c->mode = set & SETATTR_MODE ? machine_written_mode(d->given.mode, false) : c->mode;
		c->gid = set & SETATTR_GID ? d->given.gid : c->gid;
	}
}

bool
widen_is_permitted(const struct draft *d)
{
	const struct handle *h;

	/* After a lost create race or an expiry, the commit is not to the file that was opened. */
	if (d->file->node->alias != 0 || d->file->expired != NULL)
		return false;
	DL_FOREACH (d->file->handles, h) {
		if (h->draft == d && (h->flags & HANDLE_PERMITTED) != 0)
			return true;
	}
	return false;
}

bool
widen_permit_create(fuse_req_t req, const struct knode *node, const struct command *c)
{
	struct handle *h;

	if (node == NULL || !node->is_deferred || node->file == NULL)
		return false;
	if ((c->flags & (SETATTR_UID | SETATTR_GID)) == 0 || fuse_req_ctx(req)->uid != 0)
		return false;
	DL_FOREACH (node->file->handles, h)
		h->flags |= h->creator ? HANDLE_PERMITTED : 0;
	return true;
}

struct slice
widen_defer_acl(struct files *fs, fuse_req_t req, uint64_t ino, uint32_t mode, struct slice acl,
    uint8_t copy[LIMIT_XATTR_VALUE])
{
	struct draft *d = truncating_draft(fs, req, ino);
	uint8_t bytes[LIMIT_XATTR_VALUE];
	struct slice old;
	struct attr a;

	if (d == NULL)
		return SLICE_EMPTY;
	a = file_attr(fs, d->file);
	old = committed_acl(fs, &a, bytes);
	if (slice_eq(posix_acl_narrow(acl, old, copy), acl) && !widen_is_pending(fs, d))
		return SLICE_EMPTY;
	draft_take_back(d->file->node, SETATTR_MODE);
	buf_reset(&d->acl);
	buf_raw(&d->acl, acl.ptr, acl.len);
	assert(buf_error(&d->acl) == 0);
	keep_mode(d, mode);
	return posix_acl_narrow(old, acl, copy);
}

struct slice
widen_acl(const struct draft *d)
{
	return d != NULL && (d->given.set & SETATTR_MODE) ? buf_slice(&d->acl) : SLICE_EMPTY;
}

bool
widen_is_pending(struct files *fs, const struct draft *d)
{
	return d->given.set != 0 && file_attr(fs, d->file).size != 0;
}

bool
widen_refuses_reader(struct files *fs, fuse_req_t req, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);
	const struct draft *d = node != NULL && node->n_drafts > 0 ? node->file->drafts : NULL;
	uint8_t acl[LIMIT_XATTR_VALUE];
	struct tree_user user;
	struct attr a;

	while (d != NULL && !widen_is_pending(fs, d))
		d = d->next;
	if (d == NULL)
		return false;
	a = file_attr(fs, d->file);
	user = credentials_user(req);
	return user.uid != a.uid &&
	    !permission_granted(&a, committed_acl(fs, &a, acl), &user, R_OK);
}

/*
 * read.c: what is read through a handle.
 */
#include "config.h"

#include <errno.h>

#include "files/calls/calls.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/mapping/mapping.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

size_t
read_part(uint64_t at, size_t len, uint64_t off, size_t size, size_t *ret_from)
{
	uint64_t end = off + size;

	if (off >= at + len || end <= at)
		return 0;
	*ret_from = off > at ? (size_t)(off - at) : 0;
	if (end > at + len)
		end = at + len;
	return (size_t)(end - (at + *ret_from));
}

/* Does it show the empty file of its deferred create?  Its appends can outlast a lost race. */
static bool
shows_no_file(const struct handle *h, const struct draft *own)
{
	const bool appends = own != NULL && draft_phase(own) == DRAFT_APPEND &&
	    !draft_is_committing(own);

	return h->node->is_deferred || (h->node->alias != 0 && appends);
}

/*
 * F4: from now on the handle commits only over what it has read.  Of a copy that
 * its process writes, that is the version which was copied; also when it has been sent.
 */
static void
note_read(struct handle *h, const struct draft *own, const struct version *committed)
{
	uint64_t rev = own == NULL || (!own->whole && own->base == NULL) ? committed->rev
	    : own->whole ? own->rev : own->base->rev;

	if (own != NULL && own->whole && !own->parts.copy)
		return;
	if (rev == 0 && own != NULL && own->sent.parts.copy)
		rev = own->sent.rev;
	if (file_dead(h->node) || (rev == 0 && !h->has_read && !shows_no_file(h, own)))
		return; /* it is removed, or shows its own commit */
	handle_note_read(h, rev);
}

/* Are there drafts, or commits of this host, that who reads may have to find? */
static bool
is_touched(const struct handle *h)
{
	return h->node->n_drafts > 0 ||
	    (h->pin != NULL && h->pin->rev < h->file->written_rev);
}

/*
 * What is committed, by the version that the handle shows.  What its process has
 * committed it reads by its other descriptors, too; but who reads on where he has
 * stopped reads on in the same version.
 */
static int
read_committed(struct files *fs, struct handle *h, const struct read *r, pid_t process,
    struct slice *ret)
{
	bool reads_on = r->off != 0 && r->off == h->read_to;

	if (h->pin != NULL && h->pin->rev < h->file->written_rev &&
	    h->file->writer == process && !reads_on)
		handle_refresh(fs, h);
	if (!handle_pin(fs, h)) {
		handle_refused(fs, h, -ENOMEM);
		return -ENOMEM;
	}
	handle_follow_growth(fs, h, r->off);
	*ret = slice_of(h->pin->bytes, h->pin->size);
	return 0;
}

static void
move_growth(struct files *fs, struct handle *h, uint64_t committed_size)
{
	struct draft *d = h->draft;
	const uint32_t size = d->parts.size;
	int err;

	if (committed_size >= size) {
		draft_drop(fs, d);
		draft_settle(d);
		return;
	}
	draft_clear(fs, d); /* a release must still commit the growth */
	if ((err = draft_truncate(fs, h, size)) != 0)
		save_discard(fs, d, err);
}

static bool
can_refill(const struct draft *d)
{
	const bool is_copy_of_version = d->base != NULL && d->rev != 0;

	return is_copy_of_version && !draft_is_committing(d) && !d->parts.added;
}

/*
 * Programs grow a file, by ftruncate or by writing its last byte, before they map and lock it.  The
 * copy in that draft would hide what other holders of the lock commit later (L8).
 */
static void
draft_follow(struct files *fs, struct handle *h, bool is_reader, bool fills_pages)
{
	struct draft *d = h->draft;
	struct version *v;
	struct attr now;

	if (d == NULL || h->wrote != d->generation || draft_phase(d) != DRAFT_PATCH)
		return;
	now = file_attr(fs, d->file);
	if (now.rev <= d->rev)
		return;
	/* F4: another program's page fault must not move a writer that has used read(2). */
	if (draft_only_grows(d) && (is_reader || !h->has_read || h->mapping.is_mapped)) {
		move_growth(fs, h, now.size);
	} else if (fills_pages && can_refill(d) && (v = version_pin(fs, h)) != NULL) {
		draft_refill(fs, d, v);
		version_drop(fs, h->account, v);
	}
}

/* The page cache is filled from, and written to, the drafts of all handles. */
static void
follow_commits(struct files *fs, const struct handle *reader, const struct read *r)
{
	struct handle *h;

	DL_FOREACH (reader->file->handles, h) {
		if (r->paged || h == reader)
			draft_follow(fs, h, h == reader,
			    r->paged && h->draft == mapped_shown(h->file));
	}
}

/* A mapping's pages can be in another's draft. */
static const struct draft *
draft_to_read(const struct handle *h, const struct read *r)
{
	const struct draft *d = NULL;

	if (r->paged)
		d = mapped_shown(h->file);
	else if (h->mapping.is_mapped && !h->draft->dirty)
		d = mapped_pages_beside(h);
	return d != NULL ? d : h->draft;
}

/*
 * A holder reads what earlier holders wrote, while a reader in mid-file keeps its version.  Returns
 * true if the caller has acquired a lock since the handle's last read.
 */
static bool
start_over(struct files *fs, struct handle *h, const struct read *r)
{
	const pid_t tid = fuse_req_ctx(r->req)->pid;
	const bool has_acquired = holders_acquired_since_read(fs, h, tid);

	if (!r->paged)
		save_before_use(fs, h, tid, has_acquired);
	if (has_acquired && !r->paged)
		timed_out_restart(fs, h);
	if (has_acquired)
		handle_refresh(fs, h);
	return has_acquired;
}

int
read_parts(struct files *fs, struct handle *h, const struct read *r,
    struct iovec ret[SHOWN_PARTS])
{
	struct asker who = {NULL, 0, caller_was_run_by, credentials_in_group};
	const struct version *committed;
	bool own, has_acquired;
	size_t at = 0, begin, n;
	struct shown_base v = {0};
	struct shown s;
	int n_iov = 0, err = 0;
	const bool starts_over = r->off == 0 || r->paged || (h->writes && r->off != h->read_to);

	has_acquired = starts_over && start_over(fs, h, r);
	if (created_refuses_read(fs, r->req, h, r->paged)) /* start_over() may have joined it */
		return -EACCES;
	if (r->paged)
		reading_pages(fs, h);
	else
		reading_plain(fs, h, r->off);
	/* F4: without a lock, a writer that has read stays on that version. */
	if (starts_over && h->node->n_drafts > 0 && (r->paged || has_acquired || !h->has_read))
		follow_commits(fs, h, r);
	who.through = draft_to_read(h, r);
	own = who.through != NULL && who.through->dirty;
	if (!own && is_touched(h)) {
		who.process = caller_process(fuse_req_ctx(r->req)->pid);
		(void)requests_attr(fs->rq, h->ino, &v.attr);
	}
	if (!own || !who.through->whole)
		err = read_committed(fs, h, r, who.process, &v.content);
	if (err != 0)
		return err;
	committed = h->pin;
	if (r->paged && h->writes && committed != NULL) {
		committed = mapped_version(fs, h);
		v.content = slice_of(committed->bytes, committed->size);
	}
	if (fs->rq->strict && h->pin != NULL)
		v.strict_rev = h->pin->rev;
	shown(&v, h->file->drafts, &who, &s);
	if (h->draft == NULL || s.own != h->draft)
		announce_look(fs, h->node, fuse_req_ctx(r->req)->pid);
	if (r->paged)
		mapped_note_read(fs, h, s.own);
	/* F4: a later page fault does not mean that the program has read everything again. */
	if (h->writes && (s.own == NULL || s.own == h->draft) &&
	    (!r->paged || !h->has_read || has_acquired))
		note_read(h, s.own, committed);
	for (int i = 0; i < SHOWN_PARTS; i++) {
		n = read_part(at, s.parts[i].len, r->off, r->size, &begin);
		if (n > 0)
			ret[n_iov++] = (struct iovec){
			    (char *)s.parts[i].ptr + begin, n};
		at += s.parts[i].len;
	}
	h->read_to = s.own != NULL && s.own != h->draft ? 0
	    : r->off + r->size < at ? r->off + r->size : at;
	return n_iov;
}

bool
file_shown(struct files *fs, fuse_req_t req, uint64_t ino, const struct handle *h,
    struct shown *ret)
{
	const struct knode *node = kview_find(fs->kview, ino);
	struct asker who = {NULL, 0, caller_was_run_by, credentials_in_group};
	const struct draft *all = NULL;
	struct shown_base v;
	struct attr real;

	if (!requests_attr(fs->rq, ino, &v.attr))
		return false;
	/* An alias has the content of another node, whose changes are not replayed to it. */
	if (node != NULL && node->alias != 0 && requests_node(fs->rq, node->alias, &real))
		v.attr.size = real.size;
	v.content = slice_of(NULL, v.attr.size);
	v.strict_rev = fs->rq->strict ? v.attr.rev : 0;
	if (node != NULL && node->n_drafts > 0) {
		all = node->file->drafts;
		who.through = h != NULL ? h->draft : NULL;
		who.process = caller_process(fuse_req_ctx(req)->pid);
	}
	shown(&v, all, &who, ret);
	if (ret->own == NULL)
		announce_look(fs, node, fuse_req_ctx(req)->pid);
	else
		times_show(fs, (struct draft *)ret->own, &v.attr, &ret->attr);
	return true;
}

void
file_entry(struct files *fs, fuse_req_t req, const struct attr *attr,
    struct fuse_entry_param *ret)
{
	const struct knode *node = kview_find(fs->kview, attr->ino);
	struct shown s;

	if (node != NULL && node->n_drafts > 0 && file_shown(fs, req, attr->ino, NULL, &s))
		attr = &s.attr;
	reply_entry_of(fs->rq, attr, ret);
}

void
file_reply(struct files *fs, fuse_req_t req, uint64_t ino, const struct handle *h,
    bool changed)
{
	struct shown s;

	if (file_shown(fs, req, ino, h, &s))
		reply_found(fs->rq, req, &s.attr, changed);
	else
		reply_errno(req, -ENOENT);
}

/*
 * edit.c: writes, truncations and attributes change the content of a draft.
 *
 * It begins as a copy of what the process is shown, or as nothing where the file was
 * truncated, or holds only what is to be appended.  Its memory belongs to the
 * account of who has opened the file.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/upcalls.h"

static int begin_whole(struct files *, struct handle *);
static void lay_draft(struct files *, struct handle *);
static int absorb_tail(struct files *, struct draft *);
static int extend_draft(struct files *, struct draft *, uint64_t size);
static void note_written(struct files *, struct handle *);

void
draft_init_content(struct draft *d)
{
	d->generation = 1;
	buf_init(&d->bytes, LIMIT_FILE_MAX);
	buf_init(&d->acl, LIMIT_XATTR_VALUE);
}

void
draft_fini_content(struct files *fs, struct draft *d)
{
	assert(!d->dirty && d->base == NULL);
	parts_free(fs, d->account, &d->sent.parts);
	buf_fini(&d->bytes);
	buf_fini(&d->acl);
}

/* ---- content ---- */

void
draft_continue(struct files *fs, const struct handle *h, bool appends)
{
	if (draft_phase(h->draft) == DRAFT_KEPT && (appends || h->wrote != h->draft->generation))
		draft_drop(fs, h->draft);
}

int
draft_write(struct files *fs, struct handle *h, const char *bytes, size_t size,
    uint64_t off)
{
	struct draft *d = h->draft;
	const enum draft_phase from = draft_phase(d);
	int err;

	if (off + size > files_max_size(fs))
		return -EFBIG;
	err = begin_whole(fs, h);
	if (err == 0 && off + size > d->bytes.len - d->tail)
		err = absorb_tail(fs, d);
	if (err == 0)
		err = extend_draft(fs, d, off + size);
	if (err == 0)
		err = parts_add(fs, d->account, &d->parts, off, off + size);
	if (err != 0)
		return err;
	memcpy(d->bytes.ptr + off, bytes, size);
	note_written(fs, h);
	draft_check(d, DRAFT_ON_WRITE, from);
	return 0;
}

static uint64_t
whole_size(struct files *fs, const struct draft *d)
{
	if (d->whole)
		return d->bytes.len;
	return (d->base != NULL ? d->base->size : file_attr(fs, d->file).size) +
	    draft_sent(d).len + d->bytes.len;
}

int
draft_append(struct files *fs, struct handle *h, const char *bytes, size_t size)
{
	struct draft *d = h->draft;
	const enum draft_phase from = draft_phase(d);
	bool adds = (h->flags & O_APPEND) != 0; /* else fcntl(2) has said so */
	uint64_t end;
	int err = 0;

	if (d->given.set != 0) /* that goes with parts */
		err = begin_whole(fs, h);
	else
		lay_draft(fs, h);
	if (err != 0)
		return err;
	end = whole_size(fs, d);
	if (end + size > files_max_size(fs))
		return -EFBIG;
	if (!account_may_hold(fs, d->account, size))
		return -ENOSPC;
	if (!adds)
		err = absorb_tail(fs, d);
	if (err == 0 && !adds && d->whole)
		err = parts_add(fs, d->account, &d->parts, end, end + size);
	if (err != 0)
		return err;
	buf_raw(&d->bytes, bytes, size);
	if (buf_error(&d->bytes) != 0)
		return buf_error(&d->bytes);
	account_hold(fs, d->account, size);
	d->tail += adds ? size : 0;
	d->parts.added = true;
	note_written(fs, h);
	draft_check(d, DRAFT_ON_APPEND, from);
	return 0;
}

int
draft_resize(struct files *fs, struct handle *h, uint64_t size)
{
	struct draft *d = h->draft;
	const enum draft_phase from = draft_phase(d);
	int err = 0;

	if (size == 0 && !d->whole) {
		account_let_go(fs, d->account, d->bytes.len);
		buf_reset(&d->bytes);
		d->whole = true;
	} else {
		err = begin_whole(fs, h);
	}
	if (err == 0 && size > d->bytes.len)
		err = absorb_tail(fs, d);
	if (err != 0)
		return err;
	if (size == 0) {
		d->cut_rev = file_attr(fs, d->file).rev;
		d->cut_behind = draft_is_committing(d);
		d->cutter = h;
		locked_writes_writing(h, true);
	}
	if (size < d->bytes.len || size == 0) {
		d->parts.all = true;
		d->tail = 0;
	} else if (size > d->bytes.len) {
		d->parts.size = (uint32_t)size;
	}
	err = extend_draft(fs, d, size);
	if (err != 0)
		return err;
	account_let_go(fs, d->account, d->bytes.len - (size_t)size);
	d->bytes.len = (size_t)size;
	note_written(fs, h);
	draft_check(d, size == 0 ? DRAFT_ON_EMPTY : DRAFT_ON_RESIZE, from);
	if (size != 0 && h->written)
		kept_schedule(fs, d); /* it may complete a heartbeat */
	return 0;
}

void
draft_begin_truncated(const struct handle *h)
{
	h->draft->cutter = h;
}

void
draft_date_truncation(struct draft *d, uint64_t rev)
{
	d->cut_rev = rev;
}

void
draft_forget_cutter(struct draft *d, const struct handle *h)
{
	const enum draft_phase from = draft_phase(d);

	if (d->cutter == h)
		d->cutter = NULL;
	draft_check(d, DRAFT_ON_RELEASE, from);
}

/* The commit sends only the parts, so the bytes around them can be those of a later version. */
void
draft_refill(struct files *fs, struct draft *d, struct version *v)
{
	size_t at = 0;

	assert(draft_phase(d) == DRAFT_PATCH && !draft_is_committing(d));
	if (v->size < d->base->size || extend_draft(fs, d, v->size) != 0)
		return;
	for (unsigned i = 0; i <= d->parts.n && at < v->size; i++) {
		const size_t end = i < d->parts.n ? MIN(d->parts.at[i].from, v->size) : v->size;

		memcpy(d->bytes.ptr + at, v->bytes + at, end - at);
		at = i < d->parts.n ? d->parts.at[i].to : end;
	}
	if (draft_is_guarded(d)) /* its writes may depend on the old version (F4) */
		return;
	version_drop(fs, d->account, d->base);
	version_share(d->base = v, d->account);
	d->rev = v->rev;
}

void
draft_unpin(struct files *fs, const struct draft *d)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h)
		if (h->draft == d && h->wrote > d->n_committed) {
			version_drop(fs, h->account, h->pin);
			h->pin = NULL;
		}
}

void
draft_drop(struct files *fs, struct draft *d)
{
	if (!draft_is_committing(d))
		locked_writes_forget(fs, d, UINT64_MAX);
	draft_clear(fs, d);
}

void
draft_clear(struct files *fs, struct draft *d)
{
	const enum draft_phase from = draft_phase(d);

	if (d->dirty) {
		announce_dropped(fs, d);
		page_cache_outdate(d->file);
	}
	if (d->dirty && d->whole && !draft_only_grows(d))
		(void)unsynced_mark(fs, d, MAX(d->cut_rev, d->rev), NULL);
	draft_unpin(fs, d);
	d->cutter = NULL;
	account_let_go(fs, d->account, d->bytes.len);
	buf_fini(&d->bytes);
	buf_init(&d->bytes, LIMIT_FILE_MAX);
	parts_free(fs, d->account, &d->parts);
	d->whole = false;
	d->tail = 0;
	d->given.set = 0;
	draft_set_dirty(fs, d, false);
	version_drop(fs, d->account, d->base);
	d->base = NULL;
	draft_check(d, DRAFT_ON_DROP, from);
}

void
draft_touch(struct files *fs, struct draft *d)
{
	const enum draft_phase from = draft_phase(d);

	if (!d->dirty)
		d->generation++;
	draft_set_dirty(fs, d, true);
	draft_check(d, DRAFT_ON_SET, from);
	kept_schedule(fs, d); /* it is committed soon, if nothing is written */
}

void
draft_set_dirty(struct files *fs, struct draft *d, bool dirty)
{
	if (d->dirty == dirty)
		return;
	d->dirty = dirty;
	if (dirty) {
		kview_draft_begins(fs->kview, d->file->node->ino);
	} else {
		kview_draft_ends(fs->kview, d->file->node->ino);
		kept_unschedule(fs, d);
		d->shown_ns = 0;
	}
}

static void
lay_on_expired(struct draft *d)
{
	if (d->base != NULL || d->whole || d->expired == NULL)
		return;
	d->base = d->expired;
	version_share(d->base, d->account);
}

int
draft_fill_expired(struct files *fs, struct draft *d)
{
	int err;

	lay_on_expired(d);
	err = draft_fill(fs, d);
	return err != 0 ? err : absorb_tail(fs, d);
}

/*
 * It lies on what the handle shows: on what is committed, unless it goes over what was
 * read (F4), and its process has written nothing since.  Where too much is held, on
 * nothing: it is judged by what is there.
 */
static void
lay_draft(struct files *fs, struct handle *h)
{
	struct draft *d = h->draft;

	lay_on_expired(d);
	if (d->base != NULL || d->whole)
		return;
	if (!h->has_read || h->mapping.is_mapped || (h->pin != NULL && h->pin->rev < h->base_rev))
		handle_refresh(fs, h);
	if (!handle_pin(fs, h))
		return;
	d->base = h->pin;
	version_share(d->base, d->account);
}

/* What is written anywhere needs the whole content. */
static int
begin_whole(struct files *fs, struct handle *h)
{
	struct draft *d = h->draft;

	if (d->cutter == h && !d->dirty) /* others have written since: not any more */
		d->whole = d->parts.all = true;
	lay_draft(fs, h);
	return draft_fill(fs, d);
}

int
draft_fill(struct files *fs, struct draft *d)
{
	const enum draft_phase from = draft_phase(d);
	struct slice sent = draft_sent(d);
	struct buf appended = d->bytes;
	uint32_t end;

	if (d->whole)
		return 0;
	if (d->base == NULL || !account_may_hold(fs, d->account, d->base->size))
		return -ENOSPC;
	buf_init(&d->bytes, LIMIT_FILE_MAX);
	buf_raw(&d->bytes, d->base->bytes, d->base->size);
	end = (uint32_t)d->bytes.len;
	buf_raw(&d->bytes, sent.ptr, sent.len);
	buf_raw(&d->bytes, appended.ptr, appended.len);
	account_hold(fs, d->account, d->bytes.len - appended.len);
	buf_fini(&appended);
	d->whole = d->parts.copy = true;
	d->rev = d->commit.adds ? 0 : d->base->rev;
	(void)parts_add(fs, d->account, &d->parts, end, d->bytes.len - d->tail);
	draft_check(d, DRAFT_ON_FILL, from);
	return buf_error(&d->bytes);
}

/* What was appended stays where it is, from now on. */
static int
absorb_tail(struct files *fs, struct draft *d)
{
	size_t end = d->bytes.len, tail = d->tail;

	d->tail = 0;
	return d->whole ? parts_add(fs, d->account, &d->parts, end - tail, end) : 0;
}

static int
extend_draft(struct files *fs, struct draft *d, uint64_t size)
{
	uint8_t *zeros;
	size_t by;

	if (size <= d->bytes.len)
		return 0;
	by = (size_t)size - d->bytes.len;
	if (!account_may_hold(fs, d->account, by))
		return -ENOSPC;
	zeros = buf_grow(&d->bytes, by);
	if (zeros == NULL)
		return buf_error(&d->bytes);
	memset(zeros, 0, by);
	account_hold(fs, d->account, by);
	return 0;
}

static void
note_written(struct files *fs, struct handle *h)
{
	struct draft *d = h->draft;

	locked_writes_writing(h, false);
	draft_set_dirty(fs, d, true);
	owed_writing(h, ++d->generation);
	h->wrote = d->generation;
	d->wrote_at = fs->n_grants;
	d->keep_times = false;
	d->shown_ns = 0;
	draft_recover(d, FAILURE_ON_WRITE);
	if (h->node->deferred != NULL)
		kview_set_times(fs->kview, h->ino, false);
}

/* ---- who has written ---- */

void
draft_note_writer(struct files *fs, struct draft *d, uint64_t owner)
{
	int i;

	if (!draft_has_writer(d, owner)) {
		for (i = 0; i < WRITERS && d->writers[i] != 0; i++)
			;
		if (i == WRITERS || owner == 0)
			d->many_writers = true;
		else
			d->writers[i] = owner;
	}
	kept_schedule(fs, d);
}

void
draft_involve(struct handle *h)
{
	h->wrote = h->draft->generation;
}

void
draft_involve_all(struct draft *d)
{
	struct handle *h;

	d->generation++;
	DL_FOREACH (d->file->handles, h) {
		if (h->draft == d)
			draft_involve(h);
	}
}

void
draft_excuse(struct handle *h)
{
	h->wrote = 0;
}

/* ---- conditions of its commits ---- */

void
draft_expect(struct draft *d, uint64_t rev)
{
	d->expects = true;
	d->expect_rev = rev;
}

void
draft_set_token(struct draft *d, uint64_t token)
{
	d->token = token;
}

/* ---- attributes ---- */

struct draft *
draft_of(struct files *fs, fuse_req_t req, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);
	struct draft *d = node == NULL || node->file == NULL ? NULL : node->file->drafts;
	pid_t process = d == NULL ? 0 : caller_process(fuse_req_ctx(req)->pid);

	for (; d != NULL; d = d->next)
		if (d->process == process && d->n_open > 0 && draft_error(d) == 0)
			break;
	return d;
}

struct handle *
draft_handle(struct files *fs, fuse_req_t req, uint64_t ino)
{
	const struct draft *d = draft_of(fs, req, ino);
	struct handle *h;

	if (d == NULL || !d->dirty || draft_only_given(d))
		return NULL;
	DL_FOREACH (d->file->handles, h)
		if (h->draft == d && !h->released)
			break;
	return h;
}

/* Not one that others have already: who is denied it is to be denied it at once. */
static bool
is_of_new(struct files *fs, const struct draft *d)
{
	return d->made && d->n_committed == 0 && !draft_is_committing(d) && !d->expects &&
	    (d->whole || !d->parts.added) && !d->file->node->is_deferred &&
	    file_attr(fs, d->file).size == 0;
}

bool
draft_set(struct files *fs, fuse_req_t req, uint64_t ino, const struct command *c)
{
	const uint32_t owned = SETATTR_MODE | SETATTR_UID | SETATTR_GID;
	bool times = (c->flags & (SETATTR_MTIME | owned)) == SETATTR_MTIME;
	struct draft *d = times || (c->flags & ~owned) == 0 ? draft_of(fs, req, ino) : NULL;

	if (d == NULL || d->cred.uid != fuse_req_ctx(req)->uid)
		return false;
	if (!(times && d->dirty && !draft_only_given(d)) && !is_of_new(fs, d))
		return false;
	draft_touch(fs, d);
	d->given.set |= c->flags & owned;
	if (c->flags & SETATTR_MODE)
		d->given.mode = c->mode;
	if (c->flags & SETATTR_UID)
		d->given.uid = c->uid;
	if (c->flags & SETATTR_GID)
		d->given.gid = c->gid;
	if (!times)
		return true;
	d->keep_times = true;
	d->mtime_ns = c->mtime_ns;
	d->atime_ns = c->flags & SETATTR_ATIME_NOW ? engine_time_ns(fs->engine)
	    : c->flags & SETATTR_ATIME		   ? c->atime_ns
						   : 0; /* as it is */
	return true;
}

void
draft_take_back(const struct knode *node, uint32_t set)
{
	struct draft *d;

	if (node != NULL && node->file != NULL)
		DL_FOREACH (node->file->drafts, d)
			d->given.set &= ~set;
}

void
draft_forget_given(struct draft *d)
{
	d->given.set = 0;
}

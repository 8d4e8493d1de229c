/*
 * sync.c: fsync(2), and a write with O_DSYNC, wait for their commits.
 */
#include "config.h"

#include <errno.h>

#include "files/calls/calls.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/content/content.h"
#include "files/mapping/mapping.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/save/save.h"

static void
sync_reply(struct files *fs, fuse_req_t req, struct handle *h, int err)
{
	const int earlier = unsynced_take(fs, h, fuse_req_ctx(req)->uid, err);

	if (err == 0) {
		reply_errno(req, earlier);
		return;
	}
	owed_reported(h, err); /* the close need not log it */
	/* O5: draft_failed() must also repeat this error for a new file that was never written. */
	if (err == -ETIMEDOUT && h->creator && h->draft != NULL)
		draft_involve(h);
	if (h->draft != NULL && !h->draft->dirty)
		draft_fail(h->draft, FAILURE_ON_FAILED_SYNC, err);
	refusal_reply(fs, req, h, err);
}

static void
conclude_sync(struct flusher *f)
{
	int err;

	if (f->req == NULL)
		return;
	err = owed_at_sync(f->handle, f->err);
	if (err == 0 && f->written > 0) {
		reply_write(f->req, f->written);
		return;
	}
	save_sync_write_failed(f->files, f->handle, f->written, err);
	sync_reply(f->files, f->req, f->handle, err);
}

static const struct flusher_type sync_type = {FLUSHER_SYNC, conclude_sync};

void
flush_sync(struct files *fs, fuse_req_t req, struct handle *h, size_t written)
{
	struct draft *d = h->draft, *other, *next;
	struct flusher *f;

	if (draft_failed(h) != 0) {
		refusal_reply(fs, req, h, draft_failed(h));
		return;
	}
	f = flusher_new(fs, &sync_type, req, h);
	f->written = written;
	if (d != NULL && draft_error(d) == 0)
		save_complete(fs, h);
	if (d != NULL)
		kept_complete(fs, d);
	if (d != NULL && draft_phase(d) == DRAFT_KEPT)
		draft_drop(fs, d); /* ends a forced save */
	/* Who has written nothing means what others have, as sync(1) does. */
	if (d != NULL && commit_needed(d))
		large_wait(f);
	else
		DL_FOREACH_SAFE (h->file->drafts, other, next)
			if (!save_is_past_refusal(fs, other))
				flusher_wait(f, other);
	if ((other = mapped_pages_beside(h)) != NULL)
		flusher_wait(f, other);
	flusher_end(f, 0);
}

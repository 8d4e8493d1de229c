/*
 * grant.c: an exclusive lock restores a truncation that the fence has held back (L9).
 */
#include "config.h"

#include "files/calls/calls.h"
#include "files/commit/commit.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

/* The truncation belongs to the commit of the create, so it still yields to later content. */
static void
restore_truncation(struct files *fs, struct handle *h)
{
	/* Another handle of the draft can have O_APPEND. */
	const bool has_appends = h->draft->dirty && !draft_only_cut(h->draft);
	const uint64_t create_rev = h->draft->cut_rev;

	/* If a validator rejected the empty file, the next write would go into the old content. */
	if (has_appends || locked_writes_are_validated(fs, h->draft))
		return;
	if (draft_truncate(fs, h, 0) != 0)
		return;
	draft_date_truncation(h->draft, create_rev);
	locked_writes_note(fs, h->draft, h->draft->process, false);
	kview_invalidate(fs->kview, h->ino);
}

static bool
is_holders_draft(const struct draft *d, const struct handle *lock, const struct holder *holder)
{
	return d == lock->draft || holder_is(holder, d->process);
}

void
grant_exclusive(struct files *fs, const struct handle *lock, const struct holder *holder)
{
	struct handle *h;
	struct draft *d, *restored = NULL;

	holders_note_ancestors(fs);
	DL_FOREACH (lock->file->handles, h) {
		if (!h->lost_truncation || h->released || !is_holders_draft(h->draft, lock, holder))
			continue;
		restore_truncation(fs, h);
		restored = h->lost_truncation ? restored : h->draft;
	}
	DL_FOREACH (lock->file->drafts, d) {
		if (!is_holders_draft(d, lock, holder))
			continue;
		/* What has missed a release is never committed (L3). */
		if (d->lock_session != 0 && save_is_refused(fs, d))
			save_give_up(fs, d);
		locked_writes_granted(d);
	}
	/* Other descriptors start from the committed content. */
	if (restored != NULL && !draft_is_committing(restored) && draft_only_cut(restored))
		commit_start_early(fs, restored);
}

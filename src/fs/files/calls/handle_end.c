/*
 * handle_end.c: a handle ends after its RELEASE, once no commit and no lock needs it.
 */
#include "config.h"

#include <assert.h>

#include "files/calls/calls.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/mapping/mapping.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

void
handle_free(struct files *fs, struct handle *h)
{
	assert(h->listing == NULL);
	holders_free(fs, h);
	draft_leave(fs, h);
	version_drop(fs, h->account, h->pin);
	if (h->node != NULL) {
		version_drop(fs, h->account, h->mapping.pin);
		shm_forget(fs, h);
		created_forget_winner(fs, h);
	}
	handle_delete(fs, h);
}

static void
end_handle(struct files *fs, struct handle *h)
{
	/* A commit has failed, and no close is left to return the error. */
	if (h->owed.err != 0)
		close_reply(fs, NULL, h, owed_take(h));
	if (h->draft != NULL && h->draft->n_handles == 1) {
		if (h->draft->dirty) /* the kernel may still have its size */
			kview_invalidate(fs->kview, h->ino);
		pending_released(fs, h->draft);
	}
	abandoned_remove(fs, h->node, h);
	handle_free(fs, h);
}

void
handle_idle(struct files *fs, struct handle *h)
{
	const bool is_committing = h->draft != NULL && draft_is_committing(h->draft);
	const bool is_used = h->n_locking > 0 || h->n_uses > 0;

	if (h->released && !is_committing && !is_used)
		end_handle(fs, h);
}

void
handle_release(struct files *fs, struct handle *h)
{
	h->released = true;
	if (h->draft != NULL)
		draft_note_release(h->draft);
	handle_idle(fs, h);
}

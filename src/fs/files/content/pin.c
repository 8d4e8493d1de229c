/*
 * pin.c: which committed version a handle shows, and which one it has read (F4).
 */
#include "config.h"

#include <errno.h>
#include <string.h>

#include "files/content/content.h"
#include "files/open/open.h"

bool
handle_pin(struct files *fs, struct handle *h)
{
	if (h->pin == NULL)
		h->pin = version_pin(fs, h);
	return h->pin != NULL;
}

void
handle_refresh(struct files *fs, struct handle *h)
{
	struct version *newer = NULL;
	int err = h->pin == NULL ? -ESTALE : version_get(fs, h, &newer);

	if (err == -ESTALE || (err == 0 && newer->rev < h->pin->rev)) {
		version_drop(fs, h->account, newer);
		return; /* removed: what it shows is all that is left */
	}
	/* What can't be had now is tried again by who reads. */
	version_drop(fs, h->account, h->pin);
	h->pin = newer;
}

/*
 * At the end of its version a read-only handle reads on if the file has since
 * only grown (tail -f).
 */
void
handle_follow_growth(struct files *fs, struct handle *h, uint64_t off)
{
	struct version *newer, *old = h->pin;

	if (h->writes || off < old->size)
		return;
	newer = version_pin(fs, h);
	if (newer == NULL)
		return; /* it may read on when less is held */
	if (newer->size > old->size && (old->size == 0 ||
		memcmp(newer->bytes, old->bytes, old->size) == 0)) {
		h->pin = newer;
		version_drop(fs, h->account, old);
	} else {
		version_drop(fs, h->account, newer);
	}
}

void
handle_note_read(struct handle *h, uint64_t rev)
{
	h->has_read = true;
	if (rev != 0)
		h->base_rev = rev;
}

void
draft_rebase_handles(const struct draft *d, uint64_t rev)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (h->draft == d)
			h->base_rev = rev;
	}
}

void
file_written(struct file *f, pid_t process, uint64_t before, uint64_t rev, bool was_empty)
{
	struct handle *h;

	f->writer = process;
	f->written_rev = rev;
	page_cache_follow(f, before, rev);
	DL_FOREACH (f->handles, h) {
		/* Revision 0 is the file before its creation. */
		const bool is_current = !h->has_read || h->base_rev == before ||
		    (h->base_rev == 0 && was_empty);

		if (h->opener == process && is_current)
			h->base_rev = rev;
	}
}

uint64_t
outcome_rev_before(const struct outcome *outcome)
{
	const struct change *c;

	for (unsigned i = 0; i < outcome->n_changes; i++) {
		c = &outcome->changes[i];
		if (c->kind == CHANGE_CONTENT && c->node == outcome->attr.ino)
			return c->old.rev;
	}
	return outcome->attr.rev;
}

static bool
was_empty_before(const struct outcome *outcome)
{
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		const struct change *c = &outcome->changes[i];

		if (c->kind == CHANGE_CREATE)
			return true;
		if (c->kind == CHANGE_CONTENT && c->node == outcome->attr.ino)
			return c->old.size == 0;
	}
	return outcome->attr.size == 0;
}

void
file_note_commit(struct file *f, pid_t process, const struct outcome *outcome)
{
	file_written(f, process, outcome_rev_before(outcome), outcome->attr.rev,
	    was_empty_before(outcome));
}

/*
 * draft_carry.c: what was written and not committed, from one process to the next.
 */
#include "config.h"

#include <assert.h>

#include "base/carry.h"
#include "files/files_internal.h"

static void
given_carry(struct carry *c, struct given *given)
{
	carry_u32(c, &given->set);
	carry_u32(c, &given->mode);
	carry_u32(c, &given->uid);
	carry_u32(c, &given->gid);
}

/*
 * Before format 4 a handle that appends had a draft for that, one that was to replace the
 * whole by what it writes had an empty one, and each lay on what the handle showed.
 */
static void
convert_draft(struct files *fs, struct handle *h, struct draft *d, bool dirty)
{
	if (d->whole && !dirty) {
		d->cutter = h;
		d->whole = false;
		parts_free(fs, d->account, &d->parts);
	}
	if (dirty || draft_error(d) != 0)
		h->wrote = d->generation;
	if (!dirty)
		return;
	d->parts.added = !d->whole && d->bytes.len > 0;
	d->tail = d->parts.added && (h->flags & O_APPEND) != 0 ? d->bytes.len : 0;
	d->lock_session = h->lock_session;
	d->base = d->whole ? NULL : h->pin;
	if (d->base != NULL)
		version_share(d->base, d->account);
}

/* Nobody waits for a commit, and none is under way. */
void
draft_carry(struct files *fs, struct carry *c, struct handle *h, struct draft *d)
{
	bool dirty = d->dirty, early = false, cuts = d->cutter == h;
	bool refused = d->state != DRAFT_OK;
	uint64_t tail = d->tail;

	assert(d->commit == NULL && d->flushes == NULL);
	carry_buf(c, &d->bytes);
	if (carry_reads(c))
		account_hold(fs, d->account, d->bytes.len);
	carry_bool(c, &dirty);
	carry_bool(c, &d->whole);
	carry_bool(c, &h->written);
	carry_u32(c, &h->n_flushes);
	parts_carry(fs, c, d->account, &d->parts);
	carry_u64(c, &d->rev);
	carry_u64(c, &d->cut_rev);
	carry_bool(c, &d->cut_behind);
	for (int i = 0; i < WRITERS; i++)
		carry_u64(c, &d->writers[i]);
	carry_bool(c, &d->many_writers);
	carry_bool(c, &refused);
	if (refused)
		draft_fail(d, DRAFT_REFUSED, 0);
	carry_bool(c, &d->keep_times);
	carry_u64(c, &d->atime_ns);
	carry_u64(c, &d->mtime_ns);
	if (c->format >= 3)
		given_carry(c, &d->given);
	carry_u64(c, &d->generation);
	carry_u64(c, &d->n_committed);
	if (c->format < 4) {
		carry_bool(c, &early);
		convert_draft(fs, h, d, dirty);
	} else {
		carry_u64(c, &h->wrote);
		carry_bool(c, &cuts);
		d->cutter = cuts ? h : d->cutter;
		carry_u64(c, &tail);
		d->tail = tail <= d->bytes.len ? tail : 0;
		carry_u64(c, &d->lock_session);
		version_carry(fs, c, d->file, d->account, &d->base);
	}
	if (carry_reads(c) && h->draft == d)
		draft_set_dirty(fs, d, dirty);
}

/*
 * draft.c: questions about a draft.  Nothing here changes one.
 */
#include "config.h"

#include "files/open/open.h"
#include "files/open/table.h"
#include "machine/life.h"

int
draft_failed(const struct handle *h)
{
	const struct draft *d = h->draft;

	return d != NULL && h->wrote > d->n_committed ? draft_error(d) : 0;
}

bool
draft_only_cut(const struct draft *d)
{
	return draft_phase(d) == DRAFT_CUT;
}

bool
draft_is_replacement(const struct draft *d)
{
	return d->cutter != NULL || (d->made && d->n_committed == 0);
}

bool
draft_only_grows(const struct draft *d)
{
	const struct parts *p = &d->parts;
	const bool has_only_size = p->size != 0 && p->n == 0 && !p->added;
	const bool has_settings = d->given.set != 0 || d->keep_times || d->expects;

	return draft_phase(d) == DRAFT_PATCH && has_only_size && !has_settings && draft_is_quiet(d);
}

bool
draft_replaces_all(const struct draft *d)
{
	const struct parts *p = &d->parts;

	return d->whole && d->bytes.len != 0 && (p->all || (p->n == 1 &&
	    p->at[0].from == 0 && p->at[0].to == d->bytes.len));
}

bool
draft_has_writer(const struct draft *d, uint64_t owner)
{
	for (int i = 0; i < WRITERS; i++)
		if (d->writers[i] == owner && owner != 0)
			return true;
	return d->many_writers;
}

const struct handle *
draft_oldest_reader(const struct draft *d)
{
	const struct handle *h, *oldest = NULL;

	DL_FOREACH (d->file->handles, h)
		if (h->draft == d && h->has_read && h->wrote > d->n_committed &&
		    (oldest == NULL || h->base_rev < oldest->base_rev))
			oldest = h;
	return oldest;
}

bool
draft_is_guarded(const struct draft *d)
{
	return d->expects || (d->whole && draft_oldest_reader(d) != NULL);
}

struct tree_life
draft_lifetime(struct files *fs, const struct draft *d)
{
	const struct file *f = d->file;
	const uint64_t dir = f->node->deferred != NULL ? f->node->deferred->dir :
	    f->expired != NULL ? f->expired->dir : 0;
	struct store_txn *t = requests_view(fs->rq);
	struct tree_life life;

	if (!tree_life_get(t, dir != 0 ? dir : kview_real(fs->kview, f->node->ino), &life) ||
	    (dir != 0 && life.kind == LIFE_SESSION && life_is_below_locks(t, dir)))
		life = (struct tree_life){.kind = LIFE_FOREVER};
	store_abort(t);
	return life;
}

bool
draft_has_lifetime(struct files *fs, const struct draft *d)
{
	return draft_lifetime(fs, d).kind != LIFE_FOREVER;
}

bool
draft_repeats_heartbeat(const struct draft *d)
{
	return d->dirty && d->beat.timed_out == d->generation;
}

bool
draft_is_all_sent(const struct draft *d)
{
	return draft_is_committing(d) && d->commit.submission->draft_generation == d->generation;
}

bool
draft_is_only_opened(const struct draft *d)
{
	const struct handle *h = d->cutter;

	return h != NULL && draft_only_cut(d) && ((h->flags & O_TRUNC) != 0 && !h->written);
}

bool
draft_is_empty_create(const struct draft *d)
{
	return file_can_be_created(d->file) && d->cutter != NULL && d->bytes.len == 0;
}

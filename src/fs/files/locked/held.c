/*
 * held.c: files on which somebody here has locks, and what that means to drafts.
 */
#include "config.h"

#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/tree.h"

static bool
is_of(struct files *fs, const struct tree_lock *l, const struct draft *d)
{
	const struct handle *h = handle_get(fs, &(struct fuse_file_info){.fh = l->handle});

	return h != NULL && h->draft == d;
}

/* Has the owner byte ranges there, or the draft's process any lock?  d: or NULL. */
static bool
find_lock(struct files *fs, const struct file *f, const struct draft *d, uint64_t owner)
{
	uint64_t session = session_id(fs->session);
	uint64_t node = kview_real(fs->kview, f->node->ino);
	struct store_txn *t = requests_view(fs->rq);
	struct tree_lock l = {0};
	bool found = false;

	while (!found && tree_lock_next(t, node, l.ordinal, &l))
		found = !l.waits && l.session == session &&
		    ((l.owner == owner && !l.is_flock) || (d != NULL && is_of(fs, &l, d)));
	store_abort(t);
	return found;
}

bool
held_ranges(struct files *fs, const struct file *f, uint64_t owner)
{
	return f->has_ranges && find_lock(fs, f, NULL, owner);
}

bool
held_by_writer(struct files *fs, const struct draft *d)
{
	return (d->file->has_flock || d->file->has_ranges) && find_lock(fs, d->file, d, 0);
}

bool
held_is_shown(struct files *fs, const struct draft *d, uint64_t owner)
{
	const struct file *f = d->file;

	return fs->conf.is_held(fs->locks, f->node) ||
	    ((f->has_flock || f->has_ranges) && find_lock(fs, f, d, owner));
}

/* What of the file its writers have locked for themselves: so many ranges. */
static unsigned
find_locked(struct files *fs, const struct draft *d,
    struct part ret[LIMIT_NODE_LOCKS])
{
	uint64_t session = session_id(fs->session);
	uint64_t node = kview_real(fs->kview, d->file->node->ino);
	struct store_txn *t = requests_view(fs->rq);
	struct tree_lock l = {0};
	unsigned n = 0;

	while (n < LIMIT_NODE_LOCKS && tree_lock_next(t, node, l.ordinal, &l))
		if (l.exclusive && !l.waits && l.session == session &&
		    l.start < LIMIT_FILE_MAX &&
		    (is_of(fs, &l, d) || draft_has_writer(d, l.owner)))
			ret[n++] = (struct part){(uint32_t)l.start,
			    l.end < LIMIT_FILE_MAX ? (uint32_t)l.end + 1
						   : UINT32_MAX};
	store_abort(t);
	return n;
}

bool
held_covers(struct files *fs, const struct draft *d)
{
	const struct part all = {0, UINT32_MAX};
	const struct part *part = d->parts.all ? &all : d->parts.at;
	const struct part *end = part + (d->parts.all ? 1 : d->parts.n);
	struct part held[LIMIT_NODE_LOCKS];
	unsigned n, i;
	uint32_t at;

	if (!d->file->has_flock && !d->file->has_ranges)
		return false;
	n = find_locked(fs, d, held);
	for (; part < end; part++) {
		at = part->from;
		for (i = 0; i < n && at < part->to;)
			if (held[i].from <= at && at < held[i].to) {
				at = held[i].to;
				i = 0;
			} else {
				i++;
			}
		if (at < part->to)
			return false;
	}
	return true;
}

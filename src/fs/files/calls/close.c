/*
 * close.c: when a close(2) commits what was written.
 *
 * The rule (govfs-consistency(7) F2): what a program has written is committed
 * before it lets others have the file: closes it, syncs it, frees a lock on it,
 * or gives it another name.  Not every FLUSH is such a close: shells make copies
 * of descriptors and close them, children inherit some and exit.  Those of who
 * has neither opened nor written the file mean nothing; the opener's, and then
 * the writers', count when they have no other copy (caller/look.c).
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/container.h"
#include "base/log.h"
#include "files/calls/calls.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/mapping/mapping.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

/* A close that counts only if it is the last. */
struct doubt {
	struct look look; /* first: look.c frees it */
	struct flusher *flusher;
	struct handle *handle;
	pid_t process;
};

static void commit_closed(struct flusher *, struct handle *, uint64_t owner,
    pid_t process, unsigned fingerprint);
static bool has_new(const struct handle *);
static void commit_if_last(struct flusher *, struct handle *, pid_t process);
static void close_killed(struct files *, struct handle *, pid_t process, uint64_t owner);
static bool plainly_last(const struct handle *, pid_t, unsigned fingerprint);

static void
conclude_close(struct flusher *f)
{
	if (f->req != NULL)
		close_reply(f->files, f->req, f->handle, owed_at_close(f->handle, f->tid, f->err));
}

static const struct flusher_type close_type = {FLUSHER_CLOSE, conclude_close};

void
flush_close(struct files *fs, fuse_req_t req, struct handle *h, uint64_t owner)
{
	struct flusher *f;
	pid_t process;
	unsigned fingerprint;

	h->n_flushes++;
	shm_unlock(fs, h->file, owner, 0, UINT64_MAX);
	if (!has_new(h) && !h->file->has_ranges && mapped_pages_beside(h) == NULL) {
		close_reply(fs, req, h, owed_at_close(h, fuse_req_ctx(req)->pid, 0));
		return;
	}
	f = flusher_new(fs, &close_type, req, h);
	process = caller_fingerprint(fs->conf.callers, f->tid, CALLER_CLOSES, &fingerprint);
	if (process != h->opener)
		h->guest = process;
	/* It has a copy of the descriptor, so a script that writes has run touch(1). */
	if (h->draft != NULL && process > 0 && process == h->draft->beat.toucher)
		kept_complete(fs, h->draft);
	if (fingerprint == 0 && caller_dying(f->tid)) {
		close_killed(fs, h, process, owner);
		fs->conf.free_ranges(fs->locks, h, owner);
	} else {
		commit_closed(f, h, owner, process, fingerprint);
		release_ranges(fs, h, owner);
	}
	flusher_end(f, 0);
}

/* Has the handle written something that is not committed, or has it a file to create? */
static bool
has_new(const struct handle *h)
{
	const struct draft *d = h->draft;

	if (d == NULL)
		return false;
	if (d->dirty && (h->wrote > d->n_committed || draft_only_given(d)))
		return true;
	return h->creator && (file_awaits_create(h->file) || d->save == SAVE_REPLACING);
}

static void
commit_last_close(struct flusher *f)
{
	save_complete(f->files, f->handle);
	large_wait(f);
}

static void
commit_closed(struct flusher *f, struct handle *h, uint64_t owner,
    pid_t process, unsigned fingerprint)
{
	struct draft *d, *next;
	bool wrote;

	if (held_ranges(f->files, h->file, owner))
		DL_FOREACH_SAFE (h->file->drafts, d, next)
			if (draft_has_writer(d, owner))
				flusher_wait(f, d);
	if ((d = mapped_pages_beside(h)) != NULL)
		flusher_wait(f, d);
	if (!has_new(h) || draft_error(h->draft) != 0)
		return;
	wrote = draft_has_writer(h->draft, owner);
	if (plainly_last(h, process, fingerprint))
		commit_last_close(f);
	else if (process <= 0 || /* of another pid namespace: nothing is known */
	    (wrote && held_is_shown(f->files, h->draft, owner)))
		large_wait(f);
	else if (process == h->opener || wrote || h->orphan)
		commit_if_last(f, h, process);
}

/*
 * Most files are opened, written and closed by one process that has no copy of
 * the descriptor: then its other descriptors are as they were at open(2).  What
 * that can't tell from a copy, one put in the place of another descriptor by
 * dup2(2), shells make before anything is written, and close the spare one.
 */
static bool
plainly_last(const struct handle *h, pid_t process, unsigned fingerprint)
{
	return process == h->opener && h->written && h->n_flushes == 1 &&
	    fingerprint != 0 && fingerprint == h->fingerprint;
}

/* The kernel still has the draft's size, which would end sendfile(2) and mappings too early. */
static void
discard_draft(struct files *fs, struct handle *h)
{
	draft_drop(fs, h->draft);
	kview_invalidate(fs->kview, h->ino);
}

static bool
has_other_writer(const struct draft *d, uint64_t owner)
{
	for (int i = 0; d->dirty && i < WRITERS; i++) {
		if (d->writers[i] != 0 && d->writers[i] != owner)
			return true;
	}
	return false;
}

/* Its children's writes are either kept, or their loss is reported (F15). */
static void
kill_opener(struct files *fs, struct handle *h, uint64_t owner)
{
	struct draft *d = h->draft;
	const bool is_shared = has_other_writer(d, owner);
	/* A child must not write on into the old content, nor behind a hole (F1). */
	const bool is_rewrite = (draft_phase(d) & DRAFT_TRUNCATED) != 0 &&
	    (d->bytes.len != 0 || file_attr(fs, h->file).size != 0);

	if (is_rewrite || (is_shared && d->whole)) {
		save_discard(fs, d, -ECANCELED);
		owed_reported(h, -ECANCELED);
	} else if (is_shared) {
		return; /* each append is complete by itself (F3) */
	}
	discard_draft(fs, h);
}

/* Killed in the middle of its work. */
static void
close_killed(struct files *fs, struct handle *h, pid_t process, uint64_t owner)
{
	struct draft *d = h->draft;

	if (d == NULL)
		return;
	if (mapped_has_foreign_pages(fs, h)) {
		if (!draft_is_committing(d))
			commit_start(fs, d);
		return;
	}
	if (process == h->opener)
		kill_opener(fs, h, owner);
	else if (d->whole && draft_has_writer(d, owner) && mapped_pages(h->file) != d)
		locked_writes_forget(fs, d, UINT64_MAX);
	/* Else others may still commit it, but not its mere end. */
	draft_fail(h->draft, FAILURE_ON_REFUSED_COMMIT, 0);
}

static void
add_suspect(struct look *l, int i, const struct handle *h, pid_t process)
{
	const struct handle *other;

	l->suspects[i].process = process;
	DL_FOREACH (h->file->handles, other)
		if (other != h && other->writes && other->opener == process &&
		    !other->released && (other->flags & O_ACCMODE) == l->mode)
			l->suspects[i].n_other_handles++;
}

/* Who else has it open for writing.  Of more than are looked at, one may seem to
 * be a copy: then the next close commits, or the last. */
static void
find_relatives(struct look *l, const struct handle *h, pid_t process)
{
	const struct handle *other;
	int i;

	DL_FOREACH (h->file->handles, other) {
		if (!other->writes || other->released ||
		    other->opener == process || other->opener == h->opener)
			continue;
		for (i = 0; i < l->n_relatives &&
		     l->relatives[i] != other->opener; i++)
			;
		if (i == l->n_relatives && i < RELATIVES)
			l->relatives[l->n_relatives++] = other->opener;
	}
}

static void
on_looked(struct look *look, bool open)
{
	struct doubt *d = container_of(look, struct doubt, look);
	struct files *fs = d->flusher->files;
	struct handle *h = d->handle;

	/* A copy may be another's, to write what the opener has not. */
	if (open)
		h->orphan |= d->process == h->opener && draft_only_cut(h->draft);
	else
		commit_last_close(d->flusher);
	flusher_end(d->flusher, 0);
	h->n_uses--;
	handle_idle(fs, h);
}

/*
 * Has the process that closes, or the opener, another copy?  Or, where all that
 * the opener did was to truncate the file, who got it from him: as what
 * subprocess.Popen(stdout=open(...)) runs.
 */
static void
commit_if_last(struct flusher *f, struct handle *h, pid_t process)
{
	struct doubt *d = calloc(1, sizeof *d);

	assert(d != NULL);
	d->flusher = f;
	d->handle = h;
	d->process = process;
	d->look.ino = h->ino;
	d->look.mount_id = f->files->mount_id;
	d->look.mode = h->flags & O_ACCMODE;
	d->look.looked = on_looked;
	add_suspect(&d->look, 0, h, process);
	if (process != h->opener)
		add_suspect(&d->look, 1, h, h->opener);
	else if (draft_only_cut(h->draft))
		add_suspect(&d->look, 1, h, h->guest);
	find_relatives(&d->look, h, process);
	flusher_hold(f);
	h->n_uses++;
	look_begin(f->files->conf.callers, &d->look);
}

/*
 * The kernel can still fail an open(O_TRUNC) after our reply, for example if the caller is killed
 * in do_truncate().  There was no descriptor then, so the RELEASE comes without a FLUSH.
 */
static bool
is_failed_open(const struct handle *h)
{
	return h->n_flushes == 0 && !h->written && !h->creator && (h->flags & O_TRUNC) != 0 &&
	    h->draft->n_handles == 1 && draft_only_cut(h->draft);
}

/* The last close of all is the safety net. */
void
flush_last(struct files *fs, struct handle *h)
{
	struct draft *d, *pages;

	shm_end(fs, h);
	d = h->draft;
	pages = mapped_pages_beside(h);
	if (pages != NULL && !draft_is_committing(pages)) /* a mapping can outlive its descriptor */
		commit_start(fs, pages);
	if (!has_new(h) || !draft_is_quiet(d) || handle_lost(fs, h))
		return;
	if (is_failed_open(h)) {
		discard_draft(fs, h);
		return;
	}
	save_complete(fs, h);
	if (!commit_needed(d))
		return;
	log_debug("mount: inode %llu: committing pending writes because the last reference to the "
	    "file was closed",
	    (unsigned long long)h->ino);
	commit_start(fs, d);
}

/*
 * locked_writes.c: see locked_writes.h.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/carry.h"
#include "base/reason.h"
#include "fence/fence.h"
#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/rules.h"
#include "tree/tree.h"

enum { MAX_WRITERS = 1024 }; /* of one draft; the least recent one is forgotten */

enum write_kind { WRITE_APPENDS, WRITE_IN_PLACE, WRITE_REPLACES, WRITE_PAGES };

/* The last uncommitted write of one thread. */
struct writer {
	struct writer *prev, *next;
	pid_t thread, process;
	struct lineage lineage; /* only for appends, because it takes several reads of /proc */
	uint32_t kind;		/* enum write_kind */
	uint64_t at;		/* files->n_grants */
	uint64_t generation;	/* of the draft */
};

/* ---- the session of a draft's locks ---- */

void
locked_writes_writing(const struct handle *h, bool replaces_all)
{
	struct draft *d = h->draft;
	/* A later write must not make those of a lost lock valid again. */
	const bool has_void_writes = d->dirty && d->lock_session == HANDLE_BROKEN && !replaces_all;

	if (h->lock_session != 0 && !has_void_writes)
		d->lock_session = h->lock_session;
}

void
locked_writes_break(struct draft *d)
{
	d->lock_session = HANDLE_BROKEN;
}

void
locked_writes_end_session(struct draft *d)
{
	d->lock_session = 0;
}

void
locked_writes_precede_release(struct draft *d, bool precedes)
{
	d->precedes_release = precedes;
}

/* ---- the fence (L9) ---- */

static struct command
overwrite_of(struct files *fs, const struct draft *d)
{
	const struct knode *node = d->file->node;
	struct command c = {.kind = COMMAND_write, .node = kview_real(fs->kview, node->ino),
	    .size = d->bytes.len};

	if (node->deferred != NULL) {
		c.kind = COMMAND_birth;
		c.dir = node->deferred->dir;
		c.name = slice_str(node->deferred->name);
	}
	return c;
}

static bool
is_fenced(struct files *fs, const struct draft *d, struct outcome *ret)
{
	const struct command c = overwrite_of(fs, d);

	return fence_refuses(fs->rq->fence, d->process, &c, ret);
}

bool
locked_writes_are_fenced(struct files *fs, const struct draft *d)
{
	struct outcome ignored;

	return is_fenced(fs, d, &ignored);
}

/* `exec 9> FILE' truncates before `flock 9' can take the lock, and may close the lost one too. */
static void
mark_fenced_truncation(struct files *fs, struct draft *d)
{
	if (!d->locked->needs_grant && (draft_only_cut(d) || draft_is_empty_create(d)))
		d->locked->needs_grant = locked_writes_are_fenced(fs, d);
}

int
locked_writes_refuse(struct files *fs, const struct draft *d)
{
	const struct command c = overwrite_of(fs, d);
	struct outcome why = {.err = -ESTALE, .refusal = REFUSAL_stale_fencing_token,
	    .reason = "this program truncated the file after it had lost a lock, and others "
	    "had changed the file since; reopen the file and lock it before writing"};

	(void)is_fenced(fs, d, &why); /* while the fence lasts, it names the lock */
	reason_note_refusal(c.dir, c.name, d->file->node->ino, why.err, why.refusal, why.reason);
	return why.err;
}

void
locked_writes_requested(const struct handle *h)
{
	const struct draft *d = h->draft;

	if (d != NULL && d->locked != NULL && d->cutter == h)
		d->locked->has_requested = true;
}

bool
locked_writes_are_validated(struct files *fs, const struct draft *d)
{
	const struct command c = overwrite_of(fs, d);
	struct store_txn *t = requests_view(fs->rq);
	const bool ret = tree_checks_concern(t, &c);

	store_abort(t);
	return ret;
}

bool
locked_writes_need_grant(struct files *fs, struct draft *d)
{
	if (d->locked == NULL)
		return false;
	mark_fenced_truncation(fs, d);
	return d->locked->needs_grant;
}

void
locked_writes_granted(struct draft *d)
{
	if (d->locked != NULL)
		d->locked->needs_grant = false;
}

void
locked_writes_lose_truncation(const struct draft *d)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h)
		h->lost_truncation |= h->draft == d && (h->flags & O_APPEND) == 0;
}

int
locked_writes_truncate(struct files *fs, struct handle *h, uint64_t size)
{
	if (h->lost_truncation && size != 0)
		return locked_writes_refuse(fs, h->draft);
	h->lost_truncation = false;
	return 0;
}

int
locked_writes_check(struct files *fs, const struct handle *h)
{
	const struct draft *d = h->draft;

	/* Without its O_TRUNC, the handle would write into the other host's content. */
	if (h->lost_truncation || (d->locked != NULL && d->locked->needs_grant))
		return locked_writes_refuse(fs, d);
	return 0;
}

/* ---- recording ---- */

static struct locked_writes *
writes_get(struct files *fs, struct draft *d)
{
	if (d->locked == NULL) {
		d->locked = calloc(1, sizeof(*d->locked));
		assert(d->locked != NULL);
		d->locked->draft = d;
		DL_APPEND(fs->locked_writes, d->locked);
	}
	return d->locked;
}

static void
writer_free(struct locked_writes *lw, struct writer *w)
{
	DL_DELETE(lw->writers, w);
	lw->n_writers--;
	free(w);
}

/* The thread becomes the most recent writer. */
static struct writer *
writer_get(struct locked_writes *lw, pid_t tid)
{
	struct writer *w;

	DL_SEARCH_SCALAR(lw->writers, w, thread, tid);
	if (w != NULL) {
		DL_DELETE(lw->writers, w);
	} else {
		w = calloc(1, sizeof(*w));
		assert(w != NULL);
		w->thread = tid;
		w->process = caller_process(tid);
		lw->n_writers++;
	}
	DL_PREPEND(lw->writers, w);
	return w;
}

void
locked_writes_note(struct files *fs, struct draft *d, pid_t tid, bool begins)
{
	const bool replaces = draft_is_replacement(d);
	struct locked_writes *lw;
	struct writer *w;

	if (fs->lockers == NULL)
		return;
	lw = writes_get(fs, d);
	w = writer_get(lw, tid);
	w->kind = d->parts.added ? WRITE_APPENDS : replaces ? WRITE_REPLACES : WRITE_IN_PLACE;
	w->at = fs->n_grants;
	w->generation = d->generation;
	if (w->kind == WRITE_APPENDS && w->lineage.n == 0)
		caller_lineage(tid, &w->lineage);
	if (w->kind == WRITE_REPLACES && begins) {
		lw->first_thread = tid;
		lw->first_process = w->process;
		lw->began_at = w->at;
	}
	if (lw->n_writers > MAX_WRITERS)
		writer_free(lw, lw->writers->prev);
	lw->has_requested = false;
	mark_fenced_truncation(fs, d);
}

/* The kernel names no thread.  A rewrite follows the thread that truncated, as with write(2). */
void
locked_writes_note_pages(struct files *fs, struct draft *d)
{
	locked_writes_note(fs, d, 0, false);
	if (fs->lockers == NULL)
		return;
	assert(d->locked->writers != NULL);
	if (d->locked->writers->kind != WRITE_REPLACES || d->cutter == NULL)
		d->locked->writers->kind = WRITE_PAGES;
}

void
locked_writes_sending(struct files *fs, struct draft *d)
{
	struct store_txn *t;

	if (d->locked == NULL || d->locked->opener.n != 0)
		return;
	t = requests_view(fs->rq);
	if (tree_checks_concern(t, &d->commit.submission->ereq.command))
		caller_lineage(d->process, &d->locked->opener);
	store_abort(t);
}

void
locked_writes_forget(struct files *fs, struct draft *d, uint64_t generation)
{
	struct locked_writes *lw = d->locked;
	struct writer *w, *next;

	if (lw == NULL)
		return;
	if (lw->due <= generation)
		lw->due = lw->n_releases = 0;
	DL_FOREACH_SAFE (lw->writers, w, next) {
		if (w->generation <= generation || !d->dirty)
			writer_free(lw, w);
	}
	if (lw->writers != NULL)
		return;
	DL_DELETE(fs->locked_writes, lw);
	free(lw);
	d->locked = NULL;
}

/* ---- which writes belong to a lock ---- */

static bool
descends_from(const struct lineage *lineage, const struct holder *holder)
{
	for (unsigned i = 0; i < lineage->n; i++) {
		if (holder_is(holder, lineage->processes[i]))
			return true;
	}
	return false;
}

static bool
began_under(const struct locked_writes *lw, const struct holder *holder)
{
	if (holder->exclusive_since == 0 || lw->began_at < holder->exclusive_since)
		return false;
	if (lw->first_process == holder->process)
		return lw->first_thread > 0 && lw->first_thread == holder->thread;
	return holder_is(holder, lw->first_process);
}

/*
 * An append is complete by itself.  A child that overwrites a file is done when it closes the file,
 * and so is `report > file', whatever locks it or another thread takes on the way.  Processes
 * outside govfsd's pid namespace all look alike, so only their appends count.
 */
static bool
ends_with_lock(const struct locked_writes *lw, const struct writer *w, const struct holder *holder)
{
	switch (w->kind) {
	case WRITE_APPENDS:
		return w->process > 0 ? descends_from(&w->lineage, holder) : holder->process <= 0;
	case WRITE_IN_PLACE:
		return holder_is(holder, w->process) || holder_is(holder, lw->draft->process);
	default:
		return began_under(lw, holder);
	}
}

/* The generation of the last write that the release must commit, or 0. */
static uint64_t
last_under_lock(const struct locked_writes *lw, const struct handle *lock,
    const struct holder *holder)
{
	const struct writer *w;

	for (w = lw->writers; w != NULL && w->at >= holder->since; w = w->next) {
		const bool is_holders = w->kind == WRITE_PAGES ?
		    holder_may_write_pages(lw->draft->file, lock, holder) :
		    ends_with_lock(lw, w, holder);

		if (lock->draft == lw->draft || is_holders)
			return w->generation;
	}
	return 0;
}

bool
locked_writes_have_lost_lock(struct files *fs, struct draft *d)
{
	const struct handle *lock;
	const struct holder *holder;

	if (d->locked == NULL)
		return false;
	DL_FOREACH2 (fs->lockers, lock, next_locker) {
		if (!handle_lost(fs, lock))
			continue;
		LL_FOREACH (lock->holders, holder) {
			if (last_under_lock(d->locked, lock, holder) == d->generation)
				d->unlocked = d->generation;
		}
	}
	return d->unlocked == d->generation;
}

/* Would a commit at the release of that lock publish a part of the writer's work? */
static bool
is_unfinished(struct files *fs, const struct draft *d, const struct handle *lock)
{
	const pid_t writer = d->locked->writers->process;

	/* A killed process may close its lock before its data. */
	if (caller_process_dying(d->process))
		return true;
	if (!d->whole)
		return false;
	/* A database in the middle of a transaction follows its own lock. */
	if (lock->file != d->file && held_by_writer(fs, d))
		return true;
	return draft_is_only_opened(d) || (writer != d->process && caller_process_dying(writer));
}

bool
locked_writes_delay_release(const struct locked_writes *lw, uint64_t lock_node)
{
	for (unsigned i = 0; i < lw->n_releases; i++) {
		if (i == MAX_RELEASES || lw->releases[i] == lock_node)
			return true;
	}
	return false;
}

/* The mark outlives the lock's handle, for a release that has to be repeated. */
static void
mark_due(struct locked_writes *lw, uint64_t lock_node, uint64_t generation)
{
	lw->due = MAX(lw->due, generation);
	if (locked_writes_delay_release(lw, lock_node))
		return;
	if (lw->n_releases < MAX_RELEASES)
		lw->releases[lw->n_releases] = lock_node;
	lw->n_releases++;
}

void
locked_writes_mark_due(struct files *fs, const struct handle *lock, const struct holder *holder)
{
	const uint64_t node = kview_real(fs->kview, lock->ino);
	struct locked_writes *lw;

	DL_FOREACH (fs->locked_writes, lw) {
		const struct draft *d = lw->draft;
		const uint64_t last = last_under_lock(lw, lock, holder);
		const bool may_be_in_commit = lw->writers->at >= holder->since &&
		    draft_is_committing(d);

		if (last > d->n_committed && !is_unfinished(fs, d, lock))
			mark_due(lw, node, last);
		/* For example, a job was cancelled while its close waited for a validator. */
		else if (may_be_in_commit && descends_from(&lw->opener, holder))
			mark_due(lw, node, d->commit.submission->draft_generation);
	}
}

/* ---- releasing ---- */

static bool
has_due_writes(const struct draft *d)
{
	const bool is_valid = d->dirty && d->lock_session != HANDLE_BROKEN;

	return is_valid && d->locked != NULL && !d->locked->needs_grant &&
	    d->locked->due > d->n_committed;
}

bool
locked_writes_are_due(const struct draft *d)
{
	return !draft_is_blocked(d) && has_due_writes(d);
}

/* A late result may still let its writes be committed. */
static bool
awaits_result(const struct draft *d)
{
	return d->failure.state == FAILURE_UNDECIDED && d->lost.seq != 0 && d->n_open > 0;
}

bool
locked_writes_are_undecided(const struct draft *d)
{
	return awaits_result(d) && has_due_writes(d);
}

void
locked_writes_note_release(struct draft *d, uint64_t lock_node)
{
	if (awaits_result(d) && d->locked != NULL)
		mark_due(d->locked, lock_node, d->generation);
}

void
locked_writes_make_tentative(struct draft *d)
{
	d->locked->tentative = d->generation;
}

uint64_t
locked_writes_begin_pass(struct files *fs)
{
	return ++fs->n_releases;
}

/* A commit that ends at once can free any entry, so the list is rotated, not traversed. */
struct draft *
locked_writes_next(struct files *fs, uint64_t pass)
{
	struct locked_writes *lw = fs->locked_writes;

	if (lw == NULL || lw->visit == pass)
		return NULL;
	lw->visit = pass;
	DL_DELETE(fs->locked_writes, lw);
	DL_APPEND(fs->locked_writes, lw);
	return lw->draft;
}

bool
locked_writes_have_undecided(struct files *fs, uint64_t lock_node)
{
	const struct locked_writes *lw;

	DL_FOREACH (fs->locked_writes, lw) {
		if (locked_writes_delay_release(lw, lock_node) &&
		    locked_writes_are_undecided(lw->draft))
			return true;
	}
	return false;
}

/* ---- for the next process ---- */

static void
writer_carry(struct carry *c, struct writer *w)
{
	carry_int(c, &w->thread);
	carry_int(c, &w->process);
	carry_u32(c, &w->kind);
	carry_u64(c, &w->at);
	carry_u64(c, &w->generation);
	carry_u32(c, &w->lineage.n);
	if (w->lineage.n > LIMIT_GENERATIONS + 1)
		carry_damaged();
	for (unsigned i = 0; i < w->lineage.n; i++)
		carry_int(c, &w->lineage.processes[i]);
}

static void
writes_carry(struct files *fs, struct carry *c, struct handle *h)
{
	struct locked_writes *lw;
	struct writer *w;

	handle_ref_carry(fs, c, &h);
	if (h == NULL || h->draft == NULL)
		carry_damaged();
	lw = writes_get(fs, h->draft);
	carry_int(c, &lw->first_thread);
	carry_int(c, &lw->first_process);
	carry_u64(c, &lw->began_at);
	carry_u64(c, &lw->due);
	carry_u32(c, &lw->n_releases);
	for (unsigned i = 0; i < MAX_RELEASES; i++)
		carry_u64(c, &lw->releases[i]);
	carry_u32(c, &lw->n_writers);
	if (lw->n_writers == 0 || lw->n_writers > MAX_WRITERS)
		carry_damaged();
	for (unsigned i = 0; carry_reads(c) && i < lw->n_writers; i++) {
		w = calloc(1, sizeof(*w));
		assert(w != NULL);
		DL_APPEND(lw->writers, w);
	}
	DL_FOREACH (lw->writers, w)
		writer_carry(c, w);
}

void
locked_writes_carry(struct files *fs, struct carry *c)
{
	const struct locked_writes *lw;
	struct handle *h;

	assert(!carry_reads(c) || fs->locked_writes == NULL);
	holders_carry(fs, c);
	DL_FOREACH (fs->locked_writes, lw) {
		DL_SEARCH_SCALAR(lw->draft->file->handles, h, draft, lw->draft);
		if (carry_more(c, true))
			writes_carry(fs, c, h);
	}
	while (carry_more(c, false))
		writes_carry(fs, c, NULL);
}

static bool
has_marks(const struct handle *h)
{
	return h != NULL && h->draft != NULL && (h->lost_truncation || h->draft->locked != NULL);
}

static void
marks_carry(struct files *fs, struct carry *c, struct handle *h)
{
	struct locked_writes none = {0}, *lw;

	handle_ref_carry(fs, c, &h);
	if (h == NULL || h->draft == NULL)
		carry_damaged();
	lw = h->draft->locked != NULL ? h->draft->locked : &none;
	carry_bool(c, &h->lost_truncation);
	carry_bool(c, &lw->needs_grant);
	carry_bool(c, &lw->has_requested);
}

void
locked_writes_carry_marks(struct files *fs, struct carry *c)
{
	for (unsigned i = 0; !carry_reads(c) && i < LIMIT_HANDLES; i++) {
		if (has_marks(fs->handles[i]) && carry_more(c, true))
			marks_carry(fs, c, fs->handles[i]);
	}
	while (carry_more(c, false))
		marks_carry(fs, c, NULL);
}

/*
 * holders.c: see holders.h.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <stdlib.h>

#include "base/carry.h"
#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/tree.h"

static struct holder *
holder_get(struct files *fs, struct handle *h, uint64_t owner)
{
	struct holder *holder;

	LL_SEARCH_SCALAR(h->holders, holder, owner, owner);
	if (holder != NULL)
		return holder;
	if (h->holders == NULL)
		DL_APPEND2(fs->lockers, h, prev_locker, next_locker);
	holder = calloc(1, sizeof(*holder));
	assert(holder != NULL);
	holder->owner = owner;
	holder->has_unlocked = true;
	LL_PREPEND(h->holders, holder);
	return holder;
}

static void
holder_free(struct files *fs, struct handle *h, struct holder *holder)
{
	LL_DELETE(h->holders, holder);
	free(holder);
	if (h->holders == NULL)
		DL_DELETE2(fs->lockers, h, prev_locker, next_locker);
}

void
holders_granted(struct files *fs, struct handle *h, pid_t tid, uint64_t owner, bool is_exclusive)
{
	struct holder *holder = holder_get(fs, h, owner);
	const uint64_t now = ++fs->n_grants;

	holder->thread = tid;
	holder->process = caller_process(tid);
	holder->opener = handle_opener(h);
	outdated_locked(fs->rq, holder->process);
	outdated_locked(fs->rq, holder->opener);
	if (holder->since == 0)
		holder->since = now;
	if (holder->exclusive_since == 0 && is_exclusive)
		holder->exclusive_since = now;
}

void
holders_note_range(struct handle *h, const struct lock_spec *spec)
{
	struct holder *holder;

	LL_SEARCH_SCALAR(h->holders, holder, owner, spec->owner);
	assert(holder != NULL);
	holder->start = holder->has_unlocked ? spec->start : MIN(holder->start, spec->start);
	holder->end = holder->has_unlocked ? spec->end : MAX(holder->end, spec->end);
	holder->has_unlocked = false;
}

/* A POSIX lock ends through any descriptor.  In SQLite, a process's last reader unlocks for all. */
void
holders_note_unlock(struct handle *h, const struct lock_spec *spec)
{
	const struct handle *each;
	struct holder *holder;

	DL_FOREACH (h->file->handles, each) {
		LL_SEARCH_SCALAR(each->holders, holder, owner, spec->owner);
		if (holder != NULL && spec->start <= holder->start && holder->end <= spec->end)
			holder->has_unlocked = true;
	}
}

bool
holders_have_unlocked(const struct handle *h)
{
	const struct holder *holder;

	LL_SEARCH_SCALAR(h->holders, holder, has_unlocked, false);
	return holder == NULL;
}

void
holders_acquired(struct files *fs, struct handle *h)
{
	if (h->holders == NULL)
		return;
	h->acquired_at = ++fs->n_grants;
	DL_DELETE2(fs->lockers, h, prev_locker, next_locker);
	DL_PREPEND2(fs->lockers, h, prev_locker, next_locker);
}

void
holders_prune(struct files *fs, struct handle *h)
{
	const uint64_t node = kview_real(fs->kview, h->ino);
	struct store_txn *t = requests_view(fs->rq);
	/* The tree does not show what the holders of an ended session still count on. */
	const bool has_session = h->holders != NULL && tree_session_exists(t, h->lock_session);
	struct holder *holder, *next;

	LL_FOREACH_SAFE (has_session ? h->holders : NULL, holder, next) {
		bool has_any = false, has_exclusive = false;
		struct tree_lock l = {0};

		while (!has_exclusive && tree_lock_next(t, node, l.ordinal, &l)) {
			if (l.waits || l.session != h->lock_session || l.owner != holder->owner)
				continue;
			has_any = true;
			has_exclusive = l.exclusive;
		}
		if (!has_any)
			holder_free(fs, h, holder);
		else if (!has_exclusive)
			holder->exclusive_since = 0;
	}
	store_abort(t);
}

bool
handle_has_uncommitted_writes(const struct handle *h)
{
	return h->draft != NULL && (h->draft->dirty || draft_failed(h) != 0 || h->owed.err != 0);
}

const struct holder *
holder_find(const struct handle *h, uint64_t owner)
{
	const struct holder *holder;

	LL_SEARCH_SCALAR(h->holders, holder, owner, owner);
	return holder;
}

bool
holder_is(const struct holder *holder, pid_t process)
{
	return process > 0 && (process == holder->process || process == holder->opener);
}

bool
holders_acquired_since(const struct files *fs, uint64_t since, pid_t process)
{
	const struct handle *lock = fs->lockers;
	const struct holder *holder;

	for (; lock != NULL && lock->acquired_at > since; lock = lock->next_locker) {
		LL_FOREACH (lock->holders, holder) {
			if (holder_is(holder, process))
				return true;
		}
	}
	return false;
}

bool
holders_acquired_since_read(struct files *fs, struct handle *h, pid_t tid)
{
	const uint64_t since = h->read_at;

	if (fs->lockers == NULL || fs->lockers->acquired_at <= since)
		return false;
	h->read_at = fs->n_grants;
	return holders_acquired_since(fs, since, h->opener) ||
	    holders_acquired_since(fs, since, caller_process(tid));
}

/* ---- holders that may write through a mapping ---- */

/* A child inherits mappings, and its ancestors cannot be found after it has exited. */
void
holders_note_ancestors(struct files *fs)
{
	const struct handle *lock;
	struct holder *holder;
	const struct file *f;

	for (f = fs->paged; f != NULL && !page_cache_has_writers(f); f = f->cache.next)
		continue;
	if (f == NULL)
		return;
	DL_FOREACH2 (fs->lockers, lock, next_locker) {
		LL_FOREACH (lock->holders, holder) {
			const bool is_known = holder->lineage.processes[0] == holder->process;

			if (holder->exclusive_since != 0 && !is_known)
				caller_lineage(holder->process, &holder->lineage);
		}
	}
}

/* Processes outside govfsd's pid namespace all look alike. */
bool
holder_may_have_mapped(const struct holder *holder, const struct handle *h)
{
	if (holder->exclusive_since == 0 || !h->reads || !h->writes)
		return false;
	if (holder_is(holder, h->opener) || (holder->process <= 0 && h->opener <= 0))
		return true;
	for (unsigned i = 0; i < holder->lineage.n; i++) {
		if (holder->lineage.processes[i] == h->opener)
			return true;
	}
	return false;
}

/* A daemon's parent opens a file and exits.  Nothing then says which process has inherited it. */
static bool
has_outlived_opener(const struct handle *h)
{
	return page_cache_is_writable_by(h) && h->opener > 0 && !caller_alive(h->opener);
}

bool
holder_may_write_pages(const struct file *f, const struct handle *lock, const struct holder *holder)
{
	const struct handle *h;

	if (holder->exclusive_since == 0)
		return false;
	if (lock->file == f)
		return true;
	DL_FOREACH (f->handles, h) {
		if (holder_may_have_mapped(holder, h) || has_outlived_opener(h))
			return true;
	}
	return false;
}

/* ---- their end, and the next process ---- */

void
holders_free(struct files *fs, struct handle *h)
{
	while (h->holders != NULL)
		holder_free(fs, h, h->holders);
}

static void
holder_carry(struct files *fs, struct carry *c, struct handle *h, uint64_t owner)
{
	struct holder *holder;

	handle_ref_carry(fs, c, &h);
	if (h == NULL)
		carry_damaged();
	carry_u64(c, &h->acquired_at);
	carry_u64(c, &owner);
	holder = holder_get(fs, h, owner);
	if (carry_reads(c)) /* unless holders_carry_ranges() knows better */
		holders_note_range(h, &(const struct lock_spec){.owner = owner, .end = UINT64_MAX});
	carry_int(c, &holder->thread);
	carry_int(c, &holder->process);
	carry_int(c, &holder->opener);
	carry_u64(c, &holder->since);
	carry_u64(c, &holder->exclusive_since);
	if (!h->writes)
		handle_note_reader(h, 0, holder->opener);
}

void
holders_carry(struct files *fs, struct carry *c)
{
	const struct holder *holder;
	struct handle *h;

	assert(!carry_reads(c) || fs->lockers == NULL);
	carry_u64(c, &fs->n_grants);
	for (uint32_t i = 0; i < LIMIT_HANDLES; i++) {
		if (fs->handles[i] != NULL)
			carry_u64(c, &fs->handles[i]->read_at);
	}
	DL_FOREACH2 (fs->lockers, h, next_locker) {
		LL_FOREACH (h->holders, holder) {
			if (carry_more(c, true))
				holder_carry(fs, c, h, holder->owner);
		}
	}
	while (carry_more(c, false))
		holder_carry(fs, c, NULL, 0);
	if (carry_reads(c)) /* their ancestors are not handed over */
		holders_note_ancestors(fs);
}

static void
range_carry(struct files *fs, struct carry *c, struct handle *h, uint64_t owner)
{
	struct holder *holder;

	handle_ref_carry(fs, c, &h);
	carry_u64(c, &owner);
	if (h == NULL || holder_find(h, owner) == NULL)
		carry_damaged();
	holder = holder_get(fs, h, owner);
	carry_u64(c, &holder->start);
	carry_u64(c, &holder->end);
	carry_bool(c, &holder->has_unlocked);
}

void
holders_carry_ranges(void *files, struct carry *c)
{
	struct files *fs = files;
	const struct holder *holder;
	struct handle *h;

	DL_FOREACH2 (carry_reads(c) ? NULL : fs->lockers, h, next_locker) {
		LL_FOREACH (h->holders, holder) {
			if (carry_more(c, true))
				range_carry(fs, c, h, holder->owner);
		}
	}
	while (carry_more(c, false))
		range_carry(fs, c, NULL, 0);
}

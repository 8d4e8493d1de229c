/*
 * mapped.c: files that may be written through a shared mapping.
 *
 * The kernel has one page cache for a file, and sends a changed page when it likes, through any
 * handle that maps it.  So all such pages go into one draft, from which the cache is also refilled.
 * A release of a lock first fetches them (calls/write_back.c).  page_cache.h has the states.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/carry.h"
#include "base/reason.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/mapping/mapping.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

void
mapped_add(struct files *fs, struct handle *h)
{
	const bool is_new = h->file->cache.state == PAGE_CACHE_UNUSED ||
	    h->mapping.is_mapped != page_cache_is_writable_by(h);

	page_cache_use(fs, h);
	if (is_new)
		holders_note_ancestors(fs);
}

/* ---- the draft behind the page cache ---- */

static bool
has_writes(const struct handle *h)
{
	const struct draft *d = h != NULL ? h->draft : NULL;

	return d != NULL && d->dirty && draft_error(d) == 0 && h->wrote > d->n_committed;
}

struct draft *
mapped_pages(const struct file *f)
{
	return has_writes(f->cache.writer) ? f->cache.writer->draft : NULL;
}

struct draft *
mapped_pages_beside(const struct handle *h)
{
	struct draft *d = h->reads && h->writes ? mapped_pages(h->file) : NULL;

	return d != NULL && d != h->draft && !draft_is_replacement(d) ? d : NULL;
}

/* Old bytes in the cache would come back with the next written page, and undo that draft. */
const struct draft *
mapped_shown(const struct file *f)
{
	const struct draft *in_place = NULL;
	const struct handle *h;
	bool is_mapped = false;

	if (mapped_pages(f) != NULL)
		return mapped_pages(f);
	DL_FOREACH (f->handles, h) {
		is_mapped |= h->mapping.is_mapped;
		if (!has_writes(h) || h->draft->given.set != 0) /* it may be for other readers */
			continue;
		if (h->mapping.is_mapped)
			return h->draft;
		if (!draft_is_replacement(h->draft))
			in_place = h->draft;
	}
	return is_mapped ? in_place : NULL;
}

/* All programs share the page cache, so it gets the newest version.  read(2) keeps its own. */
const struct version *
mapped_version(struct files *fs, struct handle *h)
{
	version_drop(fs, h->account, h->mapping.pin);
	h->mapping.pin = version_pin(fs, h);
	if (h->mapping.pin != NULL && h->mapping.pin->rev >= h->pin->rev)
		return h->mapping.pin;
	page_cache_outdate(h->file);
	return h->pin;
}

void
mapped_note_read(struct files *fs, const struct handle *h, const struct draft *shown)
{
	struct file *f = h->file;
	struct attr attr;

	/* Changes to an alias are not replayed, so nothing else drops its pages. */
	if (h->node->alias != 0 || h->node->n_drafts > (shown != NULL))
		page_cache_outdate(f);
	if (h->node->alias != 0)
		f->cache.rev = file_attr(fs, f).rev;
	else if (requests_attr(fs->rq, h->ino, &attr)) /* the replay has dropped older pages */
		f->cache.rev = MAX(f->cache.rev, attr.rev);
}

static bool
can_take_pages(struct files *fs, const struct handle *h)
{
	return page_cache_is_writable_by(h) && !handle_lost(fs, h) && draft_failed(h) == 0;
}

/* The handle through which the latest holder may have mapped the file, or NULL. */
static struct handle *
find_holders_handle(struct files *fs, const struct file *f)
{
	const struct holder *holder;
	const struct handle *lock;
	struct handle *h;

	DL_FOREACH2 (fs->lockers, lock, next_locker) {
		LL_FOREACH (lock->holders, holder) {
			DL_FOREACH (f->handles, h) {
				if (holder_may_have_mapped(holder, h) && can_take_pages(fs, h))
					return h;
			}
		}
	}
	return NULL;
}

/* Without a lock, nothing says which of several programs has written a page. */
bool
mapped_has_foreign_pages(struct files *fs, const struct handle *h)
{
	const struct handle *other;

	if (mapped_pages(h->file) != h->draft || draft_is_replacement(h->draft))
		return false;
	DL_FOREACH (h->file->handles, other) {
		if (other->mapping.is_mapped && !other->released && other->draft != h->draft)
			return find_holders_handle(fs, h->file) == NULL;
	}
	return false;
}

/* The pages belong in the draft that also has their writer's ordinary writes. */
static struct handle *
find_page_writer(struct files *fs, const struct file *f)
{
	struct handle *h;

	if (has_writes(f->cache.writer) && can_take_pages(fs, f->cache.writer))
		return f->cache.writer;
	DL_FOREACH (f->handles, h) {
		if (h->mapping.is_mapped && has_writes(h) && can_take_pages(fs, h))
			return h;
	}
	return find_holders_handle(fs, f);
}

static struct handle *
choose_writer(struct files *fs, struct handle *h)
{
	struct file *f = h->file;
	/* The pages of a former holder must fail with its handle (L4). */
	struct handle *writer = can_take_pages(fs, h) ? find_page_writer(fs, f) : NULL;

	if (writer == NULL)
		writer = h;
	mapped_add(fs, writer);
	if (!can_take_pages(fs, writer))
		return writer;
	f->cache.writer = writer;
	/* F4: the page may have been read through another handle. */
	if ((!has_writes(writer) || draft_only_grows(writer->draft)) && f->cache.rev != 0)
		handle_note_read(writer, MAX(writer->base_rev, f->cache.rev));
	return writer;
}

static uint64_t
shown_size(const struct draft *d, uint64_t committed_size)
{
	const struct asker who = {d, 0, caller_was_run_by, credentials_in_group};
	const struct shown_base v = {.content = slice_of(NULL, committed_size)};
	struct shown s;

	assert(d->dirty);
	shown(&v, d, &who, &s);
	return s.attr.size;
}

uint64_t
mapped_least_size(const struct knode *node, uint64_t size)
{
	const struct handle *h;

	DL_FOREACH (file_handles(node), h) {
		if (h->mapping.is_mapped && !h->released && h->draft->dirty)
			size = MAX(size, shown_size(h->draft, size));
	}
	return size;
}

/* A page does not extend a shortened file, even if a stat has restored the kernel's size. */
static size_t
trim(struct files *fs, const struct handle *h, uint64_t off, size_t len)
{
	const uint64_t committed_size = file_attr(fs, h->file).size;
	uint64_t size = h->draft->dirty ? 0 : committed_size;
	const struct draft *d;

	DL_FOREACH (h->file->drafts, d) {
		if (d->dirty)
			size = MAX(size, shown_size(d, committed_size));
	}
	return off < size ? MIN(len, size - off) : len;
}

int
mapped_begin_write(struct files *fs, struct handle *sender, struct slice *pages, uint64_t off,
    struct handle **ret_writer)
{
	struct handle *h;
	int err;

	if (!handle_lost(fs, sender))
		(void)timed_out_write(fs, sender, false); /* O5; its error is found again below */
	h = *ret_writer = choose_writer(fs, sender);
	draft_join(fs, h, h->opener);
	err = handle_lost(fs, h) ? handle_lost_error(h) : draft_failed(h);
	if (err != 0)
		return err;
	draft_continue(fs, h, false);
	h->mapping.replaces = draft_is_replacement(h->draft) || h->draft->parts.all;
	pages->len = trim(fs, h, off, pages->len);
	return expired_error(fs, h->draft);
}

int
mapped_end_write(struct files *fs, struct handle *h, struct slice pages, uint64_t off, int err)
{
	struct draft *d = h->draft;

	if (err == 0)
		err = draft_write(fs, h, pages.ptr, pages.len, off);
	if (err != 0) {
		handle_refused(fs, h, err);
		save_write_failed(fs, h, err);
		owed_page_lost(h, err);
		page_cache_note_loss(h, err);
		return err;
	}
	h->written = true;
	h->mapping.wrote = h->wrote;
	locked_writes_note_pages(fs, d);
	draft_by(fs, d, h->opener);
	draft_note_writer(fs, d, 0);
	return 0;
}

/* ---- lost pages ---- */

/* Narrower than holder_may_write_pages(), because another program must not take the report away. */
static bool
has_lost_pages(const struct handle *h, const struct handle *lock, const struct holder *holder)
{
	if (h->mapping.err == 0 || h->released)
		return false;
	return h == lock || holder_is(holder, h->opener) ||
	    holder_is(holder, h->file->cache.holder) || (holder->process <= 0 && h->opener <= 0);
}

/* A conflict (F4) and the rest of a rewrite (F1) still fail until the file is reopened. */
static void
end_report(struct files *fs, struct handle *h)
{
	const int err = draft_failed(h);
	const bool is_lasting = err == -ESTALE || h->mapping.replaces;
	const bool resumes = err != 0 && !is_lasting && !handle_lost(fs, h);

	if (resumes && !timed_out_resume(fs, h))
		return;
	h->mapping.err = 0;
	(void)owed_take(h); /* the lock request returns it */
}

/* A store into a mapping cannot fail, and the mapping reverts to the committed content. */
int
mapped_report_loss(struct files *fs, const struct handle *lock, fuse_req_t req, bool is_grant)
{
	const struct holder *holder;
	const struct file *f;
	struct handle *h;
	int err = 0;

	/* A database would take the error for contention, and try again. */
	if (lock->file->shm != NULL)
		return is_grant ? shm_grant(lock->file) : 0;
	LL_SEARCH_SCALAR(lock->holders, holder, thread, fuse_req_ctx(req)->pid);
	if (holder == NULL || holder->exclusive_since == 0)
		return 0;
	DL_FOREACH2 (fs->paged, f, cache.next) {
		DL_FOREACH (f->handles, h) {
			if (!has_lost_pages(h, lock, holder))
				continue;
			err = h->mapping.err == -ETIMEDOUT ? -ETIMEDOUT : -EIO;
			if (is_grant || f != lock->file) /* else the refusal's own reason stays */
				reason_note(0, SLICE_EMPTY, lock->ino, err, "writes through a "
				    "mapping of inode %" PRIu64 " were not committed (%s); take "
				    "the lock again, check the content and repeat them", h->ino,
				    strerror(-h->mapping.err));
			if (is_grant)
				end_report(fs, h);
		}
	}
	return err;
}

/* ---- for the next process ---- */

void
mapped_assume(struct files *fs, struct handle *h)
{
	if (h->node == NULL || !h->node->paged)
		return;
	mapped_add(fs, h);
	page_cache_outdate(h->file);
}

static void
paged_carry(struct files *fs, struct carry *c, struct handle *h)
{
	handle_ref_carry(fs, c, &h);
	if (h == NULL || h->file == NULL)
		carry_damaged();
	carry_bool(c, &h->mapping.is_mapped);
	if (h->mapping.is_mapped && h->draft == NULL)
		carry_damaged();
	carry_bool(c, &h->mapping.replaces);
	carry_u64(c, &h->mapping.wrote);
	carry_int(c, &h->mapping.err);
	if (h->mapping.err > 0 || (h->mapping.err != 0 && h->draft == NULL))
		carry_damaged();
	carry_int(c, &h->file->cache.holder);
	carry_u64(c, &h->file->cache.rev);
	handle_ref_carry(fs, c, &h->file->cache.writer);
}

void
mapped_carry(void *files, struct carry *c)
{
	struct files *fs = files;
	const struct file *f;
	struct handle *h;

	for (f = carry_reads(c) ? NULL : fs->paged; f != NULL; f = f->cache.next) {
		DL_FOREACH (f->handles, h) {
			if (carry_more(c, true))
				paged_carry(fs, c, h);
		}
	}
	while (carry_more(c, false))
		paged_carry(fs, c, NULL);
}

/*
 * page_cache.c: see page_cache.h.
 */
#include "config.h"

#include <assert.h>

#include "files/open/open.h"
#include "files/open/table.h"

/* ---- the file ---- */

void
page_cache_use(struct files *fs, struct handle *h)
{
	struct file *f = h->file;

	assert(f->handles != NULL);
	h->mapping.is_mapped = page_cache_is_writable_by(h);
	if (f->cache.state != PAGE_CACHE_UNUSED)
		return;
	DL_APPEND2(fs->paged, f, cache.prev, cache.next);
	f->cache.state = PAGE_CACHE_CURRENT;
}

void
page_cache_outdate(struct file *f)
{
	if (f->cache.state == PAGE_CACHE_CURRENT)
		f->cache.state = PAGE_CACHE_OUTDATED;
}

void
page_cache_write_back(struct files *fs, struct file *f)
{
	assert(f->cache.state != PAGE_CACHE_UNUSED);
	f->cache.state = PAGE_CACHE_CURRENT;
	f->cache.written_back_for = fs->n_releases;
}

void
page_cache_note_holder(struct file *f, pid_t process)
{
	f->cache.holder = process;
}

void
page_cache_follow(struct file *f, uint64_t before, uint64_t rev)
{
	if (f->cache.rev == before)
		f->cache.rev = rev;
}

void
page_cache_remove(struct files *fs, struct handle *h)
{
	struct file *f = h->file;

	if (f->cache.writer == h)
		f->cache.writer = NULL;
	if (f->handles != NULL || f->cache.state == PAGE_CACHE_UNUSED)
		return;
	DL_DELETE2(fs->paged, f, cache.prev, cache.next);
	f->cache.state = PAGE_CACHE_UNUSED;
}

/* ---- its handles ---- */

bool
page_cache_is_writable_by(const struct handle *h)
{
	return h->reads && h->writes && !h->released;
}

/* Pages of a deleted file reach no other host, and the helper may be unable to open it. */
bool
page_cache_has_writers(const struct file *f)
{
	const struct handle *h;

	if (f == NULL || file_dead(f->node))
		return false;
	DL_FOREACH (f->handles, h) {
		if (page_cache_is_writable_by(h))
			return true;
	}
	return false;
}

void
page_cache_note_loss(struct handle *h, int err)
{
	assert(err < 0);
	h->mapping.err = err;
	h->mapping.wrote = 0;
	page_cache_outdate(h->file);
}

void
page_cache_lose(struct draft *d, int err)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (h->draft == d && h->mapping.wrote > d->n_committed)
			page_cache_note_loss(h, err);
	}
}

void
page_cache_left_draft(struct handle *h)
{
	h->mapping.wrote = 0;
}

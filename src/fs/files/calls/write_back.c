/*
 * write_back.c: a lock command first has the kernel send and drop the pages of mapped files.
 *
 * Pages that a holder has changed are writes under its lock (L8), and outdated pages must not be
 * read under the next one.
 */
#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/container.h"
#include "base/log.h"
#include "files/calls/calls.h"
#include "files/commit/flusher.h"
#include "files/locked/locked.h"
#include "files/mapping/mapping.h"
#include "files/open/open.h"
#include "files/open/table.h"

/* The replay helper opens the file, so the kernel sends its changed pages and drops all. */
struct write_back {
	struct notification open;
	struct flusher *flusher;
	struct handle *lock; /* whose release this delays, counted in n_locking; or NULL */
	enum { WRITE_BACK_FIRST, WRITE_BACK_FAILED, WRITE_BACK_REPEATED } state;
	bool was_void; /* shm_is_void(), before the kernel was asked */
	struct write_back *prev, *next;
};

static void
on_written_back(struct notification *n)
{
	struct write_back *w = container_of(n, struct write_back, open);
	struct flusher *f = w->flusher;
	struct files *fs = f->files;

	assert(w->state != WRITE_BACK_FAILED && f->n_flushes > 0);
	if (n->err != 0 && page_cache_has_writers(file_find(fs, n->ino))) {
		if (w->state == WRITE_BACK_FIRST)
			log_warn("mount: inode %" PRIu64 ": cannot fetch the pages that a mapping "
			    "may have changed: %s; its lock stays until that works or the file is "
			    "closed", n->ino, strerror(-n->err));
		w->state = WRITE_BACK_FAILED;
		return;
	}
	DL_DELETE(fs->write_backs, w);
	if (w->was_void)
		shm_dropped(fs, file_find(fs, n->ino));
	if (w->lock != NULL) {
		if (f->command != NULL)
			(void)release_commit_writes(f, &f->command->ereq.command);
		w->lock->n_locking--;
		handle_idle(fs, w->lock);
	}
	free(w);
	flusher_end(f, 0);
}

static void
begin_write_back(struct flusher *f, struct file *file, struct handle *lock)
{
	struct files *fs = f->files;
	struct write_back *w = malloc(sizeof(*w));

	assert(w != NULL);
	*w = (struct write_back){.open = {.ino = file->node->ino, .done = on_written_back},
	    .flusher = f, .lock = lock, .was_void = shm_is_void(file)};
	page_cache_write_back(fs, file);
	flusher_hold(f);
	if (lock != NULL)
		lock->n_locking++;
	DL_APPEND(fs->write_backs, w);
	replay_drop_pages(fs->rq->replay, &w->open);
}

void
write_back_begin(struct flusher *f, struct handle *lock, const struct holder *holder)
{
	struct files *fs = f->files;
	struct file *file;

	assert((lock == NULL) == (holder == NULL));
	DL_FOREACH2 (fs->paged, file, cache.next) {
		if (file->cache.written_back_for == fs->n_releases || !page_cache_has_writers(file))
			continue;
		if (shm_is_used(fs, file)) {
			if (shm_is_void(file))
				begin_write_back(f, file, NULL);
		} else if (lock != NULL && holder_may_write_pages(file, lock, holder)) {
			page_cache_note_holder(file, holder->process);
			begin_write_back(f, file, lock);
		} else if (lock == NULL && file->cache.state == PAGE_CACHE_OUTDATED) {
			begin_write_back(f, file, NULL);
		}
	}
}

void
write_back_tick(struct files *fs)
{
	struct write_back *w;

	DL_FOREACH (fs->write_backs, w) {
		if (w->state != WRITE_BACK_FAILED)
			continue;
		w->state = WRITE_BACK_REPEATED;
		replay_drop_pages(fs->rq->replay, &w->open);
	}
}

bool
write_back_is_under_way(const struct files *fs)
{
	return fs->write_backs != NULL;
}

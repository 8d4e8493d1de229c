/*
 * reading.c: files that are read while their content changes.
 *
 * read(2) shows the version that its handle has pinned.  But the kernel has ways
 * to read that ask the inode, not the handle: fstat(2), and the page cache, which
 * serves mmap(2), execve(2) and on some kernels sendfile(2) and splice(2).  Those
 * who use them mostly open a file, read it and close it at once.  So that they
 * get one whole version, too,
 *
 * - a file gets new content from another host when those who have just opened it
 *   have read it, or after some time; who opens it meanwhile waits for that;
 * - while a program runs, its file stays as it is on this host: a disk would
 *   refuse to write it (ETXTBSY), but nobody can refuse what another host did.
 *
 * Who keeps a file open for longer finds what a disk would show: by its inode at
 * any time, by read(2) when it begins at the start again.  So does who reads by
 * the inode what a program on this very host writes in place: the kernel changes
 * its size and pages itself, before anybody is asked.
 */
#include "config.h"

#include "base/clock.h"
#include "caller/caller.h"
#include "files/calls/calls.h"
#include "files/content/content.h"
#include "files/mapping/mapping.h"
#include "files/open/open.h"
#include "files/open/table.h"

/* Linux marks what execve(2) opens: __FMODE_EXEC in linux/fs.h. */
#define RUNS 0x20

void
reading_begins(struct files *fs, struct handle *h, pid_t tid)
{
	h->reading = (struct reading){.since_ns = clock_now_ns()};
	handle_note_reader(h, tid, 0);
}

/* A process that waits for a lock waits for this very content, so the content must not wait. */
static bool
is_awaited(const struct handle *h, uint64_t now)
{
	const bool only_reads = !h->writes || (h->mapping.is_mapped && !h->written);
	const bool uses_locks = h->n_locking > 0 || h->has_flock || h->has_ranges;
	const bool is_open = !h->released && h->pin != NULL;
	const uint64_t limit_ms = h->reading.done ? LIMIT_READ_DONE_MS : LIMIT_READ_MS;

	if (!only_reads || !is_open || uses_locks)
		return false;
	return now - h->reading.since_ns < limit_ms * NS_PER_MS;
}

static bool
is_running(const struct knode *node)
{
	const struct handle *h;

	DL_FOREACH (file_handles(node), h)
		if ((h->flags & RUNS) != 0 && h->pin != NULL)
			return true;
	return false;
}

enum replay_wait
reading_content(struct files *fs, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);
	enum replay_wait wait = REPLAY_NOW;
	const struct handle *h;
	uint64_t now;

	if (node == NULL)
		return REPLAY_NOW;
	/* Until it has the new size, too. */
	file_get(fs, node)->moving = true;
	if (is_running(node))
		return REPLAY_LATER;
	now = clock_now_ns();
	DL_FOREACH (file_handles(node), h) {
		if (!is_awaited(h, now))
			continue;
		if (now - h->reading.since_ns > LIMIT_READ_ALL_WAIT_MS * NS_PER_MS)
			return REPLAY_READER;
		wait = REPLAY_SOON;
	}
	return wait;
}

/* Did the caller open it, or an ancestor, from which it may be inherited?  True if unknown. */
static bool
may_belong_to(struct handle *h, const struct lineage *caller)
{
	const pid_t opener = handle_opener(h);

	for (unsigned i = 0; i < caller->n; i++)
		if (caller->processes[i] == opener)
			return true;
	return opener <= 0 || caller->n == 0;
}

/* fstat(2) does not tell FUSE its descriptor, so only the process identifies a reader. */
bool
reading_is_by(struct files *fs, uint64_t ino, const struct lineage *caller)
{
	const struct knode *node = kview_find(fs->kview, ino);
	const uint64_t now = clock_now_ns();
	struct handle *h;

	if (node == NULL)
		return false;
	DL_FOREACH (file_handles(node), h)
		if (is_awaited(h, now) && may_belong_to(h, caller))
			return true;
	return false;
}

/* A read-only open that still waits has no version yet. */
static bool
can_be_read(const struct handle *h)
{
	return h->reads && !h->released && (h->writes || h->pin != NULL);
}

bool
reading_is_open_in(struct files *fs, uint64_t ino, const struct lineage *caller)
{
	const struct knode *node = kview_find(fs->kview, ino);
	struct handle *h;

	if (node == NULL)
		return false;
	DL_FOREACH (file_handles(node), h)
		if (can_be_read(h) && may_belong_to(h, caller))
			return true;
	return false;
}

bool
reading_wants_current(const struct files *fs, const struct handle *h, uint64_t off)
{
	if (h->writes || h->pin == NULL || is_awaited(h, clock_now_ns()))
		return false;
	return off == 0 || off >= h->pin->size;
}

void
reading_moved(struct files *fs, uint64_t ino)
{
	struct file *file = file_find(fs, ino);

	if (file != NULL)
		file->moving = false;
}

bool
reading_waits(const struct handle *h)
{
	return h->file->moving && !h->writes && !is_running(h->node);
}

bool
reading_changed(const struct handle *h)
{
	if (h->draft != NULL && h->draft->dirty)
		return false; /* it reads its own */
	return h->file->rewritten_ns != 0 && clock_now_ns() -
	    h->file->rewritten_ns < LIMIT_READ_MS * NS_PER_MS;
}

void
reading_pages(struct files *fs, struct handle *h)
{
	if (!h->node->paged)
		kview_paged(fs->kview, h->ino);
	mapped_add(fs, h);
	h->reading.done = false;
	if (!h->writes)
		handle_refresh(fs, h);
}

void
reading_plain(struct files *fs, struct handle *h, uint64_t off)
{
	uint64_t since = h->file->rewritten_ns;
	bool is_read_again = h->read_to != 0 &&
	    clock_now_ns() - h->reading.since_ns > LIMIT_READ_MS * NS_PER_MS;

	/* Who has read a part may map the rest, as the dynamic linker does. */
	if (h->pin != NULL && off >= h->pin->size)
		h->reading.done = true;
	if (off != 0 || since == 0)
		return;
	/* A watcher that keeps the file open reads it again as soon as it is woken (W4). */
	if (clock_now_ns() - since > LIMIT_READ_AGAIN_MS * NS_PER_MS ||
	    (!h->writes && is_read_again))
		handle_refresh(fs, h);
}

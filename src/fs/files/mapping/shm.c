/*
 * shm.c: the pages of a database's shared memory stay on this host while it is open.
 *
 * SQLite's WAL index and LMDB's lock table have one user (locks/shared_memory.c), which cannot be
 * told that a page has reverted.  A draft is lost if its commit is refused or times out, so pages
 * that the kernel sends are kept here, and refill its cache.  They enter a draft only when the
 * user gives up its lock.
 *
 * The index must not outlast the frames that it lists.  With synchronous=NORMAL, no fsync reports
 * their loss.  The index then gets an empty header, so that SQLite rebuilds it from the WAL.
 * That waits for the end of a write transaction, which would take all frames for its own.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "base/reason.h"
#include "base/text.h"
#include "fence/fence.h"
#include "files/mapping/mapping.h"
#include "files/open/open.h"
#include "files/open/table.h"

enum { BLOCK = 4096 };		   /* divides every page size */
enum { SQLITE_HEADERS_SIZE = 96 }; /* both copies, at the start of the WAL index */
enum { SQLITE_WRITE_BYTE = 120 };  /* a write transaction locks it */

struct shm {
	struct handle *handle; /* of its user's lock; it pays for the bytes */
	uint64_t owner, byte;  /* of that lock */
	struct buf bytes;
	struct buf is_kept; /* one byte for each block of `bytes' */
	bool is_void;	    /* its header is to be emptied, once the kernel has dropped it */
	bool asks_to_write; /* in its last lock request; SQLite makes one at a time */
	bool is_writing;    /* SQLITE_WRITE_BYTE was granted, and no unlock has come */
};

void
shm_begin(struct files *fs, struct handle *h, uint64_t owner, uint64_t byte)
{
	struct shm *m;

	assert(h->reads && h->writes);
	if (shm_is_used(fs, h->file))
		return;
	m = h->file->shm = malloc(sizeof(*m));
	assert(m != NULL);
	*m = (struct shm){.handle = h, .owner = owner, .byte = byte};
	buf_init(&m->bytes, LIMIT_FILE_MAX);
	buf_init(&m->is_kept, howmany(LIMIT_FILE_MAX, BLOCK));
}

void
shm_forget(struct files *fs, const struct handle *h)
{
	struct shm *m = h->file->shm;

	if (m == NULL || m->handle != h)
		return;
	h->file->shm = NULL;
	account_let_go(fs, h->account, m->bytes.len);
	buf_fini(&m->bytes);
	buf_fini(&m->is_kept);
	free(m);
}

/* A user that has lost its lock still runs on this memory, but must not hide the next one's. */
bool
shm_is_used(struct files *fs, const struct file *f)
{
	const struct handle *h = f->shm != NULL ? f->shm->handle : NULL;

	if (h != NULL && h->lock_session != session_id(fs->session) &&
	    !fence_is_unclaimed(fs->rq->fence, kview_real(fs->kview, h->ino), handle_fh(h)))
		shm_forget(fs, h);
	return f->shm != NULL;
}

bool
shm_is_kept_for(struct files *fs, const struct handle *h)
{
	return h->file != NULL && shm_is_used(fs, h->file) && h->file->shm->handle == h;
}

static size_t
grow_to(struct buf *b, size_t len)
{
	const size_t by = len > b->len ? len - b->len : 0;
	uint8_t *zeros = by > 0 ? buf_grow(b, by) : NULL;

	assert(by == 0 || zeros != NULL);
	if (by > 0)
		memset(zeros, 0, by);
	return by;
}

bool
shm_write(struct files *fs, const struct file *f, struct slice data, uint64_t off)
{
	const uint64_t end = off + data.len;
	struct shm *m;

	if (!shm_is_used(fs, f) || data.len == 0 || end > LIMIT_FILE_MAX)
		return false;
	assert(off % BLOCK == 0);
	m = f->shm;
	account_hold(fs, m->handle->account, grow_to(&m->bytes, end));
	(void)grow_to(&m->is_kept, howmany(end, BLOCK));
	memcpy(m->bytes.ptr + off, data.ptr, data.len);
	memset(m->is_kept.ptr + off / BLOCK, true, howmany(data.len, BLOCK));
	return true;
}

/* Empty if the kernel has not sent that block. */
static struct slice
block_at(const struct shm *m, size_t off)
{
	if (off >= m->bytes.len || !m->is_kept.ptr[off / BLOCK])
		return SLICE_EMPTY;
	return slice_of(m->bytes.ptr + off, MIN(BLOCK - off % BLOCK, m->bytes.len - off));
}

void
shm_read(const struct file *f, struct buf *pages, uint64_t off)
{
	assert(f->shm != NULL);
	for (size_t at = 0; at < pages->len; at += BLOCK) {
		const struct slice block = block_at(f->shm, off + at);

		if (block.len > 0)
			memcpy(pages->ptr + at, block.ptr, MIN(block.len, pages->len - at));
	}
	if (shm_is_void(f) && off == 0 && pages->len > 0)
		memset(pages->ptr, 0, MIN(SQLITE_HEADERS_SIZE, pages->len));
}

void
shm_end(struct files *fs, const struct handle *h)
{
	const struct shm *m = h->file->shm;
	bool is_lost;

	if (m == NULL || m->handle != h)
		return;
	/* The commit would be refused or discarded, and count as a failed save. */
	is_lost = file_dead(h->node) || handle_lost(fs, h) || caller_process_dying(h->opener);
	if (is_lost)
		page_cache_outdate(h->file);
	for (size_t off = 0; !is_lost && off < m->bytes.len; off += BLOCK) {
		struct slice block = block_at(m, off);
		struct handle *writer;
		int err;

		if (block.len == 0)
			continue;
		err = mapped_begin_write(fs, m->handle, &block, off, &writer);
		(void)mapped_end_write(fs, writer, block, off, err);
	}
	shm_forget(fs, h);
}

void
shm_lock(const struct file *f, uint64_t owner, uint64_t start, bool is_exclusive)
{
	if (f->shm != NULL && f->shm->owner == owner)
		f->shm->asks_to_write = is_exclusive && start == SQLITE_WRITE_BYTE;
}

void
shm_unlock(struct files *fs, const struct file *f, uint64_t owner, uint64_t start, uint64_t end)
{
	struct shm *m = f->shm;

	if (m == NULL || m->owner != owner)
		return;
	if (start <= SQLITE_WRITE_BYTE && SQLITE_WRITE_BYTE <= end)
		m->is_writing = m->asks_to_write = false;
	if (start <= m->byte && m->byte <= end)
		shm_end(fs, m->handle);
}

/* ---- lost frames of SQLite's WAL ---- */

/* Finds the directory and the name of the database, if the file's name has that suffix. */
static bool
find_database(struct files *fs, const struct file *f, const char *suffix, uint64_t *ret_dir,
    char ret_name[LIMIT_NAME + 1])
{
	struct store_txn *t = requests_view(fs->rq);
	const bool is_found = kview_name_of(fs->kview, t, kview_real(fs->kview, f->node->ino),
	    ret_dir, ret_name) && text_ends(slice_str(ret_name), suffix);

	store_abort(t);
	if (!is_found)
		return false;
	*ret_dir = kview_real(fs->kview, *ret_dir);
	ret_name[strlen(ret_name) - strlen(suffix)] = '\0';
	return true;
}

static bool
is_index_of(struct files *fs, const struct file *index, const struct file *wal)
{
	char index_name[LIMIT_NAME + 1], wal_name[LIMIT_NAME + 1];
	uint64_t index_dir, wal_dir;

	return find_database(fs, wal, "-wal", &wal_dir, wal_name) &&
	    find_database(fs, index, "-shm", &index_dir, index_name) &&
	    index_dir == wal_dir && strcmp(index_name, wal_name) == 0;
}

void
shm_note_loss(struct files *fs, const struct draft *d)
{
	const struct file *f;

	DL_FOREACH2 (fs->paged, f, cache.next) {
		if (f->shm != NULL && f->shm->handle->opener == d->process &&
		    is_index_of(fs, f, d->file))
			f->shm->is_void = true;
	}
}

bool
shm_is_void(const struct file *f)
{
	return f->shm != NULL && f->shm->is_void && !f->shm->is_writing;
}

/* SQLite asks again, and that request waits for shm_dropped(). */
int
shm_grant(const struct file *f)
{
	assert(f->shm != NULL);
	if (!shm_is_void(f)) {
		f->shm->is_writing |= f->shm->asks_to_write;
		return 0;
	}
	reason_note(0, SLICE_EMPTY, f->node->ino, -EIO, "a transaction was lost, because its WAL "
	    "could not be committed; use synchronous=FULL, which reports that at the COMMIT");
	return -EIO;
}

void
shm_dropped(struct files *fs, const struct file *f)
{
	static const uint8_t zeros[SQLITE_HEADERS_SIZE];

	if (f == NULL || !shm_is_void(f))
		return;
	f->shm->is_void = false;
	(void)shm_write(fs, f, slice_of(zeros, sizeof(zeros)), 0);
}

/* ---- for the next process ---- */

static void
one_carry(struct files *fs, struct carry *c, struct handle *h)
{
	struct shm *m;

	handle_ref_carry(fs, c, &h);
	if (h == NULL || h->draft == NULL || !h->reads)
		carry_damaged();
	if (carry_reads(c))
		shm_begin(fs, h, 0, 0);
	m = h->file->shm;
	carry_u64(c, &m->owner);
	carry_u64(c, &m->byte);
	carry_bool(c, &m->is_void);
	carry_bool(c, &m->asks_to_write);
	carry_bool(c, &m->is_writing);
	carry_buf(c, &m->bytes);
	carry_buf(c, &m->is_kept);
	if (m->is_kept.len != howmany(m->bytes.len, BLOCK))
		carry_damaged();
	if (carry_reads(c))
		account_hold(fs, h->account, m->bytes.len);
}

void
shm_carry(void *files, struct carry *c)
{
	struct files *fs = files;

	for (const struct file *f = carry_reads(c) ? NULL : fs->known; f != NULL; f = f->next) {
		if (f->shm != NULL && carry_more(c, true))
			one_carry(fs, c, f->shm->handle);
	}
	while (carry_more(c, false))
		one_carry(fs, c, NULL);
}

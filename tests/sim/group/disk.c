/*
 * disk.c: each host's disk and local database.
 *
 * The log and the checkpoints are real files.  Their system calls take simulated time and suffer
 * the host's fault, but never wait for the real disk.  A crash loses or tears the write in progress,
 * and a power failure also those that were not synced (page_cache.c).
 *
 * The database is in memory.  It survives a killed process, as the redo file promises, but not a
 * power failure.
 */
#include "config.h"

#include "world.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "store/buffer.h"
#include "store/compact.h"
#include "store/scan.h"
#include "store/store_internal.h"
#include "store/writeback.h"
#include "tests/fake/store_mem.h"

WRAP(open);
WRAP(openat);
WRAP(fcntl);
WRAP(pwrite);
WRAP(write);
WRAP(fallocate);
WRAP(fsync);
WRAP(fdatasync);
WRAP(statvfs);
WRAP(fstatvfs);
WRAP(store_open_lmdb);
WRAP(store_remove_lmdb);
WRAP(buffer_tick);
WRAP(compactor_tick);
WRAP(scan_tick);
WRAP(writeback_tick);

enum { FDS_MAX = 1024, SECTOR_BYTES = 512 };

/* The process that opened each descriptor last. */
static const struct process *fd_owners[FDS_MAX];
static bool is_synchronous[FDS_MAX];
static bool tears_writes;

static const struct store_ops *memory_ops;
static struct store_ops database_ops;

void
disk_close_files(const struct process *p)
{
	for (int fd = 0; fd < FDS_MAX; fd++) {
		if (fd_owners[fd] == p)
			(void)close(fd);
	}
}

void
disk_disown(int fd)
{
	assert(fd >= 0 && fd < FDS_MAX);
	fd_owners[fd] = NULL;
}

static enum host_fault
own_fault(void)
{
	return process_self() != NULL ? process_self()->host->fault : HOST_HEALTHY;
}

static void
wait_for_disk(void)
{
	const struct host *h = process_self()->host;
	const uint64_t ns = h->fault == HOST_DISK_SLOW ? h->slow_write_ns : h->write_ns;
	const uint64_t max_ns = h->fault == HOST_DISK_SLOW ? NEVER : HEALTHY_WRITE_MAX_NS;

	fiber_sleep(pick(ns / 2, one_in(200) ? MIN(5 * ns, max_ns) : ns));
	while (h->fault == HOST_DISK_HUNG)
		fiber_sleep(20 * MS);
}

/* Sets errno.  `end' is where the write ends in the file. */
static bool
is_refused(int fd, off_t end)
{
	struct stat st;

	if (own_fault() == HOST_DISK_FAILING)
		errno = EIO;
	else if (own_fault() == HOST_DISK_FULL && fstat(fd, &st) == 0 && end > st.st_size)
		errno = ENOSPC;
	else
		return false;
	return true;
}

static int
open_file(int dir_fd, const char *path, int flags, va_list ap)
{
	const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(ap, mode_t) : 0;
	const int fd = real_openat(dir_fd, path, flags & ~(O_DIRECT | O_SYNC), mode);

	assert(fd < FDS_MAX);
	if (fd >= 0) {
		fd_owners[fd] = process_self();
		is_synchronous[fd] = (flags & O_DSYNC) != 0;
	}
	return fd;
}

int
wrap_open(const char *path, int flags, ...)
{
	va_list ap;
	int fd;

	va_start(ap, flags);
	fd = open_file(AT_FDCWD, path, flags, ap);
	va_end(ap);
	return fd;
}

int
wrap_openat(int dir_fd, const char *path, int flags, ...)
{
	va_list ap;
	int fd;

	va_start(ap, flags);
	fd = open_file(dir_fd, path, flags, ap);
	va_end(ap);
	return fd;
}

/* The core calls it only to turn O_DIRECT on. */
int
wrap_fcntl(int fd, int command, ...)
{
	assert(command == F_SETFL);
	return 0;
}

void
disk_tear_writes(void)
{
	tears_writes = true;
}

/* Some sectors reach the disk long before the others. */
static void
write_part_and_wait(int fd, const uint8_t *buf, size_t len, off_t offset)
{
	const size_t first = one_in(2) ? 0 : pick(0, len / SECTOR_BYTES - 1) * SECTOR_BYTES;
	const size_t n = pick(1, (len - first) / SECTOR_BYTES) * SECTOR_BYTES;

	page_cache_write_through(fd, buf + first, n, offset + (off_t)first);
	if (real_pwrite(fd, buf + first, n, offset + (off_t)first) != (ssize_t)n)
		abort();
	process_self()->n_half_writes++;
	wait_for_disk();
	process_self()->n_half_writes--;
}

/* A crash can come before the data is on the disk, or between that and the return. */
ssize_t
wrap_pwrite(int fd, const void *buf, size_t len, off_t offset)
{
	const bool waits_first = own_fault() != HOST_HEALTHY || one_in(2);
	const bool may_tear = tears_writes && is_synchronous[fd] && len > SECTOR_BYTES;
	ssize_t n;

	if (waits_first && may_tear && own_fault() != HOST_DISK_FULL)
		write_part_and_wait(fd, buf, len, offset);
	else if (waits_first)
		wait_for_disk();
	if (is_refused(fd, offset + (off_t)len))
		return -1;
	if (is_synchronous[fd])
		page_cache_write_through(fd, buf, len, offset);
	else
		page_cache_dirty(fd);
	n = real_pwrite(fd, buf, len, offset);
	if (!waits_first)
		wait_for_disk();
	return n;
}

/* It appends to the page cache. */
ssize_t
wrap_write(int fd, const void *buf, size_t len)
{
	if (is_refused(fd, INT32_MAX))
		return -1;
	page_cache_dirty(fd);
	return real_write(fd, buf, len);
}

int
wrap_fallocate(int fd, int mode, off_t offset, off_t len)
{
	return is_refused(fd, INT32_MAX) ? -1 : ftruncate(fd, offset + len);
}

int
wrap_fsync(int fd)
{
	wait_for_disk();
	if (is_refused(fd, 0))
		return -1;
	page_cache_sync(fd);
	return 0;
}

int
wrap_fdatasync(int fd)
{
	return wrap_fsync(fd);
}

int
wrap_fstatvfs(int fd, struct statvfs *ret)
{
	*ret = (struct statvfs){.f_frsize = 4096, .f_blocks = 1 << 24};
	ret->f_bavail = own_fault() == HOST_DISK_FULL ? 0 : ret->f_blocks;
	return 0;
}

int
wrap_statvfs(const char *path, struct statvfs *ret)
{
	return wrap_fstatvfs(-1, ret);
}

/* ---- the database ---- */

static int
database_commit(struct store_txn *txn)
{
	struct process *p = process_self();
	struct host *h = p->host;

	if (p->commit_ns != 0)
		fiber_compute(p->commit_ns);
	p->commit_ns = 0;
	p->is_applying = false;
	if (h->fault == HOST_DISK_FAILING || (h->fault == HOST_DISK_FULL && h->n_reserved == 0)) {
		memory_ops->abort(txn);
		return h->fault == HOST_DISK_FULL ? -ENOSPC : -EIO;
	}
	h->n_reserved -= h->fault == HOST_DISK_FULL;
	return memory_ops->commit(txn);
}

static bool
database_room_low(struct store *s)
{
	return own_fault() == HOST_DISK_FULL;
}

static int
database_vouch(struct store *s, bool is_trusted)
{
	struct host *h = process_self()->host;

	if (s == h->database)
		h->is_database_trusted = is_trusted;
	return 0;
}

/* The host's database stays for its next process. */
static void
database_close(struct store *s)
{
	if (s != process_self()->host->database)
		memory_ops->close(s);
}

/* The directory exists only for the renames that install a checkpoint. */
int
wrap_store_open_lmdb(const char *dir, uint64_t map_bytes, struct store **ret)
{
	struct host *h = process_self()->host;
	const bool is_main = strcmp(strrchr(dir, '/'), "/store") == 0;
	int err = store_open_mem(ret);

	assert(err == 0);
	if (is_main && h->database != NULL && h->is_database_trusted)
		store_mem_copy(*ret, h->database);
	if (is_main) {
		h->database = *ret;
		h->is_database_trusted = true;
	}
	memory_ops = (*ret)->ops;
	database_ops = *memory_ops;
	database_ops.commit = database_commit;
	database_ops.room_low = database_room_low;
	database_ops.vouch = database_vouch;
	database_ops.close = database_close;
	(*ret)->ops = &database_ops;
	(void)mkdir(dir, 0700);
	return 0;
}

int
wrap_store_remove_lmdb(const char *dir)
{
	(void)rmdir(dir);
	return 0;
}

/* These maintain LMDB's file. */
/* clang-format off */
void wrap_buffer_tick(struct store *s, uint64_t ns) {}
bool wrap_compactor_tick(struct compactor *c) { return false; }
void wrap_scan_tick(struct scan *s) {}
void wrap_writeback_tick(struct writeback *w) {}
/* clang-format on */

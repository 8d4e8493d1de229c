/*
 * page_cache.c: the writes that a power failure loses.
 *
 * The real file has what a process reads.  From its first unsynced write until the next fsync, a
 * copy in memory has what is on the simulated disk.  Changes to directories are durable at once.
 */
#include "config.h"

#include "world.h"

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

WRAP(open);
WRAP(pwrite);

enum { DIRTY_FILES_MAX = 128 };

struct dirty_file {
	const struct host *host;
	ino_t ino;
	int fd, durable_fd;
};

static struct dirty_file dirty_files[DIRTY_FILES_MAX];
static unsigned n_dirty_files;

static struct stat
stat_of(int fd)
{
	struct stat st;

	if (fstat(fd, &st) != 0)
		abort();
	return st;
}

static void
copy_content(int to, int from)
{
	const off_t size = stat_of(from).st_size;

	if (ftruncate(to, 0) != 0 || sendfile(to, from, &(off_t){0}, (size_t)size) != size)
		abort();
}

static struct dirty_file *
find_dirty(int fd)
{
	const ino_t ino = n_dirty_files > 0 ? stat_of(fd).st_ino : 0;

	for (unsigned i = 0; i < n_dirty_files; i++) {
		if (dirty_files[i].ino == ino)
			return &dirty_files[i];
	}
	return NULL;
}

static void
forget_dirty(struct dirty_file *f)
{
	(void)close(f->fd);
	(void)close(f->durable_fd);
	*f = dirty_files[--n_dirty_files];
}

void
page_cache_dirty(int fd)
{
	struct dirty_file *f;
	char path[32];

	if (find_dirty(fd) != NULL)
		return;
	for (unsigned i = n_dirty_files; i-- > 0;) {
		if (stat_of(dirty_files[i].fd).st_nlink == 0)
			forget_dirty(&dirty_files[i]);
	}
	assert(n_dirty_files < DIRTY_FILES_MAX);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	f = &dirty_files[n_dirty_files++];
	*f = (struct dirty_file){.host = process_self()->host, .ino = stat_of(fd).st_ino,
	    .fd = real_open(path, O_RDWR), .durable_fd = memfd_create("durable", 0)};
	disk_disown(f->fd);
	disk_disown(f->durable_fd);
	copy_content(f->durable_fd, f->fd);
}

void
page_cache_write_through(int fd, const void *buf, size_t len, off_t offset)
{
	const struct dirty_file *f = find_dirty(fd);

	if (f != NULL && real_pwrite(f->durable_fd, buf, len, offset) != (ssize_t)len)
		abort();
}

void
page_cache_sync(int fd)
{
	struct dirty_file *f = find_dirty(fd);

	if (f != NULL)
		forget_dirty(f);
}

void
page_cache_lose(const struct host *h)
{
	for (unsigned i = n_dirty_files; i-- > 0;) {
		if (dirty_files[i].host != h)
			continue;
		note(h, "loses unsynced writes");
		copy_content(dirty_files[i].fd, dirty_files[i].durable_fd);
		forget_dirty(&dirty_files[i]);
	}
}

void
page_cache_read_durable(const char *path, void *buf, size_t len)
{
	const int fd = real_open(path, O_RDONLY);
	const struct dirty_file *f = find_dirty(fd);

	if (pread(f != NULL ? f->durable_fd : fd, buf, len, 0) != (ssize_t)len)
		abort();
	(void)close(fd);
}

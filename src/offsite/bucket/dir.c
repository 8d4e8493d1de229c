/*
 * dir.c: objects as files of a directory, which several hosts may have by NFS.
 *
 * The directory is never made: where it is absent its file system may not be mounted, and
 * the host's own disk is no place for what is to outlive that.
 */
#include "config.h"

#include "bucket/bucket_internal.h"

#include <sys/random.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/fullio.h"

/* In the name of a file that is still being written, behind the one that it is to have. */
#define UNFINISHED '~'

/* A file that has its name when it is whole, and on the disk. */
struct draft {
	int dir_fd, fd;
	const char *name; /* in that directory */
	char temporary[BUCKET_NAME_BYTES + 24];
};

static int
dir_failed(struct bucket *b, const char *name, int err)
{
	return err == 0 ? 0 : bucket_fail(b, err, "%s: %s", name, strerror(-err));
}

/* The first len bytes of a name are its folder.  -ENOENT: there is no such folder yet. */
static int
open_folder(struct bucket *b, const char *name, size_t len, bool make)
{
	int top = open(b->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), fd;
	char folder[BUCKET_NAME_BYTES];

	if (top < 0)
		return bucket_fail(b, -ENODEV, "%s%s", strerror(errno), errno == ENOENT ?
		    "; create the directory, or mount its file system" : "");
	if (len == 0)
		return top;
	snprintf(folder, sizeof(folder), "%.*s", (int)len, name);
	if (make && mkdirat(top, folder, 0700) == 0)
		(void)fsync(top);
	fd = openat(top, folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		fd = dir_failed(b, folder, -errno);
	close(top);
	return fd;
}

static int
open_above(struct bucket *b, const char *name, bool make, const char **ret_last)
{
	const char *slash = strchr(name, '/');

	*ret_last = slash != NULL ? slash + 1 : name;
	return open_folder(b, name, slash != NULL ? (size_t)(slash - name) : 0, make);
}

static int
dir_get(struct bucket *b, const char *name, uint64_t offset, size_t len, struct buf *ret)
{
	const char *last;
	int dir_fd = open_above(b, name, false, &last), fd, err = 0;
	struct stat st;

	if (dir_fd < 0)
		return dir_fd;
	fd = openat(dir_fd, last, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) != 0) {
		err = -errno;
	} else if (offset < (uint64_t)st.st_size) {
		uint8_t *to;

		if (len > (uint64_t)st.st_size - offset)
			len = (uint64_t)st.st_size - offset;
		to = buf_grow(ret, len);
		err = to == NULL ? buf_error(ret) : full_pread(fd, to, len, offset);
	}
	if (fd >= 0)
		close(fd);
	close(dir_fd);
	return dir_failed(b, name, err);
}

static int
draft_begin(struct bucket *b, const char *name, struct draft *d)
{
	uint64_t chance = 0;
	int err;

	d->dir_fd = open_above(b, name, true, &d->name);
	if (d->dir_fd < 0)
		return d->dir_fd;
	(void)!getrandom(&chance, sizeof(chance), 0);
	snprintf(d->temporary, sizeof(d->temporary), "%s%c%016" PRIx64, d->name, UNFINISHED,
	    chance);
	d->fd = openat(d->dir_fd, d->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (d->fd >= 0)
		return 0;
	err = -errno;
	close(d->dir_fd);
	return dir_failed(b, name, err);
}

/* Some file systems cannot sync a directory. */
static int
sync_folder(int dir_fd)
{
	return fsync(dir_fd) == 0 || errno == EINVAL ? 0 : -errno;
}

/* link(2) is what NFS has to make a name only if it is free. */
static int
draft_end(struct draft *d, int err, bool exclusive)
{
	if (err == 0 && fsync(d->fd) != 0)
		err = -errno;
	if (close(d->fd) != 0 && err == 0)
		err = -errno;
	if (err == 0 && exclusive && linkat(d->dir_fd, d->temporary, d->dir_fd, d->name, 0) != 0) {
		err = errno == EPERM || errno == EOPNOTSUPP ? 0 : -errno;
		exclusive = false; /* it has no links */
	}
	if (err == 0 && !exclusive && renameat(d->dir_fd, d->temporary, d->dir_fd, d->name) != 0)
		err = -errno;
	if (err != 0 || exclusive)
		(void)unlinkat(d->dir_fd, d->temporary, 0);
	if (err == 0)
		err = sync_folder(d->dir_fd);
	close(d->dir_fd);
	return err;
}

static int
dir_put(struct bucket *b, const char *name, struct slice bytes, bool exclusive)
{
	struct draft d;
	int err = draft_begin(b, name, &d);

	return err != 0 ? err :
	    dir_failed(b, name, draft_end(&d, full_write(d.fd, bytes.ptr, bytes.len), exclusive));
}

/* Each part goes to the disk by itself: all at once would hold up others who use it. */
static int
dir_put_parts(struct bucket *b, const char *name, bucket_more_fn *more, void *ctx)
{
	struct draft d;
	struct buf part;
	int err = draft_begin(b, name, &d), goes_on = 1;

	if (err != 0)
		return err;
	buf_init(&part, 2 * LIMIT_BUCKET_PART);
	while (err == 0 && goes_on == 1) {
		buf_reset(&part);
		goes_on = more(ctx, &part, LIMIT_BUCKET_PART / 8);
		err = goes_on < 0 ? goes_on : full_write(d.fd, part.ptr, part.len);
		if (err == 0 && goes_on == 1 && fdatasync(d.fd) != 0)
			err = -errno;
	}
	buf_fini(&part);
	return dir_failed(b, name, draft_end(&d, err, false));
}

static int
dir_remove(struct bucket *b, const char *name)
{
	const char *last;
	int dir_fd = open_above(b, name, false, &last), err;

	if (dir_fd < 0)
		return dir_fd == -ENOENT ? 0 : dir_fd;
	err = unlinkat(dir_fd, last, 0) == 0 || errno == ENOENT ? 0 : -errno;
	if (err == 0)
		err = sync_folder(dir_fd); /* a purged secret must not return after a crash */
	close(dir_fd);
	return dir_failed(b, name, err);
}

static int
walk_folder(struct bucket *b, const char *folder, bool unfinished, bucket_found_fn *found,
    void *ctx)
{
	int fd = open_folder(b, folder, strlen(folder), false), err = 0;
	char name[BUCKET_NAME_BYTES + 24];
	struct dirent *de;
	struct stat st;
	DIR *dir;

	if (fd < 0)
		return fd == -ENOENT ? 0 : fd;
	dir = fdopendir(fd);
	if (dir == NULL) {
		close(fd);
		return dir_failed(b, folder, -ENOMEM);
	}
	for (errno = 0; err == 0 && (de = readdir(dir)) != NULL; errno = 0) {
		if ((strchr(de->d_name, UNFINISHED) != NULL) == unfinished &&
		    snprintf(name, sizeof(name), "%s/%s", folder, de->d_name) < (int)sizeof(name) &&
		    fstatat(fd, de->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode))
			err = found(ctx, name, (uint64_t)st.st_size);
	}
	if (err == 0)
		err = dir_failed(b, folder, -errno);
	closedir(dir);
	return err;
}

static int
dir_list(struct bucket *b, const char *folder, bucket_found_fn *found, void *ctx)
{
	return walk_folder(b, folder, false, found, ctx);
}

struct sweep {
	struct bucket *bucket;
	const char *before;
};

static int
sweep_one(void *ctx, const char *name, uint64_t bytes)
{
	const struct sweep *s = ctx;

	return strcmp(name, s->before) < 0 ? dir_remove(s->bucket, name) : 0;
}

static int
dir_sweep(struct bucket *b, const char *folder, const char *before)
{
	return walk_folder(b, folder, true, sweep_one, &(struct sweep){b, before});
}

const struct bucket_ops dir_ops = {
    .get = dir_get,
    .put = dir_put,
    .put_parts = dir_put_parts,
    .remove = dir_remove,
    .list = dir_list,
    .sweep = dir_sweep,
};

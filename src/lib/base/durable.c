/*
 * durable.c: see durable.h.
 */
#include "config.h"

#include "base/durable.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fullio.h"

/* `like' may be NULL. */
static int
write_draft(const char *path, const char *text, const struct stat *like, char ret[PATH_MAX])
{
	int fd, err;

	if (snprintf(ret, PATH_MAX, "%s.new-%d", path, (int)getpid()) >= PATH_MAX)
		return -ENAMETOOLONG;
	(void)unlink(ret);
	fd = open(ret, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, like != NULL ? 0600 : 0644);
	if (fd < 0)
		return -errno;
	if (like != NULL) { /* FAT supports neither call */
		(void)!fchown(fd, like->st_uid, like->st_gid);
		(void)fchmod(fd, like->st_mode & 0777);
	}
	err = full_write(fd, text, strlen(text));
	if (err == 0 && fsync(fd) != 0)
		err = -errno;
	if (close(fd) != 0 && err == 0)
		err = -errno;
	if (err != 0)
		(void)unlink(ret);
	return err;
}

/* FAT has no hard links, and NFS no RENAME_NOREPLACE.  Some FUSE file systems have neither. */
static int
rename_without_replacing(const char *from, const char *to)
{
	if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
		return 0;
	if (errno != EINVAL && errno != ENOSYS)
		return -errno;
	if (link(from, to) == 0)
		return 0;
	if (errno != EPERM && errno != EOPNOTSUPP && errno != ENOSYS)
		return -errno;
	return rename(from, to) == 0 ? 0 : -errno;
}

int
durable_create(const char *path, const char *text)
{
	char draft[PATH_MAX];
	struct stat st;
	int err;

	if (lstat(path, &st) == 0)
		return -EEXIST; /* also in a read-only directory */
	err = write_draft(path, text, NULL, draft);
	if (err != 0)
		return err;
	err = rename_without_replacing(draft, path);
	(void)unlink(draft);
	return err != 0 ? err : durable_sync_parent(path);
}

int
durable_draft(const char *path, const char *text, char ret_draft[PATH_MAX])
{
	struct stat st;

	if (stat(path, &st) != 0)
		return -errno;
	return durable_is_pinned(AT_FDCWD, path) ? -EPERM : write_draft(path, text, &st, ret_draft);
}

int
durable_replace(const char *draft, const char *path)
{
	return rename(draft, path) == 0 ? durable_sync_parent(path) : -errno;
}

int
durable_sync_parent(const char *path)
{
	char copy[PATH_MAX];
	int fd, err;

	snprintf(copy, sizeof(copy), "%s", path);
	fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno == EACCES ? 0 : -errno; /* it may be writable, but unreadable */
	err = fsync(fd) == 0 || errno == EINVAL || errno == ENOTSUP ? 0 : -errno;
	(void)close(fd);
	return err;
}

bool
durable_is_pinned(int dir_fd, const char *name)
{
	const unsigned pins = STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND | STATX_ATTR_MOUNT_ROOT;
	struct statx st;

	if (statx(dir_fd, name, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &st) != 0)
		return false;
	/* Moving a directory rewrites its entry "..". */
	return (st.stx_attributes & pins) != 0 ||
	    (S_ISDIR(st.stx_mode) && faccessat(dir_fd, name, W_OK, AT_EACCESS) != 0);
}

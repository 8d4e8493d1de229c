/*
 * beneath.c: see beneath.h.
 */
#include "config.h"

#include "base/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int
beneath_open(int dir, const char *path, int flags)
{
	const struct open_how how = {
	    .flags = (unsigned)(flags | O_NOFOLLOW | O_NONBLOCK * !(flags & O_PATH) | O_CLOEXEC),
	    .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
	int fd = (int)syscall(SYS_openat2, dir, path, &how, sizeof(how));

	return fd == -1 ? -errno : fd;
}

/* By its number: the name may be another's by now. */
static int
read_opened(int fd, struct buf *ret)
{
	char link[32], block[1 << 16];
	ssize_t n;
	int file;

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	file = open(link, O_RDONLY | O_CLOEXEC);
	if (file == -1)
		return -errno;
	while ((n = read(file, block, sizeof(block))) > 0 && buf_error(ret) == 0)
		buf_raw(ret, block, (size_t)n);
	n = n < 0 ? -errno : buf_error(ret);
	close(file);
	return (int)n;
}

int
beneath_read(int dir, const char *path, struct stat *ret_st, struct buf *ret)
{
	int fd = beneath_open(dir, path, O_PATH), err = 0;
	char target[PATH_MAX];
	ssize_t n;

	if (fd < 0)
		return fd;
	if (fstat(fd, ret_st) == -1) {
		err = -errno;
	} else if (S_ISREG(ret_st->st_mode)) {
		err = read_opened(fd, ret);
	} else if (S_ISLNK(ret_st->st_mode)) {
		n = readlinkat(fd, "", target, sizeof(target));
		err = n == -1 ? -errno : 0;
		buf_raw(ret, target, n > 0 ? (size_t)n : 0);
	} else {
		err = -EINVAL;
	}
	close(fd);
	return err != 0 ? err : buf_error(ret);
}

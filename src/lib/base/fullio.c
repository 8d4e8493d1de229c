/*
 * fullio.c: see fullio.h.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/fullio.h"

enum { NEW_BYTES = 64 }; /* more than any such name */

static int write_new(int dir_fd, const char *name, const void *from, size_t len,
    char ret_new[NEW_BYTES]);

/* By what a system call has answered; `nothing` is what it means that it did nothing. */
static int
count_done(size_t *done, ssize_t n, int nothing)
{
	if (n < 0)
		return errno == EINTR ? 0 : -errno;
	*done += (size_t)n;
	return n == 0 ? nothing : 0;
}

int
full_pread(int fd, void *to, size_t len, uint64_t offset)
{
	int err = 0;

	for (size_t done = 0; err == 0 && done < len;)
		err = count_done(&done, pread(fd, (char *)to + done, len - done,
		    (off_t)(offset + done)), -EUCLEAN);
	return err;
}

int
full_pwrite(int fd, const void *from, size_t len, uint64_t offset)
{
	int err = 0;

	for (size_t done = 0; err == 0 && done < len;)
		err = count_done(&done, pwrite(fd, (const char *)from + done, len - done,
		    (off_t)(offset + done)), -EIO);
	return err;
}

int
full_write(int fd, const void *from, size_t len)
{
	int err = 0;

	for (size_t done = 0; err == 0 && done < len;)
		err = count_done(&done, write(fd, (const char *)from + done, len - done), -EIO);
	return err;
}

ssize_t
full_load(int dir_fd, const char *path, void *to, size_t size)
{
	int fd = openat(dir_fd, path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : read(fd, to, size);

	if (n < 0)
		n = -errno;
	if (fd >= 0)
		(void)close(fd);
	return n;
}

int
full_create(int dir_fd, const char *name, const void *from, size_t len)
{
	char new[NEW_BYTES];
	int err = write_new(dir_fd, name, from, len, new);

	if (err == 0 && linkat(dir_fd, new, dir_fd, name, 0) != 0)
		err = -errno;
	(void)unlinkat(dir_fd, new, 0);
	return err == 0 && fsync(dir_fd) != 0 ? -errno : err;
}

int
full_replace(int dir_fd, const char *name, const void *from, size_t len)
{
	char new[NEW_BYTES];
	int err = write_new(dir_fd, name, from, len, new);

	if (err == 0 && renameat(dir_fd, new, dir_fd, name) != 0)
		err = -errno;
	if (err != 0)
		(void)unlinkat(dir_fd, new, 0);
	return err == 0 && fsync(dir_fd) != 0 ? -errno : err;
}

/* What a crash has left of it is in nobody's way. */
static int
write_new(int dir_fd, const char *name, const void *from, size_t len,
    char ret_new[NEW_BYTES])
{
	int fd, err;

	snprintf(ret_new, NEW_BYTES, "%s.new", name);
	(void)unlinkat(dir_fd, ret_new, 0);
	fd = openat(dir_fd, ret_new, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	err = full_write(fd, from, len);
	if (err == 0 && fsync(fd) != 0)
		err = -errno;
	if (close(fd) != 0 && err == 0)
		err = -errno;
	return err;
}

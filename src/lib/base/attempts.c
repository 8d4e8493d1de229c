/*
 * attempts.c: see attempts.h.
 */
#include "config.h"

#include "base/attempts.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static int
open_attempts(const char *state_dir, const char *name, int flags)
{
	char path[PATH_MAX];

	if ((size_t)snprintf(path, sizeof path, "%s/%s", state_dir, name) >= sizeof path)
		return -1;
	return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

int
attempts_begin(const char *state_dir, const char *name)
{
	/* The lock starts at the old size, which tells readers the number of earlier failures. */
	const struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_END};
	int fd = open_attempts(state_dir, name, O_WRONLY | O_CREAT);

	if (fd < 0)
		return -1;
	if (fcntl(fd, F_SETLK, &lock) == 0 && ftruncate(fd, lseek(fd, 0, SEEK_END) + 1) == 0)
		return fd;
	(void)close(fd);
	return -1;
}

void
attempts_end(int handle, bool succeeded)
{
	if (handle < 0)
		return;
	if (succeeded)
		(void)!ftruncate(handle, 0);
	(void)close(handle);
}

uint64_t
attempts_failed(const char *state_dir, const char *name)
{
	struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
	int fd = open_attempts(state_dir, name, O_RDONLY);
	off_t n;

	if (fd < 0)
		return 0;
	n = lseek(fd, 0, SEEK_END);
	if (fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK)
		n = lock.l_start;
	else if (lseek(fd, 0, SEEK_END) == 0) /* the job has just succeeded */
		n = 0;
	(void)close(fd);
	return n > 0 ? (uint64_t)n : 0;
}

/*
 * old_kernel.c: a library that tests/platform preloads on Linux 5.10, Debian's only kernel before
 * 5.16.  It stands in for two features that govfsd needs from 5.12 and 5.14.  FUSE is unchanged.
 */
#include <sys/mount.h>
#include <sys/stat.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static ssize_t add_inode(int fd, char *text, size_t len, size_t size);

/* The mount keeps its propagation and stays writable, so no test of isolation is valid here. */
int
mount_setattr(int dir, const char *path, unsigned flags, struct mount_attr *attr, size_t size)
{
	return 0;
}

ssize_t
read(int fd, void *buf, size_t size)
{
	static ssize_t (*real_read)(int, void *, size_t);
	ssize_t len;

	if (real_read == NULL)
		real_read = dlsym(RTLD_NEXT, "read");
	len = real_read(fd, buf, size);
	if (len < 5 || memcmp(buf, "pos:\t", 5) != 0)
		return len;
	return add_inode(fd, buf, (size_t)len, size);
}

/* If fd is a file in /proc/PID/fdinfo, appends the line "ino:".  Returns the new length. */
static ssize_t
add_inode(int fd, char *text, size_t len, size_t size)
{
	char path[128], target[128] = "", line[32];
	const int saved_errno = errno;
	const char *info;
	struct statx st;
	size_t n = 0;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	info = readlink(path, target, sizeof(target) - 1) > 0 ? strstr(target, "/fdinfo/") : NULL;
	if (info != NULL) {
		snprintf(path, sizeof(path), "%.*s/fd%s", (int)(info - target), target,
		    info + strlen("/fdinfo"));
		/* Without a FUSE request, which govfsd could not answer meanwhile. */
		if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &st) == 0)
			n = (size_t)snprintf(line, sizeof(line), "ino:\t%llu\n", st.stx_ino);
	}
	errno = saved_errno;
	if (n == 0 || n > size - len)
		return (ssize_t)len;
	memcpy(text + len, line, n);
	return (ssize_t)(len + n);
}

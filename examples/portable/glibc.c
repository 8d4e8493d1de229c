/*
 * glibc.c: the functions of glibc 2.36 that govfs and Debian 12's static libraries call.
 */
#include "config.h"

#include <sys/mount.h>
#include <sys/pidfd.h>
#include <sys/random.h>
#include <sys/syscall.h>

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

int
fsopen(const char *name, unsigned flags)
{
	return (int)syscall(SYS_fsopen, name, flags);
}

int
fsconfig(int fd, unsigned cmd, const char *key, const void *value, int aux)
{
	return (int)syscall(SYS_fsconfig, fd, cmd, key, value, aux);
}

int
fsmount(int fd, unsigned flags, unsigned ms_flags)
{
	return (int)syscall(SYS_fsmount, fd, flags, ms_flags);
}

int
move_mount(int from_dfd, const char *from_pathname, int to_dfd, const char *to_pathname,
    unsigned flags)
{
	return (int)syscall(SYS_move_mount, from_dfd, from_pathname, to_dfd, to_pathname, flags);
}

int
open_tree(int dfd, const char *filename, unsigned flags)
{
	return (int)syscall(SYS_open_tree, dfd, filename, flags);
}

int
mount_setattr(int dfd, const char *path, unsigned flags, struct mount_attr *attr, size_t size)
{
	return (int)syscall(SYS_mount_setattr, dfd, path, flags, attr, size);
}

int
pidfd_open(pid_t pid, unsigned flags)
{
	return (int)syscall(SYS_pidfd_open, pid, flags);
}

int
pidfd_send_signal(int pidfd, int sig, siginfo_t *info, unsigned flags)
{
	return (int)syscall(SYS_pidfd_send_signal, pidfd, sig, info, flags);
}

void
arc4random_buf(void *buf, size_t size)
{
	for (size_t done = 0; done < size;) {
		ssize_t n = getrandom((char *)buf + done, size - done, 0);

		if (n > 0)
			done += (size_t)n;
		else if (errno != EINTR)
			abort();
	}
}

/* With 64 random bits, the bias is below 2^-32. */
uint32_t
arc4random_uniform(uint32_t bound)
{
	uint64_t bits;

	arc4random_buf(&bits, sizeof(bits));
	return bound == 0 ? 0 : (uint32_t)(bits % bound);
}

/*
 * syscall.c: which system call a thread is in, from /proc/TID/syscall.
 *
 * Reading that file takes the exec_update_lock that caller.c warns of.  It is safe while the thread
 * waits in a path walk or for an OPEN: execve(2) takes the lock after its own opens, and after all
 * other threads have ended.  Even a killed thread waits for the answer to a request that we have
 * read (request_wait_answer() in fs/fuse/dev.c).
 */
#include "config.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"
#include "caller/caller_internal.h"

/* The file says "running" until the thread sleeps on its request, for which it needs a CPU. */
enum { RUNNING_LIMIT_MS = 100, RUNNING_PAUSE_NS = 20000 };
enum { N_FIELDS = 8 };

/* A 32-bit program has other numbers.  On x86 and Arm, none of its renames or links has the number
 * of a call that gets the real inode (mount/placeholder.c). */
static const struct {
	long number;
	enum caller_syscall kind;
	int flags_idx; /* the argument that has the open flags; 0: none */
} calls[] = {
#ifdef SYS_open
    {SYS_open, SYSCALL_OPEN, 1}, {SYS_creat, SYSCALL_CREATE},
    {SYS_stat, SYSCALL_STAT}, {SYS_lstat, SYSCALL_STAT}, {SYS_access, SYSCALL_STAT},
    {SYS_rename, SYSCALL_RENAME},
#endif
#ifdef SYS_renameat
    {SYS_renameat, SYSCALL_RENAME},
#endif
#ifdef SYS_newfstatat
    {SYS_newfstatat, SYSCALL_STAT},
#endif
    {SYS_openat, SYSCALL_OPEN, 2}, {SYS_openat2, SYSCALL_OPENAT2},
    {SYS_execve, SYSCALL_OPEN}, {SYS_execveat, SYSCALL_OPEN},
    {SYS_inotify_add_watch, SYSCALL_WATCH}, {SYS_fanotify_mark, SYSCALL_WATCH},
    {SYS_mount, SYSCALL_MOUNT}, {SYS_open_tree, SYSCALL_MOUNT}, {SYS_move_mount, SYSCALL_MOUNT},
    {SYS_statx, SYSCALL_STAT}, {SYS_faccessat, SYSCALL_STAT}, {SYS_faccessat2, SYSCALL_STAT},
    {SYS_renameat2, SYSCALL_RENAME}, {SYS_read, SYSCALL_READ},
};

/* The text is the call's number, six arguments, the stack pointer and the program counter. */
static enum caller_syscall
parse_syscall(const char *text)
{
	unsigned long long fields[N_FIELDS];
	char *next;
	const long number = strtol(text, &next, 10);

	for (unsigned i = 0; i < N_FIELDS; i++)
		fields[i] = strtoull(next, &next, 16);
	/* An io_uring worker shows the call in which it was created, and no program counter. */
	if (fields[N_FIELDS - 1] == 0)
		return SYSCALL_UNKNOWN;
	for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
		const int idx = calls[i].flags_idx;
		const unsigned long long flags = idx != 0 ? fields[idx] : 0;

		if (number != calls[i].number)
			continue;
		if ((flags & O_PATH) != 0)
			return SYSCALL_MOUNT;
		return (flags & O_CREAT) != 0 ? SYSCALL_CREATE : calls[i].kind;
	}
	return SYSCALL_OTHER;
}

enum caller_syscall
caller_syscall(pid_t tid)
{
	const uint64_t deadline_ns = clock_now_ns() + RUNNING_LIMIT_MS * NS_PER_MS;
	char text[256];

	while (proc_read(tid, "syscall", text, sizeof text)) {
		if (strcmp(text, "running\n") != 0)
			return parse_syscall(text);
		if (clock_now_ns() >= deadline_ns)
			break;
		(void)nanosleep(&(const struct timespec){.tv_nsec = RUNNING_PAUSE_NS}, NULL);
	}
	return SYSCALL_UNKNOWN;
}

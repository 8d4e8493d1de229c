/*
 * syscall.c: which system call a thread is in, from /proc/TID/syscall.
 *
 * Reading that file takes the exec_update_lock that caller.c warns of.  It is safe while the thread
 * waits for a LOOKUP: execve(2) takes the lock after its own lookups, and after all other threads
 * have ended.
 */
#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"
#include "caller/caller_internal.h"

/* The file says "running" until the thread sleeps on its request, for which it needs a CPU. */
enum { RUNNING_LIMIT_MS = 100, RUNNING_PAUSE_NS = 20000 };

/* A 32-bit program has other numbers, but on x86 and Arm none of these is a rename there. */
static const long keeping_calls[] = {
#ifdef SYS_open
    SYS_open, SYS_creat,
#endif
    SYS_openat, SYS_openat2, SYS_execve, SYS_execveat, SYS_inotify_add_watch, SYS_fanotify_mark,
    SYS_mount, SYS_open_tree, SYS_move_mount,
};

/* The text is the call's number, its arguments, the stack pointer and the program counter. */
static enum caller_syscall
parse_syscall(const char *text)
{
	const char *counter = strrchr(text, ' ');
	const long number = strtol(text, NULL, 10);

	/* An io_uring worker shows the call in which it was created, and no program counter. */
	if (counter == NULL || strtoull(counter, NULL, 16) == 0)
		return SYSCALL_UNKNOWN;
	for (size_t i = 0; i < sizeof keeping_calls / sizeof *keeping_calls; i++)
		if (number == keeping_calls[i])
			return SYSCALL_KEEPS_INODE;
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

/*
 * subprocess.h: runs a user's check or command unattended.
 *
 * The child has its own process group, so that a timeout can also end its children.  It reads
 * /dev/null, so it can neither consume the caller's input nor be stopped for using the terminal.
 * It has no blocked signals, and is killed if the calling thread ends.  The caller does the
 * waiting, because each caller has other things to watch meanwhile.
 */
#ifndef GOVCOMMON_SUBPROCESS_H
#define GOVCOMMON_SUBPROCESS_H

#include <sys/types.h>

#include <stdbool.h>

enum {
	SUBPROCESS_DISCARD = -1,  /* in place of a descriptor: /dev/null */
	SUBPROCESS_NOT_RUN = 127, /* the status of a program that could not be run */
};

/* Returns as fork(2) does.  The descriptors become the child's standard output and error. */
pid_t subprocess_fork(int output, int errors);
/* For the child.  The program is looked for in PATH. */
void subprocess_exec(const char *const argv[]) __attribute__((noreturn));

/* Does not block.  The status is as in a shell's $?.  The child is not reaped, so its process
 * group can still be killed safely. */
bool subprocess_has_ended(pid_t, int *ret_status);
void subprocess_kill(pid_t); /* with its process group */
void subprocess_reap(pid_t); /* blocks until the child has ended */

#endif

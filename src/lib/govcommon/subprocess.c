/*
 * subprocess.c: see subprocess.h.
 */
#include "config.h"

#include "govcommon/subprocess.h"

#include <sys/prctl.h>
#include <sys/wait.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void
prepare_subprocess(int output, int errors)
{
	const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	sigset_t none;

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	(void)dup2(null, STDIN_FILENO);
	(void)dup2(output == SUBPROCESS_DISCARD ? null : output, STDOUT_FILENO);
	(void)dup2(errors == SUBPROCESS_DISCARD ? null : errors, STDERR_FILENO);
}

pid_t
subprocess_fork(int output, int errors)
{
	pid_t pid;

	(void)signal(SIGCHLD, SIG_DFL); /* if it were ignored, the exit status would be lost */
	pid = fork();
	/* Both processes do this, so the group exists whichever of them runs first. */
	if (pid >= 0)
		(void)setpgid(pid, pid);
	if (pid == 0)
		prepare_subprocess(output, errors);
	return pid;
}

void
subprocess_exec(const char *const argv[])
{
	execvp(argv[0], (char *const *)(uintptr_t)argv);
	dprintf(STDERR_FILENO, "gov: cannot run %s: %s\n", argv[0], strerror(errno));
	_exit(SUBPROCESS_NOT_RUN);
}

bool
subprocess_has_ended(pid_t pid, int *ret_status)
{
	siginfo_t info = {0};

	assert(pid > 0);
	if (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid == 0)
		return false;
	*ret_status = info.si_status + (info.si_code == CLD_EXITED ? 0 : 128);
	return true;
}

void
subprocess_kill(pid_t pid)
{
	assert(pid > 0);
	(void)kill(-pid, SIGKILL);
}

void
subprocess_reap(pid_t pid)
{
	assert(pid > 0);
	(void)waitpid(pid, NULL, 0);
}

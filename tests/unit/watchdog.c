/*
 * watchdog.c: who is ended, and who is not.
 */
#include "config.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/tap.h"
#include "base/watchdog.h"

#define LIMIT_S 2

static void
nothing(void)
{
}

/* A child that gives signs of life for that long, then sleeps.  One that stops is
 * stopped as a whole after the first of them. */
static pid_t
child(bool armed, unsigned alive_s, unsigned silent_s, bool stops)
{
	static const struct watchdog_conf conf = {LIMIT_S, nothing, nothing};
	pid_t pid = fork();

	if (pid != 0)
		return pid;
	if (watchdog_start(&conf) != 0)
		_exit(1);
	watchdog_arm(armed);
	for (unsigned i = 0; i < 10 * alive_s; i++) {
		watchdog_alive();
		if (stops && i == 0)
			kill(getpid(), SIGSTOP);
		usleep(100000);
	}
	sleep(silent_s);
	_exit(0);
}

static int
end_of(pid_t pid)
{
	int status = -1;

	waitpid(pid, &status, 0);
	return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

int
main(void)
{
	pid_t hangs = child(true, 0, 60, false),
	      early = child(false, 0, 2 * LIMIT_S, false),
	      lives = child(true, 3 * LIMIT_S, 0, false), stopped;
	int status;

	is_int(end_of(hangs), SIGKILL, "a loop that stands still ends");
	is_int(end_of(early), 0, "not while there is none yet");
	is_int(end_of(lives), 0, "nor one that goes on");
	stopped = child(true, 2 * LIMIT_S, 0, true);
	waitpid(stopped, &status, WUNTRACED);
	sleep(3 * LIMIT_S);
	kill(stopped, SIGCONT);
	is_int(end_of(stopped), 0, "nor one that was stopped as a whole");
	return done_testing();
}

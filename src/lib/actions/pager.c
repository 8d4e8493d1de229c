/*
 * pager.c: long output on a terminal, as git shows it.
 */
#include "config.h"

#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "actions/actions.h"

static pid_t pager;
static bool on_terminal;

/* Waits until it has been read. */
static void
end_pager(void)
{
	fclose(stdout);
	while (waitpid(pager, NULL, 0) == -1 && errno == EINTR)
		;
}

/* Who quits the pager has seen enough. */
static void
on_pager_quit(int sig)
{
	while (waitpid(pager, NULL, 0) == -1 && errno == EINTR)
		;
	_exit(EXIT_OK);
}

static int
spawn_pager(char *const argv[], int in)
{
	posix_spawn_file_actions_t actions;
	int err;

	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO);
	err = posix_spawnp(&pager, argv[0], &actions, NULL, argv, environ);
	posix_spawn_file_actions_destroy(&actions);
	return err;
}

/* What somebody has set is for his shell; without less(1) there is none. */
static bool
start_any(int in)
{
	const char *set = getenv("GOV_PAGER");
	char *shell[] = {(char *)"sh", (char *)"-c", NULL, NULL};
	char *less[] = {(char *)"less", NULL};

	set = set != NULL ? set : getenv("PAGER");
	if (set != NULL && (*set == '\0' || strcmp(set, "cat") == 0))
		return false;
	setenv("LESS", "FRX", false); /* ends at once where all fits; colours */
	setenv("LV", "-c", false);
	shell[2] = (char *)(uintptr_t)set;
	return spawn_pager(set != NULL ? shell : less, in) == 0;
}

void
pager_begin(void)
{
	int fds[2];

	gov_job_hide_forever();
	on_terminal = isatty(STDOUT_FILENO);
	if (!on_terminal || pipe2(fds, O_CLOEXEC) == -1)
		return;
	if (start_any(fds[0])) {
		dup2(fds[1], STDOUT_FILENO);
		signal(SIGINT, SIG_IGN); /* is the pager's */
		signal(SIGPIPE, on_pager_quit);
		atexit(end_pager);
	}
	close(fds[0]);
	close(fds[1]);
}

bool
pager_is_terminal(void)
{
	return on_terminal;
}

bool
pager_colours(void)
{
	const char *term = getenv("TERM"), *no = getenv("NO_COLOR");

	return on_terminal && (no == NULL || *no == '\0') && term != NULL &&
	    strcmp(term, "dumb") != 0;
}

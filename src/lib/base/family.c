/*
 * family.c: the kernel lists the children of each thread.
 */
#include "config.h"

#include "base/family.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

/* As many as there can be: the kernel's PID_MAX_LIMIT. */
#define PIDS_MAX 4194304

struct pids {
	pid_t *pid; /* owned */
	size_t n;
};

/* Without memory some are left out: those that ask ask again. */
static void
add_pid(struct pids *all, pid_t pid)
{
	pid_t *more;

	if (all->n > 0 && pid == all->pid[0])
		return; /* that one is known */
	if ((all->n & (all->n - 1)) == 0) { /* full, at each power of two */
		more = reallocarray(all->pid, 2 * all->n + 1, sizeof(pid));
		if (more == NULL)
			return;
		all->pid = more;
	}
	all->pid[all->n++] = pid;
}

static void
add_children(struct pids *all, pid_t parent)
{
	char path[300];
	struct dirent *d;
	DIR *threads;
	FILE *f;
	int pid;

	snprintf(path, sizeof(path), "/proc/%d/task", (int)parent);
	threads = opendir(path);
	while (threads != NULL && (d = readdir(threads)) != NULL) {
		snprintf(path, sizeof(path), "/proc/%d/task/%s/children",
		    (int)parent, d->d_name);
		f = *d->d_name != '.' ? fopen(path, "re") : NULL;
		while (f != NULL && fscanf(f, "%d", &pid) == 1)
			add_pid(all, pid);
		if (f != NULL)
			fclose(f);
	}
	if (threads != NULL)
		closedir(threads);
}

static struct pids
find_all(pid_t first)
{
	struct pids all = { 0 };

	if (first != 0)
		add_pid(&all, first);
	add_children(&all, getpid());
	for (size_t i = 0; i < all.n && i < PIDS_MAX; i++)
		add_children(&all, all.pid[i]);
	return all;
}

void
family_begin(void)
{
	prctl(PR_SET_CHILD_SUBREAPER, 1);
}

pid_t
family_signal(pid_t first, int signal, pid_t group)
{
	struct pids all = find_all(first);
	pid_t refuses = 0;

	for (size_t i = 0; i < all.n; i++)
		if ((group == FAMILY_ALL || getpgid(all.pid[i]) == group) &&
		    kill(all.pid[i], signal) == -1 && errno == EPERM)
			refuses = all.pid[i];
	free(all.pid);
	return refuses;
}

bool
family_has(pid_t pid)
{
	struct pids all = find_all(0);
	size_t i = 0;

	while (i < all.n && all.pid[i] != pid)
		i++;
	free(all.pid);
	return i < all.n;
}

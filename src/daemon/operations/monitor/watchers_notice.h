/*
 * watchers_notice.h: words the notice "watches-lost".
 *
 * Users choose the names of their programs and control groups, and root pastes the remedy into a
 * shell.  The remedy therefore contains no program name, and only valid unit names.
 */
#ifndef OPERATIONS_WATCHERS_NOTICE_H
#define OPERATIONS_WATCHERS_NOTICE_H

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

struct program {
	pid_t pid;
	uid_t uid;
	char name[16];	   /* any bytes */
	char unit[256];	   /* its systemd service or scope; "": none */
	bool is_user_unit; /* of the service manager of manager_uid */
	uid_t manager_uid;
};

/* Sets the last three fields from the text of /proc/PID/cgroup, which it modifies. */
void program_set_unit(struct program *, char *cgroups);
/* Sorts the programs.  n_hidden more are only counted.  After an incomplete search, there may be
 * none.  NULL: out of memory. */
json_t *watchers_notice(const struct program **, size_t n, size_t n_hidden, bool is_incomplete);

#endif

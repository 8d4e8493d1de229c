/*
 * restart_guard.c: see restart_guard.h.
 */
#include "config.h"

#include "restart_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <spawn.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "attach/attach.h"
#include "base/clock.h"
#include "base/log.h"

/* The gap normally lasts a fraction of a second.  A multiple of LIMIT_MOUNT_ANSWER_MS. */
#define GAP_LIMIT_S 9

static const struct flock whole_file = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

int
restart_guard_start(const char *mountpoint, int state_fd)
{
	const char *argv[] = {"govfs-guard", RESTART_GUARD_OPTION, mountpoint, NULL};
	posix_spawn_file_actions_t actions;
	pid_t pid;
	int err = posix_spawn_file_actions_init(&actions);

	if (err != 0)
		return -err;
	err = posix_spawn_file_actions_adddup2(&actions, state_fd, STDIN_FILENO);
	if (err == 0)
		err = posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
	if (err == 0)
		err = posix_spawn(&pid, "/proc/self/exe", &actions, NULL, (char *const *)argv,
		    environ);
	(void)posix_spawn_file_actions_destroy(&actions);
	return -err;
}

int
restart_guard_main(const char *mountpoint)
{
	uint64_t deadline_ns = clock_now_ns() + GAP_LIMIT_S * NS_PER_S;

	(void)prctl(PR_SET_NAME, "govfs-guard");
	/* A private copy of the mount can still be aborted after an operator's `umount -l`. */
	if (unshare(CLONE_NEWNS) == 0)
		(void)mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
	/* Keep watching a successor that has the lock: it may die before it answers. */
	while (attach_ping(mountpoint) == -ETIMEDOUT) {
		if (clock_now_ns() < deadline_ns || fcntl(STDIN_FILENO, F_SETLK, &whole_file) != 0)
			continue;
		attach_abort(mountpoint);
		log_error("govfsd: %s: no daemon took over within %d s of the restart, so the "
		    "mount was disconnected; restart the programs that use it, and add "
		    "After=govfs.service to their units", mountpoint, GAP_LIMIT_S);
		return 1;
	}
	return 0;
}

bool
restart_guard_claim(int state_fd, int fuse_fd)
{
	struct pollfd aborted = {.fd = fuse_fd};

	/* The guard holds the lock only while it aborts the connection. */
	(void)fcntl(state_fd, F_SETLKW, &whole_file);
	return poll(&aborted, 1, 0) <= 0;
}

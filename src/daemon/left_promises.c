/*
 * left_promises.c: see left_promises.h.
 *
 * The file has the boot ID, the inode of the pid namespace, and a line "UNTIL_NS PID START_TICKS"
 * for each process.  Pid 0 stands for those that cannot be identified.
 */
#include "config.h"

#include "left_promises.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fullio.h"
#include "base/log.h"
#include "caller/caller.h"
#include "session/promises.h"

#define FILE_NAME "promises"

enum {
	MAX_USERS = 256, /* further processes count as unknown */
	BOOT_ID_LEN = 36,
	FILE_BYTES = 64 * (MAX_USERS + 2), /* no line is longer than 64 */
};

struct promise_user {
	struct process_identity process;
	uint64_t until_ns;
};

struct left_promises {
	char path[PATH_MAX + sizeof(FILE_NAME) + 1];
	uint64_t unknown_until_ns; /* holds whichever processes exit */
	struct promise_user users[MAX_USERS];
	unsigned n_users;
};

/* Without /proc the ID is a placeholder, and a reboot does not end the wait. */
static void
read_boot_id(char ret[BOOT_ID_LEN + 1])
{
	memset(ret, '-', BOOT_ID_LEN);
	ret[BOOT_ID_LEN] = '\0';
	(void)full_load(AT_FDCWD, "/proc/sys/kernel/random/boot_id", ret, BOOT_ID_LEN);
}

static uint64_t
pid_namespace(void)
{
	struct stat st;

	return stat("/proc/self/ns/pid", &st) == 0 ? st.st_ino : 0;
}

/* A zombie is gone too.  In doubt, the process is not. */
static bool
is_gone(pid_t process)
{
	struct pollfd exited = {(int)syscall(SYS_pidfd_open, process, 0), POLLIN, 0};
	bool has_exited;

	if (exited.fd < 0)
		return errno == ESRCH;
	has_exited = poll(&exited, 1, 0) == 1;
	(void)close(exited.fd);
	return has_exited;
}

static void
add_user(struct left_promises *left, const struct promise_user *user)
{
	if (user->process.pid > 0 && left->n_users < MAX_USERS)
		left->users[left->n_users++] = *user;
	else
		left->unknown_until_ns = MAX(left->unknown_until_ns, user->until_ns);
}

static void
on_promise(void *arg, pid_t process, uint64_t until_ns)
{
	struct promise_user user = {.until_ns = until_ns};

	if (process > 0 && is_gone(process))
		return;
	if (process > 0)
		(void)process_identify(process, &user.process);
	add_user(arg, &user);
}

void
left_promises_save(const char *state_dir, const struct session *session)
{
	struct left_promises left = {0};
	char boot[BOOT_ID_LEN + 1], text[FILE_BYTES];
	int len, dir_fd, err;

	promises_each(session, on_promise, &left);
	if (left.n_users == 0 && left.unknown_until_ns == 0)
		return;
	read_boot_id(boot);
	len = snprintf(text, sizeof(text), "%s %" PRIu64 "\n%" PRIu64 " 0 0\n", boot,
	    pid_namespace(), left.unknown_until_ns);
	for (const struct promise_user *u = left.users; u < left.users + left.n_users; u++)
		len += snprintf(text + len, sizeof(text) - (size_t)len,
		    "%" PRIu64 " %d %" PRIu64 "\n", u->until_ns, (int)u->process.pid,
		    u->process.start_ticks);
	assert((size_t)len < sizeof(text));
	dir_fd = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	err = dir_fd < 0 ? -errno : full_replace(dir_fd, FILE_NAME, text, (size_t)len);
	if (dir_fd >= 0)
		(void)close(dir_fd);
	if (err != 0)
		log_error("govfsd: cannot write %s/" FILE_NAME ": %s; end this host's 'gov lock' "
		    "commands before you start govfsd again", state_dir, strerror(-err));
}

/* The times and processes of another boot are over.  The pids of another namespace mean nothing. */
static void
parse_promises(struct left_promises *left, char *text)
{
	char boot[BOOT_ID_LEN + 1], *at, *end;
	bool knows_pids;

	read_boot_id(boot);
	if (strncmp(text, boot, BOOT_ID_LEN) != 0)
		return;
	knows_pids = strtoull(text + BOOT_ID_LEN, &at, 10) == pid_namespace();
	for (;;) {
		struct promise_user user = {.until_ns = strtoull(at, &end, 10)};

		if (end == at)
			return;
		user.process.pid = (pid_t)strtol(end, &at, 10);
		user.process.start_ticks = strtoull(at, &at, 10);
		if (!knows_pids)
			user.process.pid = 0;
		add_user(left, &user);
	}
}

static bool
is_running(const struct process_identity *process)
{
	struct process_identity now;

	if (is_gone(process->pid))
		return false;
	(void)process_identify(process->pid, &now);
	return now.pid == 0 || process_is_same(process, &now);
}

static uint64_t
left_ms(const struct left_promises *left)
{
	const uint64_t now = clock_now_ns();
	uint64_t until_ns = MAX(now, left->unknown_until_ns);

	for (const struct promise_user *u = left->users; u < left->users + left->n_users; u++) {
		if (u->until_ns > until_ns && is_running(&u->process))
			until_ns = u->until_ns;
	}
	return howmany(until_ns - now, NS_PER_MS);
}

struct left_promises *
left_promises_load(const char *state_dir)
{
	struct left_promises *left = calloc(1, sizeof(*left));
	char text[FILE_BYTES + 1] = "";

	assert(left != NULL);
	snprintf(left->path, sizeof(left->path), "%s/" FILE_NAME, state_dir);
	if (full_load(AT_FDCWD, left->path, text, FILE_BYTES) > 0)
		parse_promises(left, text);
	if (!left_promises_hold(left)) {
		free(left);
		return NULL;
	}
	log_warn("govfsd: a program still counts on a lock from before the stop; this host is "
	    "read-only for up to %" PRIu64 " ms%s", left_ms(left),
	    left->unknown_until_ns > clock_now_ns() ? ", because govfsd cannot identify it" :
	    ", or until you end its 'gov lock' commands");
	return left;
}

bool
left_promises_hold(struct left_promises *left)
{
	if (left_ms(left) > 0)
		return true;
	(void)unlink(left->path);
	return false;
}

void
left_promises_free(struct left_promises *left)
{
	free(left);
}

/*
 * left_promises.c: see left_promises.h.
 *
 * The file has a line "BOOT_ID PID_NAMESPACE TTL_NS", and a line "UNTIL_NS PID START_TICKS" for
 * each process.  Time 0 stands for a promise that was still being renewed, and pid 0 for the
 * processes that cannot be identified.  A process keeps its line, and no line crosses a page, so a
 * write that a crash cuts short loses no earlier promise.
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

#include "async_file.h"
#include "base/clock.h"
#include "base/fullio.h"
#include "base/log.h"
#include "caller/caller.h"
#include "session/promises.h"

#define FILE_NAME "promises"
#define MAX_TTL_NS (3600000 * NS_PER_MS) /* as in conf.def */

enum {
	MAX_USERS = 1022, /* further processes count as unknown */
	BOOT_ID_LEN = 36,
	LINE_BYTES = 64,
	HEADER_BYTES = 2 * LINE_BYTES,
	FILE_BYTES = HEADER_BYTES + LINE_BYTES * (1 + MAX_USERS),
};

struct promise_user {
	struct process_identity process;
	uint64_t until_ns; /* 0: a free slot */
};

struct left_promises {
	char path[PATH_MAX + sizeof(FILE_NAME) + 1];
	char boot[BOOT_ID_LEN + 1];
	uint64_t pid_namespace;
	struct async_file *file;
	struct session *session; /* NULL: the users are the loaded ones */
	bool has_warned;	 /* of the current failure to write */
	struct promise_user users[1 + MAX_USERS]; /* the first stands for all unknown ones */
	unsigned n_users;			  /* later slots have never been used */
	char text[FILE_BYTES + 1];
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

/* The slot of that process, or else a free one, or else that of the unknown processes. */
static struct promise_user *
find_user(struct left_promises *left, pid_t process)
{
	struct promise_user *spare = NULL;

	if (process <= 0)
		return left->users;
	for (struct promise_user *u = left->users + 1; u < left->users + left->n_users; u++) {
		if (u->process.pid == process)
			return u;
		if (spare == NULL && u->process.pid == 0)
			spare = u;
	}
	if (spare != NULL)
		return spare;
	return left->n_users <= MAX_USERS ? &left->users[left->n_users++] : left->users;
}

static void
on_promise(void *arg, pid_t process, uint64_t until_ns)
{
	struct left_promises *left = arg;
	struct promise_user *u = find_user(left, process);

	if (u != left->users && u->process.pid == 0) {
		(void)process_identify(process, &u->process);
		if (u->process.pid == 0 && is_gone(process))
			return;
		u = u->process.pid != 0 ? u : left->users;
	}
	u->until_ns = MAX(u->until_ns, until_ns);
}

static void
collect_users(struct left_promises *left)
{
	for (unsigned i = 0; i < left->n_users; i++)
		left->users[i].until_ns = 0;
	promises_each(left->session, on_promise, left);
	for (unsigned i = 0; i < left->n_users; i++) {
		if (left->users[i].until_ns == 0)
			left->users[i] = (struct promise_user){0};
	}
}

/* With a TTL, the promises are still being renewed. */
static void
write_users(struct left_promises *left, uint64_t ttl_ns)
{
	char *line = left->text;
	int len;

	memset(left->text, ' ', FILE_BYTES);
	len = snprintf(line, HEADER_BYTES, "%s %" PRIu64 " %" PRIu64, left->boot,
	    left->pid_namespace, ttl_ns);
	line[len] = '\n';
	for (unsigned i = 0; i < left->n_users; i++) {
		const struct promise_user *u = &left->users[i];

		if (u->until_ns == 0)
			continue;
		line = left->text + HEADER_BYTES + (size_t)i * LINE_BYTES;
		len = snprintf(line, LINE_BYTES, "%" PRIu64 " %d %" PRIu64,
		    ttl_ns != 0 ? 0 : u->until_ns, (int)u->process.pid, u->process.start_ticks);
		assert(len < LINE_BYTES);
		line[len] = '\n';
	}
	async_file_set(left->file, left->text);
}

/* Locks must work on a full or hung disk, so the promise is made in any case. */
static void
await_write(struct left_promises *left)
{
	const int err = async_file_wait(left->file);

	if (err != 0 && !left->has_warned)
		log_warn("govfsd: cannot write %s: %s; if govfsd ends, end this host's 'gov lock' "
		    "commands before you start it again", left->path, strerror(-err));
	left->has_warned = err != 0;
}

static void
on_users_changed(void *arg, pid_t added)
{
	struct left_promises *left = arg;

	if (added > 0)
		find_user(left, added)->process.pid = 0; /* the pid may have been used again */
	collect_users(left);
	write_users(left, promises_longest_ns(left->session));
	if (added != PROMISES_NOBODY)
		await_write(left);
}

void
left_promises_save(struct left_promises *left)
{
	if (left->session == NULL)
		return;
	promises_on_users(left->session, NULL, NULL);
	collect_users(left);
	write_users(left, 0);
	await_write(left);
}

/* The times and processes of another boot are over.  The pids of another namespace mean nothing. */
static void
parse_promises(struct left_promises *left, bool is_reload)
{
	const uint64_t now = clock_now_ns();
	uint64_t ttl_ns;
	char *at, *end;
	bool knows_pids;

	if (strncmp(left->text, left->boot, BOOT_ID_LEN) != 0)
		return;
	knows_pids = strtoull(left->text + BOOT_ID_LEN, &at, 10) == left->pid_namespace;
	ttl_ns = strtoull(at, &at, 10);
	for (;;) {
		uint64_t until_ns = strtoull(at, &end, 10);
		struct process_identity process;
		struct promise_user *u;

		if (end == at)
			return;
		process.pid = (pid_t)strtol(end, &at, 10);
		process.start_ticks = strtoull(at, &at, 10);
		if (until_ns == 0 && !is_reload)
			until_ns = now + MIN(ttl_ns, MAX_TTL_NS);
		u = find_user(left, knows_pids ? process.pid : 0);
		if (u != left->users)
			u->process = process;
		u->until_ns = MAX(u->until_ns, MIN(until_ns, now + MAX_TTL_NS));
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
	uint64_t until_ns = MAX(now, left->users[0].until_ns);

	for (const struct promise_user *u = left->users + 1; u < left->users + left->n_users; u++) {
		if (u->until_ns > until_ns && is_running(&u->process))
			until_ns = u->until_ns;
	}
	return howmany(until_ns - now, NS_PER_MS);
}

struct left_promises *
left_promises_load(const char *state_dir, bool is_reload)
{
	struct left_promises *left = calloc(1, sizeof(*left));

	assert(left != NULL);
	snprintf(left->path, sizeof(left->path), "%s/" FILE_NAME, state_dir);
	read_boot_id(left->boot);
	left->pid_namespace = pid_namespace();
	left->n_users = 1;
	if (full_load(AT_FDCWD, left->path, left->text, FILE_BYTES) > 0)
		parse_promises(left, is_reload);
	left->file = async_file_open(left->path, FILE_BYTES);
	return left;
}

bool
left_promises_hold(const struct left_promises *left)
{
	assert(left->session == NULL);
	return left_ms(left) > 0;
}

void
left_promises_follow(struct left_promises *left, struct session *session)
{
	assert(left->session == NULL);
	if (session_is_held(session)) {
		log_warn("govfsd: a program still counts on a lock from before the start; this "
		    "host is read-only for up to %" PRIu64 " ms%s", left_ms(left),
		    left->users[0].until_ns > clock_now_ns() ?
		    ", because govfsd cannot identify it" :
		    ", or until you end its 'gov lock' commands");
		write_users(left, 0); /* so that another crash does not prolong the wait */
		return;
	}
	memset(left->users, 0, sizeof(left->users));
	left->session = session;
	promises_on_users(session, on_users_changed, left);
	on_users_changed(left, PROMISES_NOBODY); /* also takes the file's disk space */
}

void
left_promises_free(struct left_promises *left)
{
	free(left);
}

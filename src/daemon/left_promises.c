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
	pid_t pid;
	uint64_t start_ticks; /* since the boot; 0: not known */
	uint64_t serial;      /* changes when the pid may be that of another process */
	uint64_t until_ns;    /* 0: a free slot */
};

struct promise_record {
	uint64_t ttl_ns;			  /* not 0: the promises are still being renewed */
	unsigned n_users;			  /* later slots have never been used */
	struct promise_user users[1 + MAX_USERS]; /* the first stands for all unknown ones */
};

struct left_promises {
	char path[PATH_MAX + sizeof(FILE_NAME) + 1];
	char boot[BOOT_ID_LEN + 1];
	uint64_t pid_namespace;
	struct async_file *file;
	struct session *session;
	bool is_following; /* false: the users are the loaded ones */
	bool has_warned;   /* of the current failure to write */
	uint64_t last_serial;
	struct promise_record record;
	/* After the load, only the file's thread uses these. */
	struct promise_user identified[1 + MAX_USERS];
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

/* 0: unknown.  This can wait for the process, so the event loop must not call it (caller.c). */
static uint64_t
read_start_ticks(pid_t process)
{
	enum { FIELD_START = 22 }; /* proc(5) */
	char path[32], text[512] = "";
	const char *at;

	snprintf(path, sizeof(path), "/proc/%d/stat", (int)process);
	(void)full_load(AT_FDCWD, path, text, sizeof(text) - 1);
	at = strrchr(text, ')');
	for (int field = 2; at != NULL && field < FIELD_START; field++)
		at = strchr(at + 1, ' ');
	return at != NULL ? strtoull(at, NULL, 10) : 0;
}

/* In the file's thread. */
static struct slice
format_record(void *arg, const void *content)
{
	struct left_promises *left = arg;
	const struct promise_record *record = content;
	char *line = left->text;
	int len;

	memset(left->text, ' ', FILE_BYTES);
	len = snprintf(line, HEADER_BYTES, "%s %" PRIu64 " %" PRIu64, left->boot,
	    left->pid_namespace, record->ttl_ns);
	line[len] = '\n';
	for (unsigned i = 0; i < record->n_users; i++) {
		const struct promise_user *u = &record->users[i];
		struct promise_user *known = &left->identified[i];

		if (u->until_ns == 0)
			continue;
		if (known->serial != u->serial)
			*known = *u;
		if (known->pid != 0 && known->start_ticks == 0)
			known->start_ticks = read_start_ticks(known->pid);
		if (known->pid != 0 && known->start_ticks == 0 && is_gone(known->pid))
			continue;
		line = left->text + HEADER_BYTES + (size_t)i * LINE_BYTES;
		len = snprintf(line, LINE_BYTES, "%" PRIu64 " %d %" PRIu64,
		    record->ttl_ns != 0 ? 0 : u->until_ns,
		    known->start_ticks != 0 ? (int)known->pid : 0, known->start_ticks);
		assert(len < LINE_BYTES);
		line[len] = '\n';
	}
	return (struct slice){left->text, FILE_BYTES};
}

/* The slot of that process, or else a new one, or else that of the unknown processes. */
static struct promise_user *
find_user(struct left_promises *left, pid_t process)
{
	struct promise_record *record = &left->record;
	struct promise_user *spare = NULL;

	if (process <= 0)
		return record->users;
	for (struct promise_user *u = record->users + 1; u < record->users + record->n_users; u++) {
		if (u->pid == process)
			return u;
		if (spare == NULL && u->pid == 0)
			spare = u;
	}
	if (spare == NULL && record->n_users > MAX_USERS)
		return record->users;
	if (spare == NULL)
		spare = &record->users[record->n_users++];
	*spare = (struct promise_user){.pid = process, .serial = ++left->last_serial};
	return spare;
}

static void
on_promise(void *arg, pid_t process, uint64_t until_ns)
{
	struct promise_user *u = find_user(arg, process);

	u->until_ns = MAX(u->until_ns, until_ns);
}

static void
collect_users(struct left_promises *left)
{
	struct promise_record *record = &left->record;

	for (unsigned i = 0; i < record->n_users; i++)
		record->users[i].until_ns = 0;
	promises_each(left->session, on_promise, left);
	for (unsigned i = 0; i < record->n_users; i++) {
		if (record->users[i].until_ns == 0)
			record->users[i] = (struct promise_user){0};
	}
}

/* With a TTL, the promises are still being renewed. */
static void
write_users(struct left_promises *left, uint64_t ttl_ns)
{
	left->record.ttl_ns = ttl_ns;
	async_file_set(left->file, &left->record);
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

	if (!left->is_following)
		memset(left->record.users, 0, sizeof(left->record.users));
	left->is_following = true;
	if (added > 0)
		find_user(left, added)->serial = ++left->last_serial;
	collect_users(left);
	write_users(left, promises_longest_ns(left->session));
	if (added != PROMISES_NOBODY)
		await_write(left);
}

void
left_promises_save(struct left_promises *left)
{
	if (!left->is_following)
		return;
	promises_on_users(left->session, NULL, NULL);
	collect_users(left);
	write_users(left, 0);
	await_write(left);
}

static bool
is_pid_reused(pid_t process, uint64_t start_ticks)
{
	const uint64_t actual_ticks = read_start_ticks(process);

	return actual_ticks != 0 && actual_ticks != start_ticks;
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
		uint64_t start_ticks;
		struct promise_user *u;
		pid_t process;

		if (end == at)
			return;
		process = (pid_t)strtol(end, &at, 10);
		start_ticks = strtoull(at, &at, 10);
		if (until_ns == 0 && !is_reload)
			until_ns = now + MIN(ttl_ns, MAX_TTL_NS);
		if (!knows_pids)
			process = 0;
		/* During a reload, an exec can wait for the mount.  The start has checked this. */
		if (process > 0 && !is_reload && is_pid_reused(process, start_ticks))
			continue;
		u = find_user(left, process);
		u->start_ticks = u->pid != 0 ? start_ticks : 0;
		u->until_ns = MAX(u->until_ns, MIN(until_ns, now + MAX_TTL_NS));
	}
}

struct left_promises *
left_promises_load(const char *state_dir, uint32_t ttl_ms, bool is_reload)
{
	struct left_promises *left = calloc(1, sizeof(*left));

	assert(left != NULL && ttl_ms != 0);
	snprintf(left->path, sizeof(left->path), "%s/" FILE_NAME, state_dir);
	read_boot_id(left->boot);
	left->pid_namespace = pid_namespace();
	left->record.n_users = 1;
	if (full_load(AT_FDCWD, left->path, left->text, FILE_BYTES) == FILE_BYTES)
		parse_promises(left, is_reload);
	else
		left->record.users[0].until_ns = clock_now_ns() + ttl_ms * NS_PER_MS;
	left->file = async_file_open(left->path, sizeof(left->record), format_record, left);
	return left;
}

enum left_users
left_promises_users(void *arg)
{
	struct left_promises *left = arg;
	struct promise_record *record = &left->record;
	const uint64_t now = clock_now_ns();

	if (left->is_following)
		return LEFT_USERS_NONE;
	if (record->users[0].until_ns > now)
		return LEFT_USERS_UNIDENTIFIED;
	for (struct promise_user *u = record->users + 1; u < record->users + record->n_users; u++) {
		if (u->until_ns > now && !is_gone(u->pid))
			return LEFT_USERS_RUNNING;
		u->until_ns = 0; /* its pid may be used again */
	}
	return LEFT_USERS_NONE;
}

void
left_promises_follow(struct left_promises *left, struct session *session)
{
	assert(left->session == NULL);
	left->session = session;
	promises_on_users(session, on_users_changed, left);
	if (session_ready(session) || left_promises_users(left) == LEFT_USERS_NONE)
		on_users_changed(left, PROMISES_NOBODY); /* also takes the file's disk space */
	else
		write_users(left, 0); /* so that another crash does not prolong the wait */
}

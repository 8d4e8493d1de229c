/*
 * reload_steps.c: runs a reloader's commands, and replaces its output file.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fullio.h"
#include "base/posix_acl.h"
#include "govcommon/subprocess.h"
#include "govservices/reload.h"

enum { SIZE_CHECK_MS = 100, PIPE_BYTES = 65536 };

static bool __attribute__((format(printf, 2, 3)))
fail_step(struct reloader *r, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(r->failure, sizeof(r->failure), fmt, ap);
	va_end(ap);
	return false;
}

static bool
fail_output(struct reloader *r)
{
	r->tail_len = 0;
	return fail_step(r, "cannot write %.120s: %s", r->output, strerror(errno));
}

void
reload_read_output(struct reloader *r)
{
	for (int i = 0; i < 2; i++) {
		char bytes[PIPE_BYTES];
		const ssize_t n = read(r->pipes[i][0], bytes, sizeof(bytes));
		size_t added, kept;

		if (n <= 0)
			continue;
		(void)full_write(i == 0 && !gov_json_enabled() ? STDOUT_FILENO : STDERR_FILENO,
		    bytes, (size_t)n);
		added = MIN((size_t)n, sizeof(r->tail));
		kept = MIN(r->tail_len, sizeof(r->tail) - added);
		memmove(r->tail, r->tail + r->tail_len - kept, kept);
		memcpy(r->tail + kept, bytes + n - added, added);
		r->tail_len = kept + added;
	}
}

static bool
is_oversized(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && st.st_size > LIMIT_RELOADER_OUTPUT;
}

static bool
run_step(struct reloader *r, const char *step, const char *const argv[], int output)
{
	const uint64_t until_ns = clock_now_ns() + r->timeout_ns;
	int status = 0;
	bool ended;
	pid_t pid;

	/* A killed step may be stuck in the kernel, so it is reaped only now. */
	while (waitpid(-1, NULL, WNOHANG) > 0)
		continue;
	r->tail_len = 0;
	pid = subprocess_fork(output, r->pipes[1][1]);
	if (pid < 0)
		return fail_step(r, "cannot start the %s: %s", step, strerror(errno));
	if (pid == 0)
		subprocess_exec(argv);
	while (!(ended = subprocess_has_ended(pid, &status)) && !r->stops &&
	    clock_now_ns() < until_ns && !is_oversized(output))
		reload_wait(r, clock_now_ns() + SIZE_CHECK_MS * NS_PER_MS);
	if (ended)
		subprocess_reap(pid);
	else
		subprocess_kill(pid);
	reload_read_output(r);
	if (is_oversized(output))
		return fail_step(r, "the %s printed more than %d MiB", step,
		    LIMIT_RELOADER_OUTPUT >> 20);
	if (!ended)
		return fail_step(r, "the %s timed out after %g s", step,
		    (double)r->timeout_ns / NS_PER_S);
	return status == 0 || fail_step(r, "the %s failed with status %d", step, status);
}

static bool
run_shell_step(struct reloader *r, const char *step, const char *script, int output)
{
	const char *const argv[] = {"/bin/sh", "-c", script, NULL};

	return run_step(r, step, argv, output);
}

static bool
copy_permissions(const char *from, const struct stat *st, int fd)
{
	char acl[XATTR_SIZE_MAX];
	const ssize_t len = getxattr(from, POSIX_ACL_ACCESS, acl, sizeof(acl));

	(void)fremovexattr(fd, POSIX_ACL_ACCESS); /* inherited from the directory */
	return fchown(fd, st->st_uid, st->st_gid) == 0 &&
	    (len <= 0 || fsetxattr(fd, POSIX_ACL_ACCESS, acl, (size_t)len, 0) == 0) &&
	    fchmod(fd, st->st_mode & 0777) == 0;
}

static bool
render_candidate(struct reloader *r)
{
	struct stat old;
	const bool has_old = stat(r->output, &old) == 0;
	bool ok;
	int fd;

	(void)unlink(r->candidate);
	fd = open(r->candidate, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, has_old ? 0600 : 0666);
	if (fd < 0)
		return fail_output(r);
	ok = run_shell_step(r, "renderer", r->render, fd);
	if (ok && ((has_old && !copy_permissions(r->output, &old, fd)) || fsync(fd) != 0))
		ok = fail_output(r);
	close(fd);
	return ok;
}

bool
reload_prepare(struct reloader *r)
{
	return (r->render == NULL || render_candidate(r)) &&
	    (r->check == NULL || run_shell_step(r, "check", r->check, r->pipes[0][1]));
}

/* A file that the service rejects would also keep the service from restarting, so it is undone. */
bool
reload_install(struct reloader *r)
{
	const bool has_old = r->output != NULL &&
	    renameat2(AT_FDCWD, r->candidate, AT_FDCWD, r->output, RENAME_EXCHANGE) == 0;

	if (r->output != NULL && !has_old && rename(r->candidate, r->output) != 0)
		return fail_output(r);
	if (run_step(r, "reload command", r->command, r->pipes[0][1]))
		return true;
	if (has_old && rename(r->candidate, r->output) != 0)
		gov_note("%s: cannot put the previous file back: %s", r->output, strerror(errno));
	return false;
}

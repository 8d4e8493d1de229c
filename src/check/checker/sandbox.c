/*
 * sandbox.c: a check runs as nobody, and not for long.
 *
 * A program gets namespaces of its own besides: no network, no other processes, this host's
 * files to read only, and a /tmp with a copy of the file.  The tree isn't there: its writer may
 * hold a directory's lock in the kernel meanwhile, for which the check would wait.
 */
#include "config.h"

#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/limits.h"
#include "checker/checker.h"

#define NOBODY 65534
#define PROGRAMS "/tmp/.checks"

/* Of a child: its words go where the check's would. */
static void __attribute__((noreturn))
give_up(const char *what)
{
	printf("cannot run the validator: %s: %s\n", what, strerror(errno));
	(void)fflush(stdout);
	_exit(126);
}

static void
become_nobody(void)
{
	const struct rlimit bytes = {LIMIT_BATCH_BYTES, LIMIT_BATCH_BYTES}, none = {0, 0};
	/* The daemon's own makes it the last to be killed. */
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	(void)!write(score, "1000", 4);
	(void)close(score);
#ifndef __SANITIZE_ADDRESS__
	(void)setrlimit(RLIMIT_DATA,
	    &(const struct rlimit){LIMIT_CHECK_MEMORY, LIMIT_CHECK_MEMORY});
#endif
	(void)setrlimit(RLIMIT_CORE, &none);
	(void)setrlimit(RLIMIT_FSIZE, &bytes);
	if (geteuid() == 0 && (setgroups(0, NULL) != 0 || setgid(NOBODY) != 0 ||
	    setuid(NOBODY) != 0))
		give_up("setuid");
	/* The second is cleared by what came before. */
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
		give_up("prctl");
}

/* Servers that test their configuration bind its addresses; here that reaches nobody. */
static bool
allow_any_address(void)
{
	static const char *const settings[][2] = {{"ipv4/ip_unprivileged_port_start", "0"},
	    {"ipv4/ip_nonlocal_bind", "1"}, {"ipv6/ip_nonlocal_bind", "1"}};
	char path[64];
	bool allowed = false;

	for (size_t i = 0; i < sizeof(settings) / sizeof(*settings); i++) {
		int fd;

		snprintf(path, sizeof(path), "/proc/sys/net/%s", settings[i][0]);
		fd = open(path, O_WRONLY | O_CLOEXEC);
		if (fd >= 0) {
			allowed |= write(fd, settings[i][1], 1) == 1;
			(void)close(fd);
		}
	}
	return allowed;
}

/* They open their logs, too.  And this host's sockets are out of sight. */
static void
make_scratch(void)
{
	static const char *const places[] = {"/run", "/var/lib", "/var/log", "/var/tmp"};
	char own[32];

	for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
		snprintf(own, sizeof(own), "/tmp/.%zu", i);
		if (mkdir(own, 0) != 0 || chmod(own, 01777) != 0 ||
		    (mount(own, places[i], NULL, MS_BIND, NULL) != 0 && errno != ENOENT))
			give_up(places[i]);
	}
}

static void
make_own_files(const struct sandbox *box)
{
	struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID};
	int programs;
	bool can_bind;

	if (unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC) != 0)
		give_up("unshare");
	can_bind = allow_any_address();
	if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		give_up("mount");
	if (box->hide != NULL)
		(void)umount2(box->hide, MNT_DETACH);
	if (mount_setattr(AT_FDCWD, "/", AT_RECURSIVE, &read_only, sizeof(read_only)) != 0)
		give_up("mount_setattr");
	programs = open_tree(AT_FDCWD, box->programs, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	if (programs < 0 || mount("check", "/tmp", "tmpfs", MS_NOSUID | MS_NODEV,
	    "size=64m,nr_inodes=4096") != 0 || mkdir(PROGRAMS, 0755) != 0 ||
	    move_mount(programs, "", AT_FDCWD, PROGRAMS, MOVE_MOUNT_F_EMPTY_PATH) != 0)
		give_up(box->programs);
	make_scratch();
	/* A container may not allow it: there are others' processes to see then, not to signal. */
	(void)mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL);
	/* Containers make the inherited /proc/sys read-only; the new /proc is writable. */
	if (!can_bind && !allow_any_address())
		dprintf(STDOUT_FILENO, "(/proc/sys is read-only, so validators cannot bind "
		    "ports below 1024 or specific addresses)\n");
}

/* It is the first of its namespace: all that it starts ends with it. */
static void __attribute__((noreturn))
run_program(const struct sandbox *box, const struct demand *d)
{
	char program[PATH_MAX], copy[PATH_MAX], path[PATH_MAX + 16];
	char *const argv[] = {program, copy, NULL};
	char search[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
	char home[] = "HOME=/tmp", lang[] = "LANG=C.UTF-8";
	char *const envp[] = {search, home, lang, path, NULL};
	struct slice name = demand_name(d);
	int fd;

	snprintf(program, sizeof(program), PROGRAMS "/%.*s", (int)d->check.len,
	    (const char *)d->check.ptr);
	snprintf(copy, sizeof(copy), "/tmp/copy/%.*s", (int)name.len, (const char *)name.ptr);
	snprintf(path, sizeof(path), "GOV_PATH=%.*s", (int)d->path.len, (const char *)d->path.ptr);
	make_own_files(box);
	become_nobody();
	if (mkdir("/tmp/copy", 0755) != 0 || chdir("/tmp/copy") != 0 ||
	    (fd = open(copy, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0644)) < 0 ||
	    full_pwrite(fd, d->content.ptr, d->content.len, 0) != 0 || dup2(fd, STDIN_FILENO) < 0)
		give_up(copy);
	(void)signal(SIGPIPE, SIG_DFL);
	execve(program, argv, envp);
	give_up(box->programs);
}

static void __attribute__((noreturn))
run_format(format_fn *format, const struct demand *d)
{
	bool good;

	become_nobody();
	good = format(d->content);
	(void)fflush(stdout);
	_exit(!good);
}

/* Its status as waitpid(2) has it; -1: it took too long. */
static int
await_check(pid_t pid)
{
	struct pollfd ended = {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
	bool late = ended.fd < 0 || poll(&ended, 1, LIMIT_CHECK_S * 1000) != 1;
	int status = -1;

	if (late)
		(void)kill(pid, SIGKILL);
	(void)waitpid(pid, &status, 0);
	if (ended.fd >= 0)
		(void)close(ended.fd);
	return late ? -1 : status;
}

/* What it said last: programs say why they end at their end. */
static void
tell_end(int output, int status, char *ret, size_t size)
{
	off_t len = lseek(output, 0, SEEK_END), most = size < 400 ? (off_t)size - 1 : 400;
	ssize_t n = pread(output, ret, (size_t)most, len > most ? len - most : 0);

	for (ssize_t i = 0; i < n; i++)
		ret[i] = (char)(ret[i] != '\0' ? ret[i] : ' ');
	ret[n > 0 ? n : 0] = '\0';
	if (status == -1)
		snprintf(ret, size, "the validator timed out after %d s", LIMIT_CHECK_S);
	else if (WIFSIGNALED(status))
		snprintf(ret, size, "the validator was killed by a signal: %s",
		    strsignal(WTERMSIG(status)));
	else if (n <= 0)
		snprintf(ret, size, "the validator exited with status %d and no output",
		    WEXITSTATUS(status));
}

static bool
has_program(const struct sandbox *box, const struct demand *d, char *ret_said, size_t size)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%.*s", box->programs, (int)d->check.len,
	    (const char *)d->check.ptr);
	if (access(path, X_OK) == 0)
		return true;
	snprintf(ret_said, size, "validator %.1000s is not installed on this host; install it as "
	    "root, or write from a host that has it", path);
	return false;
}

/* As fork(2), into a new namespace of processes; that takes no other child after this one. */
static pid_t
fork_apart(void)
{
	static int ours = -1;
	pid_t pid;
	int err;

	if (ours < 0)
		ours = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
	if (ours < 0 || unshare(CLONE_NEWPID) != 0)
		return -1;
	pid = fork();
	err = errno;
	if (pid != 0 && setns(ours, CLONE_NEWPID) != 0)
		abort();
	errno = err;
	return pid;
}

bool
sandbox_check(const struct sandbox *box, const struct demand *d, char *ret_said, size_t size)
{
	format_fn *format = format_find(d->check);
	int output, status;
	pid_t pid = -1;

	if (format == NULL && !has_program(box, d, ret_said, size))
		return false;
	output = memfd_create("output", MFD_CLOEXEC);
	if (output >= 0)
		pid = format != NULL ? fork() : fork_apart();
	if (pid == 0 && (dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0))
		_exit(126);
	if (pid == 0 && format != NULL)
		run_format(format, d);
	if (pid == 0)
		run_program(box, d);
	if (pid < 0) {
		snprintf(ret_said, size, "cannot run the validator%s: %s",
		    errno == EPERM ?
		    " (its sandbox requires root and permission to create namespaces)" : "",
		    strerror(errno));
		status = -1;
	} else if ((status = await_check(pid)) != 0) {
		tell_end(output, status, ret_said, size);
	}
	if (output >= 0)
		(void)close(output);
	return status == 0;
}

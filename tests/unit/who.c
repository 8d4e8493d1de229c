/*
 * who.c: what programs tell of who makes a change, and that nobody can keep the
 * daemon waiting by it.
 */
#include "config.h"

#include <assert.h>
#include <dirent.h>
#include <limits.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/carry.h"
#include "base/clock.h"
#include "base/limits.h"
#include "caller/caller_internal.h"
#include "tests/tap.h"

/* ---- what an environment says ---- */

/* Its lines end in NULs: "A=1\0B=2\0". */
#define ENVIRONMENT(text) slice_of((text), sizeof(text) - 1)

static const char *
text_of(struct slice s)
{
	static char text[4][LIMIT_MESSAGE + 1];
	static unsigned i;
	char *ret = text[i++ % 4];

	memcpy(ret, s.ptr, s.len);
	ret[s.len] = '\0';
	return ret;
}

static const char *
message_in(struct slice environment)
{
	struct who *who = who_new(SLICE_EMPTY, environment, false, SLICE_EMPTY);
	const char *text = text_of(who->message);

	who_unref(who);
	return text;
}

static const char *
user_in(struct slice environment, bool root)
{
	struct who *who = who_new(SLICE_EMPTY, environment, root, slice_str("carl"));
	const char *text = text_of(who->user);

	who_unref(who);
	return text;
}

static void
test_environment(void)
{
	char *huge = malloc(LIMIT_ENVIRON);

	is_str(message_in(ENVIRONMENT("A=b\0GOV_MESSAGE=INC-7: lower limit\0C=d\0")),
	    "INC-7: lower limit", "a message is found between others");
	is_str(message_in(ENVIRONMENT("XGOV_MESSAGE=no\0GOV_MESSAGES=no\0"
				      "GOV_MESSAGE\0GOV_MESSAGE=yes\0GOV_MESSAGE=no")),
	    "yes", "by its whole name, the first, as getenv(3) does");
	is_str(message_in(ENVIRONMENT("GOV_MESSAGE=cut o")), "cut o",
	    "also where the environment is cut");
	is_str(message_in(ENVIRONMENT("GOV_MESSAGE=a=b\n\nc \x1b[1m\xff\0")),
	    "a=b c [1m?", "as one line of text");
	is_str(message_in(ENVIRONMENT("\0\0\0=\0GOV_MESSAGE=\0")), "",
	    "an empty one is none");
	is_str(message_in(SLICE_EMPTY), "", "nor is no environment");
	memset(huge, 'x', LIMIT_ENVIRON);
	memcpy(huge, "GOV_MESSAGE=", 12);
	is_int(strlen(message_in(slice_of(huge, LIMIT_ENVIRON))), LIMIT_MESSAGE,
	    "a long one is cut");
	free(huge);

	is_str(user_in(ENVIRONMENT("SUDO_USER=anna\0"), true), "anna",
	    "sudo says who has become root");
	is_str(user_in(ENVIRONMENT("DOAS_USER=bert\0"), true), "bert", "so does doas");
	is_str(user_in(ENVIRONMENT("SUDO_USER=root\0"), true), "carl",
	    "who was it before has not become it: then there is the login");
	is_str(user_in(ENVIRONMENT("SUDO_USER=anna\0"), false), "carl",
	    "of others that variable is no word to go by");
}

/* A draft's author is still known when another daemon commits it. */
static void
test_carried(void)
{
	struct who *is = who_new(slice_str("vi"), ENVIRONMENT("GOV_MESSAGE=INC-7\0"),
	    false, slice_str("anna")), *nobody = NULL, *next = NULL, *none = NULL;
	struct carry c;
	struct buf out;

	buf_init(&out, 4096);
	carry_write(&c, &out, 2);
	who_carry(&c, &is);
	who_carry(&c, &nobody);
	carry_read(&c, buf_slice(&out));
	who_carry(&c, &next);
	who_carry(&c, &none);
	ok(carry_ok(&c) && reader_done(&c.in) && none == NULL, "all is carried over");
	is_str(text_of(next->program), "vi", "the program");
	is_str(text_of(next->user), "anna", "the user");
	is_str(text_of(next->message), "INC-7", "and the message");
	who_unref(is);
	who_unref(next);
	buf_fini(&out);
}

/* ---- processes ---- */

static uv_loop_t loop;
static uv_timer_t pulse; /* the loop runs on */
static struct callers *callers;
static pid_t told; /* by who_listen() */

static void
on_known(void *arg, pid_t tid)
{
	told = tid;
}

static void
run_until_told(void)
{
	uint64_t until = clock_now_ns() + 10 * NS_PER_S;

	while (told == 0 && clock_now_ns() < until)
		uv_run(&loop, UV_RUN_ONCE);
}

/* It is asked for, and the answer has come. */
static bool
asked(pid_t pid)
{
	uint64_t until = clock_now_ns() + 10 * NS_PER_S;

	told = 0;
	while (who_known(callers, pid, 0)) /* for a moment it is believed */
		if (clock_now_ns() > until)
			return false;
	run_until_told();
	return told == pid;
}

/* Is that what is known? */
static bool
says(pid_t pid, const char *program, const char *message)
{
	struct who *who = who_get(callers, pid);
	bool good = who != NULL && slice_eq(who->program, slice_str(program)) &&
	    slice_eq(who->message, slice_str(message));

	if (who != NULL && !good)
		diag("%s: %s", text_of(who->program), text_of(who->message));
	who_unref(who);
	return good;
}

struct child {
	pid_t pid;
	FILE *to, *from;
};

/* A shell that does what it is told. */
static struct child
begin_shell(void)
{
	char name[] = "sh", message[] = "GOV_MESSAGE=one";
	char *argv[] = {name, NULL}, *env[] = {message, NULL};
	struct child c;
	int in[2], out[2];

	assert(pipe(in) == 0 && pipe(out) == 0);
	c.pid = fork();
	assert(c.pid >= 0);
	if (c.pid == 0) {
		dup2(in[0], 0);
		dup2(out[1], 1);
		close(in[1]);
		close(out[0]);
		execve("/bin/sh", argv, env);
		_exit(127);
	}
	close(in[0]);
	close(out[1]);
	c.to = fdopen(in[1], "w");
	c.from = fdopen(out[0], "r");
	return c;
}

/* It answers when all before that is done. */
static void
tell(const struct child *c, const char *command)
{
	char line[64];

	fprintf(c->to, "%s\n", command);
	fflush(c->to);
	assert(fgets(line, sizeof line, c->from) != NULL);
}

static void
test_program(void)
{
	struct child c = begin_shell();

	tell(&c, "echo begun");
	ok(asked(c.pid), "a new program is asked for");
	ok(says(c.pid, "sh", "one"), "its name and its message are known");
	ok(who_known(callers, c.pid, 0), "it isn't asked for again");
	tell(&c, "GOV_MESSAGE=two exec sh -c 'echo again; exec sh'");
	tell(&c, "echo there");
	ok(asked(c.pid), "until its process runs another, be it of the same name");
	ok(says(c.pid, "sh", "two"), "and that one's message is known");
	tell(&c, "echo comm > /proc/$$/comm; echo there");
	if (access("/proc/self/comm", W_OK) != 0)
		skip(1, "/proc is read-only");
	else
		ok(asked(c.pid) && says(c.pid, "comm", "two"), "or calls itself something else");
	fclose(c.to);
	fclose(c.from);
	(void)waitpid(c.pid, NULL, 0);
	ok(asked(c.pid), "one that is gone is not taken for who has its number next");
	ok(says(c.pid, "", ""), "nothing is known of it");
	ok(who_known(callers, 0, 0) && who_get(callers, 0) == NULL,
	    "nor of one in another pid namespace, and nobody waits for that");
}

/* As pam_loginuid(8) does for who logs in. */
static void
test_login(void)
{
	struct child c = begin_shell();
	char login[32];
	struct who *who;

	tell(&c, "echo 1 2> /dev/null > /proc/self/loginuid; echo done");
	ok(asked(c.pid), "a program is asked for, of somebody who has logged in");
	who = who_get(callers, c.pid);
	if (!proc_read(c.pid, "loginuid", login, sizeof login) || atoi(login) != 1)
		skip(1, "this kernel or container keeps no login");
	else
		is_str(text_of(who->user), getpwuid(1)->pw_name, "his name is known");
	who_unref(who);
	fclose(c.to);
	fclose(c.from);
	(void)waitpid(c.pid, NULL, 0);
}

static void
test_many(void)
{
	struct who *first;
	pid_t self = getpid();

	ok(asked(self), "this program is known");
	first = who_get(callers, self);
	/* Numbers that no process has. */
	for (pid_t pid = 1 << 23; pid < (1 << 23) + LIMIT_PROGRAMS; pid++)
		(void)asked(pid);
	ok(asked(self), "of many the first are forgotten, and asked for again");
	ok(first->program.len > 0, "who has its answer keeps it");
	who_unref(first);
}

/* After test_many(): this program is known. */
static void
test_burst(void)
{
	unsigned forgotten = 0;

	for (pid_t i = 0; i < 2 * LIMIT_PROGRAMS; i++) {
		(void)asked((1 << 24) + i);
		if (i % (LIMIT_PROGRAMS / 2) == 1)
			forgotten += !who_known(callers, getpid(), 0);
	}
	is_int(forgotten, 0, "who comes again and again stays known in a burst of others");
}

static void *
say_tid(void *fd)
{
	pid_t tid = gettid();

	assert(write(*(int *)fd, &tid, sizeof tid) == sizeof tid);
	pause();
	return NULL;
}

static void
test_threads(void)
{
	pid_t process[2], tid[2];
	pthread_t thread;
	int fds[2];

	assert(pipe(fds) == 0);
	for (unsigned i = 0; i < 2; i++) {
		process[i] = fork();
		assert(process[i] >= 0);
		if (process[i] == 0) {
			assert(pthread_create(&thread, NULL, say_tid, &fds[1]) == 0);
			pause();
			_exit(0);
		}
		assert(read(fds[0], &tid[i], sizeof tid[i]) == sizeof tid[i]);
	}
	for (unsigned i = 0; i < 4; i++)
		is_int(caller_process(tid[i / 2]), process[i / 2],
		    "a thread's process is found, %s", i % 2 == 0 ? "after another's" : "and again");
	for (unsigned i = 0; i < 2; i++) {
		kill(process[i], SIGKILL);
		(void)waitpid(process[i], NULL, 0);
		close(fds[i]);
	}
}

/* ---- errands that don't come back ---- */

static bool
is_ours(pid_t pid)
{
	char link[64], exe[PATH_MAX], self[PATH_MAX];
	ssize_t n;

	snprintf(link, sizeof link, "/proc/%d/exe", (int)pid);
	n = readlink(link, exe, sizeof exe);
	return n > 0 && readlink("/proc/self/exe", self, sizeof self) == n &&
	    memcmp(exe, self, (size_t)n) == 0;
}

/* Grows with each process that starts after this one, also when pids wrap around. */
static unsigned
start_order(pid_t pid)
{
	return pid == 0 ? 0 : (unsigned)(pid - getpid());
}

/* The newest runner, or 0. */
static pid_t
last_runner(void)
{
	DIR *proc = opendir("/proc");
	const struct dirent *e;
	char name[32];
	pid_t last = 0;

	while ((e = readdir(proc)) != NULL)
		if (start_order(atoi(e->d_name)) > start_order(last) &&
		    proc_read(atoi(e->d_name), "comm", name, sizeof name) &&
		    strcmp(name, "govfs-errands\n") == 0 && is_ours(atoi(e->d_name)))
			last = atoi(e->d_name);
	closedir(proc);
	return last;
}

/* Another than that one; it may be about to begin. */
static pid_t
next_runner(pid_t before)
{
	uint64_t until = clock_now_ns() + 10 * NS_PER_S;
	pid_t pid;

	while ((pid = last_runner()) == before && clock_now_ns() < until)
		uv_run(&loop, UV_RUN_ONCE);
	assert(pid > 0);
	return pid;
}

static void
test_stuck(void)
{
	uint64_t until = clock_now_ns() + 10 * NS_PER_S;
	pid_t stuck[LIMIT_USER_ERRANDS], runner;

	for (int i = 0; i < LIMIT_USER_ERRANDS; i++) {
		ok(errand_welcome(callers, 1000), "a user is asked for");
		stuck[i] = next_runner(i == 0 ? 0 : stuck[i - 1]);
		kill(stuck[i], SIGSTOP); /* as one that waits in the kernel */
		told = 0;
		ok(!who_known(callers, getpid() + 1 + i, 1000), "an answer is waited for");
		run_until_told();
		ok(told == getpid() + 1 + i, "who waits for one that doesn't come goes on");
	}
	ok(!errand_welcome(callers, 1000), "after some he isn't waited for");
	ok(who_known(callers, 1 << 23, 1000), "his changes go on at once");
	ok(errand_welcome(callers, 1001) && asked(getppid()),
	    "others' programs are still asked for");
	for (int i = 0; i < LIMIT_USER_ERRANDS; i++)
		kill(stuck[i], SIGCONT);
	while (!errand_welcome(callers, 1000))
		uv_run(&loop, UV_RUN_ONCE);
	ok(true, "when they have come back he is waited for again");
	for (int i = 0; i <= LIMIT_USER_ERRANDS && (runner = last_runner()) > 0; i++)
		kill(runner, SIGKILL);
	while (!who_known(callers, 1, 0) && clock_now_ns() < until)
		uv_run(&loop, UV_RUN_ONCE);
	ok(who_known(callers, 1, 0), "those that die are replaced");
}

static void
on_pulse(uv_timer_t *timer)
{
}

int
main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], ERRANDS_OPTION) == 0)
		return errands_child();
	uv_loop_init(&loop);
	uv_timer_init(&loop, &pulse);
	uv_timer_start(&pulse, on_pulse, 1, 1);
	callers = callers_new(&loop);
	who_listen(callers, on_known, NULL);
	test_environment();
	test_carried();
	test_program();
	test_login();
	test_many();
	test_burst();
	test_threads();
	test_stuck();
	callers_free(callers);
	return done_testing();
}

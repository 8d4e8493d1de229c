/*
 * workers.c: starts the processes of commands.c, and collects their output.
 *
 * The actions block, so each needs a process.  That process executes this program again, to drop
 * the TLS key and other clients' tokens from its memory.
 */
#include "config.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "web/exchange.h"

struct web_worker {
	uv_signal_t exited;	   /* data: this worker */
	struct exchange *exchange; /* NULL: the client has gone */
	pid_t pid;
	int status;   /* of waitpid() */
	int out, err; /* memory files */
};

/* The token travels in a memory file, because other users can read a command line. */
static int
write_input(const struct exchange *x)
{
	json_t *input = json_pack("{s:O, s:O, s:s, s:s, s:s, s:I}", "request", x->request,
	    "credentials", x->credentials, "control", WEB_CONTROL, "root", x->web->mount, "person",
	    gov_str(x->caller, "person"), "uid", (json_int_t)gov_int(x->caller, "uid"));
	int fd = memfd_create("in", MFD_CLOEXEC);

	if (json_dumpfd(input, fd, JSON_COMPACT) != 0 || lseek(fd, 0, SEEK_SET) != 0)
		return -1;
	return fd;
}

static void __attribute__((noreturn))
exec_worker(const struct web_worker *w)
{
	const struct rlimit output = {LIMIT_WEB_ANSWER, LIMIT_WEB_ANSWER};
	char name[] = "govfs-web", option[] = WEB_WORKER_OPTION;

	signal(SIGXFSZ, SIG_DFL);
	if (dup2(write_input(w->exchange), STDIN_FILENO) < 0 || dup2(w->out, STDOUT_FILENO) < 0 ||
	    dup2(w->err, STDERR_FILENO) < 0)
		_exit(EXIT_FAILED);
	(void)close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)setrlimit(RLIMIT_FSIZE, &output);
	alarm(LIMIT_WEB_JOB_S);
	fexecve(w->exchange->web->program, (char *[]){name, option, NULL}, environ);
	_exit(gov_fail("govfs-web cannot start a worker: %s", strerror(errno)));
}

static json_t *
read_lines(int fd)
{
	json_t *lines = json_array();
	struct buf text;

	buf_init(&text, 2 * (size_t)LIMIT_WEB_ANSWER);
	if (lseek(fd, 0, SEEK_SET) == 0)
		(void)gov_read(fd, &text);
	for (struct slice rest = buf_slice(&text); rest.len > 0;) {
		struct slice line = next_field(&rest, '\n');

		json_array_append_new(lines, json_loadb(line.ptr, line.len, JSON_ALLOW_NUL, NULL));
	}
	buf_fini(&text);
	return lines;
}

static void
report_result(const struct web_worker *w, int status)
{
	struct exchange *x = w->exchange;
	json_t *result = json_pack("{s:i, s:o}", "code",
	    WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_UNKNOWN, "lines", read_lines(w->out));
	char error[4096] = "";

	if (WIFEXITED(status))
		(void)!pread(w->err, error, sizeof(error) - 1, 0);
	else
		snprintf(error, sizeof(error), "The request %s. Use gov in a shell instead.%s",
		    WTERMSIG(status) == SIGXFSZ ? "produced too much output" : "did not finish",
		    exchange_is(x, "GET") ? "" : " The change may have been applied.");
	json_set_text(result, "error", error);
	x->worker = NULL;
	x->route->respond(x, result);
	json_decref(result);
}

static void
free_worker(uv_handle_t *handle)
{
	struct web_worker *w = handle->data;

	(void)close(w->out);
	(void)close(w->err);
	free(w);
}

static void
on_child_signal(uv_signal_t *handle, int number)
{
	struct web_worker *w = handle->data;

	if (waitpid(w->pid, &w->status, WNOHANG) != w->pid)
		return;
	if (w->exchange != NULL)
		report_result(w, w->status);
	uv_close((uv_handle_t *)handle, free_worker);
}

void
start_worker(struct exchange *x)
{
	struct web_worker *w = malloc(sizeof(*w));

	if (w == NULL) {
		http_abort(x->call);
		return;
	}
	*w = (struct web_worker){.exited.data = w, .exchange = x,
	    .out = memfd_create("out", MFD_CLOEXEC), .err = memfd_create("err", MFD_CLOEXEC)};
	uv_signal_init(uv_default_loop(), &w->exited);
	uv_signal_start(&w->exited, on_child_signal, SIGCHLD);
	w->pid = w->out >= 0 && w->err >= 0 ? fork() : -1;
	if (w->pid == 0)
		exec_worker(w);
	if (w->pid > 0) {
		x->worker = w;
		return;
	}
	(void)respond_refusal(x, REFUSAL_try_again, "cannot start a worker: %s", strerror(errno));
	uv_close((uv_handle_t *)&w->exited, free_worker);
}

void
web_worker_stop(struct web_worker *w)
{
	if (w == NULL)
		return;
	w->exchange = NULL;
	(void)kill(w->pid, SIGKILL);
}

void
respond_command(struct exchange *x, json_t *result)
{
	respond_json(x->call, 200, result);
}

/*
 * host_child.c: a loop, an engine, and lines from the parent.
 */
#include "config.h"

#include "host_child.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/metric.h"
#include "engine/host.h"
#include "group_host.h"
#include "tree/schema.h"
#include "tree/tree.h"

static void on_alloc(uv_handle_t *, size_t, uv_buf_t *);
static void on_read(uv_stream_t *, ssize_t, const uv_buf_t *);
static void run_status(struct child *, char *);
static void run_metric(struct child *, char *);
static void run_fault(struct child *, char *);
static void run_log(struct child *, char *);
static void run_release(struct child *, char *);
static void run_spoil(struct child *, char *);
static void run_note(struct child *, char *);
static void run_forget(struct child *, char *);
static void run_older(struct child *, char *);
static void run_stranger(struct child *, char *);

static const struct child_command common[] = {
    {"status", run_status},
    {"metric", run_metric},
    {"fault", run_fault},
    {"log", run_log},
    {"release", run_release},
    {"stranger", run_stranger},
    {"spoil", run_spoil},
    {"note", run_note},
    {"forget", run_forget},
    {"older", run_older},
    {NULL, NULL},
};

void
child_open(struct child *c, const struct group_conf *conf, int fd,
    const struct child_command *commands)
{
	struct group_conf mine = *conf;

	c->commands = commands;
	uv_loop_init(&c->loop);
	mine.loop = &c->loop;
	mine.key = hosts_key(conf->self);
	uv_pipe_init(&c->loop, &c->control, 0);
	uv_pipe_open(&c->control, fd);
	uv_stream_set_blocking((uv_stream_t *)&c->control, 1);
	c->control.data = c;
	if (engine_group_open(&mine, &c->engine) != 0)
		_exit(6);
	engine_subscribe(c->engine, &c->subscriber);
	uv_read_start((uv_stream_t *)&c->control, on_alloc, on_read);
	child_say(c, "open");
}

void
child_run(struct child *c)
{
	uv_run(&c->loop, UV_RUN_DEFAULT);
	if (uv_loop_close(&c->loop) != 0)
		_exit(8);
}

void
child_say(struct child *c, const char *fmt, ...)
{
	char line[512];
	va_list ap;
	int n, fd;

	va_start(ap, fmt);
	n = vsnprintf(line, sizeof(line) - 1, fmt, ap);
	va_end(ap);
	line[n++] = '\n';
	uv_fileno((uv_handle_t *)&c->control, &fd);
	if (write(fd, line, (size_t)n) != n)
		_exit(4);
}

void
child_stopped(void *arg)
{
	struct child *c = arg;

	child_say(c, "stopped");
	engine_free(c->engine);
	uv_close((uv_handle_t *)&c->control, NULL);
}

static void
on_alloc(uv_handle_t *handle, size_t want, uv_buf_t *buf)
{
	struct child *c = handle->data;

	*buf = uv_buf_init(c->in + c->in_len,
	    (unsigned)(sizeof(c->in) - c->in_len));
}

static const struct child_command *
find(const struct child_command *commands, const char *name)
{
	while (commands->name != NULL && strcmp(commands->name, name) != 0)
		commands++;
	return commands->name != NULL ? commands : NULL;
}

static void
obey(struct child *c, char *line)
{
	char *args = line + strcspn(line, " ");
	const struct child_command *command;

	if (*args != '\0')
		*args++ = '\0';
	command = find(c->commands, line);
	if (command == NULL)
		command = find(common, line);
	if (command == NULL)
		_exit(5);
	command->run(c, args);
}

static void
on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
	struct child *c = s->data;
	char *end;

	if (n < 0)
		_exit(0); /* the parent is gone */
	c->in_len += (size_t)n;
	while ((end = memchr(c->in, '\n', c->in_len)) != NULL) {
		char line[256];
		size_t len = (size_t)(end - c->in);

		memcpy(line, c->in, len);
		line[len] = '\0';
		c->in_len -= len + 1;
		memmove(c->in, end + 1, c->in_len);
		obey(c, line);
	}
}

static void
run_status(struct child *c, char *args)
{
	static const char *const healths[] = {"ok", "suspended", "readonly",
	    "lost"};
	struct engine_status s;

	engine_status(c->engine, &s);
	child_say(c, "status %s %llu %s %llu %llu %llu %u", s.role,
	    (unsigned long long)s.leader, healths[s.health],
	    (unsigned long long)s.term, (unsigned long long)s.commit,
	    (unsigned long long)s.applied, s.n_alive);
}

static void
run_metric(struct child *c, char *name)
{
	static const char *const names[] = {
#define METRIC(id, kind, text) #id,
#include "base/metric.def"
#undef METRIC
	};

	for (unsigned i = 0; i < N_METRICS; i++) {
		if (strcmp(names[i], name) == 0)
			child_say(c, "metric %lld", (long long)metric_get(i));
	}
}

static void
run_fault(struct child *c, char *args)
{
	char *value = args + strcspn(args, " ");
	enum fault fault;

	if (*value != '\0')
		*value++ = '\0';
	if (fault_parse(args, &fault) == 0)
		fault_set(fault, atoll(value));
	child_say(c, "fault");
}

static void
run_log(struct child *c, char *args)
{
	const struct host *h = (struct host *)c->engine;

	child_say(c, "log %llu", (unsigned long long)group_first(h->group));
}

static void
run_release(struct child *c, char *args)
{
	const struct host *h = (struct host *)c->engine;
	struct store_txn *txn = store_begin(c->engine->store, STORE_READ);
	struct archive_header header = {0};
	struct archive_progress progress = {0};
	char path[5000];
	int fd;

	snprintf(path, sizeof(path), "%s/checkpoints", h->base.catchup.dir);
	(void)mkdir(path, 0700);
	checkpoints_path(h->base.catchup.dir, replica_index(h->base.replica), path);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
	if (archive_write(txn, &header, fd, &progress) != 0)
		_exit(9);
	close(fd);
	store_abort(txn);
	group_release(h->group, header.index, header.term);
	child_say(c, "release");
}

static void
run_spoil(struct child *c, char *args)
{
	struct store_txn *txn = store_begin(c->engine->store, STORE_WRITE);
	struct slice key, value;
	struct key k, at;

	if (!store_seek(txn, schema_prefix(&k, FAMILY_CONTENT, 0, 0, 0), true,
	    &key, &value))
		_exit(9);
	memcpy(at.bytes, key.ptr, key.len);
	store_put(txn, slice_of(at.bytes, key.len), slice_str("spoilt"));
	child_say(c, "spoil %d", store_commit(txn));
}

static struct tree_applied noted;

static void
run_note(struct child *c, char *args)
{
	struct store_txn *txn = store_begin(c->engine->store, STORE_READ);

	tree_applied_get(txn, &noted);
	store_abort(txn);
	child_say(c, "note");
}

static void
run_forget(struct child *c, char *args)
{
	const struct host *h = (struct host *)c->engine;

	group_forget(h->group, replica_index(h->base.replica));
	child_say(c, "forget");
}

static void
run_older(struct child *c, char *args)
{
	const struct host *h = (struct host *)c->engine;

	group_release(h->group, noted.index, noted.term);
	child_say(c, "older");
}

/* A frame for one that is no member any more. */
static void
run_stranger(struct child *c, char *args)
{
	const struct host *h = (struct host *)c->engine;

	(void)group_frame(h->group);
	child_say(c, "stranger %d", group_send(h->group, 4711, FRAME_NOTLEADER));
}

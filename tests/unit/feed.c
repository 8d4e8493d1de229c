/*
 * feed.c: who asks for each change gets it: once, in order, as far as he may see it.
 */
#include "config.h"

#include <sys/socket.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "ctl/ctl.h"
#include "operations/operations.h"
#include "past/past.h"
#include "tests/fake/engine_local.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tests/unit/asker.h"
#include "tree/tree.h"

enum { USER = 65534, SESSION = 77 };

static struct engine *engine;
static struct ctl *ctl;
static uint64_t seq, numbers;

static void
mount_told(void *arg, struct status_mount *ret)
{
	*ret = (struct status_mount){.mountpoint = "/gov"};
}

/* What another host does. */
static void
submit(struct command c)
{
	c.stamp = (struct stamp){.session = SESSION, .seq = ++seq, .done_below = seq,
	    .host = 2, .privileged = true, .seen = UINT64_MAX,
	    .author = {.program = slice_str("vi"), .message = slice_str("why not")}};
	engine_local_remote(engine, &c);
}

static uint64_t
change(struct command c)
{
	uint64_t rev = engine_rev(engine);

	submit(c);
	while (engine_rev(engine) == rev)
		(void)uv_run(&loop, UV_RUN_ONCE);
	return engine_rev(engine);
}

static uint64_t
find(const char *name)
{
	struct store_txn *txn = store_begin(engine_store(engine), STORE_READ);
	uint64_t node = tree_lookup_path(txn, slice_str(name));

	store_abort(txn);
	return node;
}

static uint64_t
make(const char *dir, const char *name, uint32_t mode)
{
	return change((struct command){
	    .kind = S_ISDIR(mode) ? COMMAND_mkdir : COMMAND_create,
	    .dir = find(dir), .name = slice_str(name), .mode = mode, .ino = ++numbers});
}

static uint64_t
move(const char *dir, const char *name, const char *dir2, const char *name2)
{
	char at[64];

	snprintf(at, sizeof(at), "%s/%s", dir, name);
	return change((struct command){.kind = COMMAND_rename, .dir = find(dir),
	    .name = slice_str(name), .node = find(at), .dir2 = find(dir2),
	    .name2 = slice_str(name2)});
}

static uint64_t
remove_dir(const char *dir, const char *name)
{
	char at[64];

	snprintf(at, sizeof(at), "%s/%s", dir, name);
	return change((struct command){.kind = COMMAND_rmdir, .dir = find(dir),
	    .name = slice_str(name), .node = find(at)});
}

static void
begin(void)
{
	struct command open = {.kind = COMMAND_session_open, .node = SESSION,
	    .name = slice_str("other"), .stamp = {.host = 2}};
	struct store_txn *txn;
	struct tree_meta meta;

	engine_local_remote(engine, &open);
	while (engine_rev(engine) < 1)
		(void)uv_run(&loop, UV_RUN_ONCE);
	txn = store_begin(engine_store(engine), STORE_READ);
	assert(tree_meta_get(txn, &meta) && past_oldest(txn) != 0);
	store_abort(txn);
	numbers = (meta.next_range - 1) << 32;
}

/* Behind its answer. */
static int
feed_by(int fd, uint64_t since, const char *below)
{
	char text[256];
	json_t *o;

	snprintf(text, sizeof(text), "{\"request\":\"feed\",\"since\":%" PRIu64
	    ",\"path\":\"%s\"}\n", since, below);
	say(fd, text);
	o = hear(fd);
	if (!ok(is_ok(o), "a feed begins with an answer"))
		diag("%s", str(o, "text"));
	json_decref(o);
	return fd;
}

static int
feed(uint64_t since, const char *below)
{
	return feed_by(dial(), since, below);
}

/* "4 mkdir a/b, 5 ...": what comes until that revision. */
static const char *
heard(int fd, uint64_t until)
{
	static char text[4096];
	uint64_t rev = 0;
	json_t *o, *op;
	size_t i;

	*text = '\0';
	while (rev < until && (o = hear(fd)) != NULL) {
		rev = (uint64_t)json_integer_value(json_object_get(o, "rev"));
		if (json_object_get(o, "at") != NULL)
			rev = (uint64_t)json_integer_value(json_object_get(o, "at"));
		json_array_foreach(json_object_get(o, "ops"), i, op) {
			snprintf(text + strlen(text), sizeof(text) - strlen(text),
			    "%s%" PRIu64 " %s %s<%s", *text != '\0' ? ", " : "", rev,
			    str(op, "op"), str(op, "path"), str(op, "old_path"));
		}
		json_decref(o);
	}
	return text;
}

static void
test_order(void)
{
	uint64_t first = make("", "a", S_IFDIR | 0755), last;
	char want[256];
	int fd;

	make("a", "f", S_IFREG | 0644);
	move("", "a", "", "b");
	last = make("b", "g", S_IFREG | 0644);
	snprintf(want, sizeof(want), "%" PRIu64 " mkdir a<, %" PRIu64 " create a/f<, %" PRIu64
	    " rename b<a, %" PRIu64 " create b/g<", first, first + 1, first + 2, last);
	fd = feed(first - 1, "");
	is_str(heard(fd, last), want, "each change, in order, by the names of its time");
	last = make("b", "h", S_IFREG | 0644);
	snprintf(want, sizeof(want), "%" PRIu64 " create b/h<", last);
	is_str(heard(fd, last), want, "then what comes, alone");
	close(fd);

	fd = feed(first - 1, "/b/");
	last = make("", "other", S_IFREG | 0644);
	last = make("b", "i", S_IFREG | 0644);
	snprintf(want, sizeof(want), "%" PRIu64 " rename b<a, %" PRIu64 " create b/g<, %" PRIu64
	    " create b/h<, %" PRIu64 " create b/i<", first + 2, first + 3, first + 4, last);
	is_str(heard(fd, last), want, "of one directory what is below it, and its own name");
	close(fd);
	fd = feed(first - 1, "a/f");
	last = move("", "b", "", "a");
	snprintf(want, sizeof(want), "%" PRIu64 " create a/f<, %" PRIu64 " rename b<a, %" PRIu64
	    " rename a<b", first + 1, first + 2, last);
	is_str(heard(fd, last), want, "of a file also that a directory above it has moved");
	close(fd);
}

static void
test_author(void)
{
	uint64_t rev = make("", "author", S_IFREG | 0640);
	int fd = feed(rev - 1, "");
	json_t *o = hear(fd), *op = json_array_get(json_object_get(o, "ops"), 0);

	is_str(str(o, "host"), "other", "a change has its host");
	is_str(str(o, "program"), "vi", "its program");
	is_str(str(o, "message"), "why not", "and why");
	is_str(str(op, "mode"), "0640", "a file its mode");
	is_int(json_integer_value(json_object_get(op, "new")), rev, "and its version");
	json_decref(o);
	close(fd);
}

/* As a user hears it. */
static void
test_rights(void)
{
	uint64_t first = make("", "private", S_IFDIR | 0700), last;
	char want[256];
	int fd;

	if (geteuid() != 0) {
		skip(2, "only root can be somebody else");
		return;
	}
	make("private", "secret", S_IFREG | 0644);
	move("private", "secret", "", "known");
	make("", "gone", S_IFDIR | 0755);
	make("gone", "below", S_IFDIR | 0755);
	remove_dir("gone", "below");
	remove_dir("", "gone");
	make("private", "late", S_IFDIR | 0755);
	remove_dir("private", "late");
	last = make("", "end", S_IFREG | 0644);
	assert(seteuid(USER) == 0);
	fd = dial(); /* its credentials are taken now */
	assert(seteuid(0) == 0);
	feed_by(fd, first - 1, "");
	snprintf(want, sizeof(want), "%" PRIu64 " mkdir private<, %" PRIu64 " rename known<, %"
	    PRIu64 " mkdir gone<, %" PRIu64 " mkdir gone/below<, %" PRIu64
	    " rmdir gone/below<, %" PRIu64 " rmdir gone<, %" PRIu64 " create end<", first,
	    first + 2, first + 3, first + 4, first + 5, first + 6, last);
	is_str(heard(fd, last), want, "a user hears of the directories that he may list");
	close(fd);
}

static json_t *
refused(const char *since)
{
	char text[128];

	snprintf(text, sizeof(text), "{\"request\":\"feed\",\"since\":%s}", since);
	return ask(text);
}

static void
test_begin(void)
{
	static const struct { const char *since, *error; } bad[] = {
	    {"0", "ENODATA"}, {"1000000", "ENODATA"}, {"-1", "ENOENT"}, {"\"none\"", "ENOENT"},
	    {"null", "EINVAL"}, {"[]", "EINVAL"}, {"\"\"", "ENOENT"}, {"\" 7\"", "ENOENT"},
	    {"\"99999999999999999999999\"", "ENOENT"},
	};
	json_t *o;

	for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		o = refused(bad[i].since);
		is_str(str(o, "error"), bad[i].error, "no feed begins at %s", bad[i].since);
		json_decref(o);
	}
	o = refused("\"2001-01-01\"");
	is_str(str(o, "error"), "ENODATA", "nor before there was history");
	json_decref(o);
	o = refused("\"0s\"");
	is_int(json_integer_value(json_object_get(o, "rev")), engine_rev(engine),
	    "a time is a revision");
	json_decref(o);
	o = refused("0");
	ok(json_integer_value(json_object_get(o, "oldest")) > 0,
	    "who comes too late is told what there is");
	json_decref(o);
	o = refused("\"now\"");
	is_int(json_integer_value(json_object_get(o, "rev")), engine_rev(engine),
	    "now is a revision");
	json_decref(o);
	submit((struct command){.kind = COMMAND_tag, .name = slice_str("v1"),
	    .expect = engine_rev(engine)});
	make("", "tagged", S_IFREG | 0644);
	o = refused("\"v1\"");
	is_int(json_integer_value(json_object_get(o, "rev")), engine_rev(engine) - 1,
	    "and so is a tag");
	json_decref(o);
}

/* Who wants what there is, and no more. */
static void
test_end(void)
{
	int fd = dial();
	uint64_t oldest, rev = 0, n = 0;
	json_t *o;

	say(fd, "{\"request\":\"feed\",\"since\":\"oldest\",\"ends\":true}\n");
	o = hear(fd);
	oldest = (uint64_t)json_integer_value(json_object_get(o, "rev"));
	json_decref(o);
	while ((o = hear(fd)) != NULL) {
		n += json_object_get(o, "ops") != NULL;
		rev = (uint64_t)json_integer_value(json_object_get(o, "at"));
		json_decref(o);
	}
	is_int(n, engine_rev(engine) - oldest, "a feed that ends has all that there is");
	is_int(rev, engine_rev(engine), "and its last line says up to where");
	close(fd);
}

/* Who takes nothing is behind in the end, and hears that. */
static void
test_gap(void)
{
	static char big[LIMIT_MESSAGE];
	uint64_t since = engine_rev(engine), rev = 0, next, last = 0;
	struct tree_meta meta;
	struct store_txn *txn;
	int fd = feed(since, "");
	json_t *o;

	memset(big, 'x', sizeof(big) - 1);
	for (int i = 0; i < 2000; i++) {
		snprintf(big, 12, "f%010u", (unsigned)i);
		big[11] = 'x';
		big[200] = '\0';
		last = make("a", big, S_IFREG | 0644);
	}
	txn = store_begin(engine_store(engine), STORE_WRITE);
	assert(tree_meta_get(txn, &meta));
	meta.past.oldest = last - 1;
	tree_meta_put(txn, &meta);
	assert(store_commit(txn) == 0);
	next = since;
	while ((o = hear(fd)) != NULL && is_ok(o) == false &&
	    json_object_get(o, "ok") == NULL) {
		rev = (uint64_t)json_integer_value(json_object_get(o, "rev"));
		if (rev != ++next)
			break;
		json_decref(o);
	}
	ok(next > since && next < last, "who is stopped gets what was on its way");
	is_str(str(o, "error"), "ENODATA", "and where it isn't kept any more, no silence");
	is_int(json_integer_value(json_object_get(o, "oldest")), last - 1,
	    "but the revision to go on from");
	json_decref(o);
	ok(hear(fd) == NULL, "and the end");
	close(fd);
}

/* Those who watch stay, and others are served. */
static void
test_places(void)
{
	int fds[LIMIT_CTL_FEEDS];
	uint64_t rev, at;
	json_t *o;

	for (int i = 0; i < LIMIT_CTL_FEEDS; i++) {
		fds[i] = dial();
		say(fds[i], "{\"request\":\"feed\",\"since\":\"now\"}\n");
		o = hear(fds[i]);
		if (!is_ok(o))
			fail("there is a place for the %dth who watches", i);
		json_decref(o);
	}
	o = refused("\"now\"");
	is_str(str(o, "error"), "EAGAIN", "one more there can't be");
	json_decref(o);
	o = ask("{\"request\":\"status\"}");
	ok(is_ok(o), "but who asks for something else is answered");
	json_decref(o);
	rev = engine_rev(engine);
	o = hear(fds[0]);
	at = (uint64_t)json_integer_value(json_object_get(o, "at"));
	is_int(at, rev, "who hears nothing for long is told that this was all");
	ok(json_is_true(json_object_get(o, "current")), "and that there is a leader");
	json_decref(o);
	rev = make("", "news", S_IFREG | 0644);
	for (int i = 0; i < LIMIT_CTL_FEEDS; i++) {
		if (strstr(heard(fds[i], rev), "create news") == NULL)
			fail("the %dth hears of a change", i);
		close(fds[i]);
	}
	pass("after that time each of them is still told of a change");
	o = refused("\"now\"");
	ok(is_ok(o), "when they have gone, there are places again");
	json_decref(o);
}

static void
stopped(void *arg)
{
	*(bool *)arg = true;
}

int
main(void)
{
	static char dir[] = "/tmp/govfeed.XXXXXX";
	struct status_source source = {.mount = mount_told};
	struct store *store;
	bool done = false;

	signal(SIGPIPE, SIG_IGN); /* as the daemon does */
	assert(mkdtemp(dir) != NULL && chmod(dir, 0755) == 0);
	snprintf(path, sizeof(path), "%s/control", dir);
	assert(uv_loop_init(&loop) == 0 && store_open_mem(&store) == 0);
	assert(engine_local_open(&loop, store, 0, &engine) == 0);
	source.engine = engine;
	assert(ctl_open(&loop, path, -1, &source, &control_operations, &ctl) == 0);
	begin();
	test_order();
	test_author();
	test_rights();
	test_begin();
	test_end();
	test_places();
	test_gap();
	ctl_stop(ctl, stopped, &done);
	while (!done)
		(void)uv_run(&loop, UV_RUN_ONCE);
	engine_stop(engine, NULL, NULL);
	(void)uv_run(&loop, UV_RUN_DEFAULT);
	engine_free(engine);
	rmdir(dir);
	return done_testing();
}

/*
 * batch_scale.c: a command with ten times as many items costs about ten times as much.
 *
 * Every host applies a command on its event loop, so quadratic work causes elections.  The test
 * compares the thread's CPU time for two sizes, which does not depend on the machine's speed.
 *
 * `batch_scale.t [scenario]`.
 */
#include "config.h"

#include <sys/stat.h>

#include <time.h>

#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/tree.h"

enum { CONFIG = TREE_ROOT + 1, FEW = 400, MANY = 4000, CONTENT_LEN = 256, TRIES = 3 };
/* Of the cost per item.  Linear work gives about 1.3, and quadratic work up to 10. */
#define RATIO_MAX 2.5

static struct store *store;
static uint64_t clock_ns, seq, next_ino, rev;
static uint64_t cpu_ns; /* of the last command */
static unsigned n_files;

static uint64_t
thread_cpu_ns(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* Returns the outcome's value. */
static uint64_t
run(struct command *c)
{
	uint64_t began_ns = thread_cpu_ns();
	struct store_txn *txn = store_begin(store, STORE_WRITE);
	struct outcome out;

	if (c->kind != COMMAND_level) {
		seq++;
		c->stamp = (struct stamp){.session = 7, .seq = seq, .done_below = seq, .host = 1,
		    .privileged = true, .seen = UINT64_MAX};
	}
	c->ino = next_ino;
	next_ino += UINT64_C(2) * LIMIT_BATCHED;
	clock_ns += 1000000;
	machine_apply(txn, c, clock_ns, &out);
	if (store_commit(txn) != 0 || out.err != 0)
		bail_out("command %d: %s", c->kind, strerror(-out.err));
	outcome_fini(&out);
	cpu_ns = thread_cpu_ns() - began_ns;
	if (out.rev != 0)
		rev = out.rev;
	return out.value;
}

static void
open_store(void)
{
	if (store_open_mem(&store) != 0)
		bail_out("store_open_mem");
	seq = next_ino = 0;
	next_ino = 1 + run(&(struct command){.kind = COMMAND_session_open, .node = 7,
	    .name = slice_str("h")});
	seq = 0;
	(void)run(&(struct command){.kind = COMMAND_level, .size = LEVEL_NEWEST});
}

/* One item for each file.  `text' fills the content, or is the prefix of a rename's target. */
static void
change_all(enum command_kind kind, enum apply_what what, char text)
{
	struct command c = {.kind = kind, .expect = rev, .size = kind == COMMAND_apply ? 0 : 60};
	char path[32], target[32], content[CONTENT_LEN];
	struct buf items;

	buf_init(&items, SIZE_MAX);
	memset(content, text, sizeof(content));
	apply_add(&items, &(struct apply_item){.what = APPLY_DIR, .path = slice_str("config/d"),
	    .mode = 0755});
	for (unsigned i = 0; i < n_files; i++) {
		struct apply_item item = {.what = what, .mode = 0644};

		(void)snprintf(path, sizeof(path), "config/d/f%u", i);
		(void)snprintf(target, sizeof(target), "config/d/%c%u", text, i);
		item.path = slice_str(what == APPLY_RENAME ? target : path);
		if (what == APPLY_RENAME)
			item.content = slice_str(path);
		else if (what == APPLY_FILE || what == APPLY_XATTR)
			item.content = slice_of(content, sizeof(content));
		if (what == APPLY_XATTR)
			item.name = slice_str("user.a");
		apply_add(&items, &item);
	}
	c.data = buf_slice(&items);
	(void)run(&c);
	buf_fini(&items);
}

/* The directory as one path, or each file by its own. */
static void
restore(uint64_t to, bool by_file)
{
	struct command c = {.kind = COMMAND_restore};
	struct buf paths;
	char path[32];

	buf_init(&paths, SIZE_MAX);
	for (unsigned i = 0; by_file && i < n_files; i++) {
		(void)snprintf(path, sizeof(path), "config/d/f%u", i);
		restore_add(&paths, to, slice_str(path));
	}
	if (!by_file)
		restore_add(&paths, to, slice_str("config/d"));
	c.data = buf_slice(&paths);
	(void)run(&c);
	buf_fini(&paths);
}

/* ---- scenarios: the last command of each is measured ---- */

static void
create_files(void)
{
	change_all(COMMAND_apply, APPLY_FILE, 'a');
}

static void
overwrite_files(void)
{
	create_files();
	change_all(COMMAND_apply, APPLY_FILE, 'b');
}

static void
overwrite_limited_files(void)
{
	(void)run(&(struct command){.kind = COMMAND_setxattr, .node = CONFIG,
	    .name = slice_str("gov.keep"), .data = slice_str("1 version")});
	overwrite_files();
	change_all(COMMAND_apply, APPLY_FILE, 'c');
}

static void
rename_files(void)
{
	create_files();
	change_all(COMMAND_apply, APPLY_RENAME, 'g');
}

static void
remove_files(void)
{
	create_files();
	change_all(COMMAND_apply, APPLY_REMOVE, 0);
}

static void
set_xattrs(void)
{
	create_files();
	change_all(COMMAND_apply, APPLY_XATTR, 'x');
}

static void
restore_contents(void)
{
	overwrite_files();
	restore(rev - 1, false);
}

static void
restore_names(void)
{
	rename_files();
	restore(rev - 1, false);
}

static void
restore_removed(void)
{
	remove_files();
	restore(rev - 1, false);
}

static void
restore_paths(void)
{
	struct command c = {.kind = COMMAND_rmdir, .dir = CONFIG, .name = slice_str("d")};
	struct store_txn *txn;

	remove_files();
	txn = store_begin(store, STORE_READ);
	c.node = tree_name_ino(txn, CONFIG, c.name);
	store_abort(txn);
	(void)run(&c);
	restore(rev - 2, true);
}

static void
begin_trial(void)
{
	create_files();
	change_all(COMMAND_trial, APPLY_FILE, 'b');
}

static void
roll_back_trial(void)
{
	begin_trial();
	(void)run(&(struct command){.kind = COMMAND_confirm, .expect = rev, .flags = CONFIRM_NOT});
}

static const struct scenario {
	const char *name;
	void (*run)(void);
} scenarios[] = {
    {"apply new files", create_files},
    {"apply new contents", overwrite_files},
    {"apply under a version limit", overwrite_limited_files},
    {"apply renames", rename_files},
    {"apply removals", remove_files},
    {"apply extended attributes", set_xattrs},
    {"restore contents", restore_contents},
    {"restore names", restore_names},
    {"restore removed files", restore_removed},
    {"restore many paths", restore_paths},
    {"apply with a timed rollback", begin_trial},
    {"timed rollback", roll_back_trial},
};

static double
us_per_item(const struct scenario *s, unsigned n)
{
	n_files = n;
	open_store();
	s->run();
	store_close(store);
	return (double)cpu_ns / 1000 / n;
}

int
main(int argc, char **argv)
{
	for (size_t i = 0; i < sizeof(scenarios) / sizeof(*scenarios); i++) {
		const struct scenario *s = &scenarios[i];
		unsigned tries = 0;
		double few, many;

		if (argc > 1 && strcmp(argv[1], s->name) != 0)
			continue;
		/* Other processes can evict the CPU's caches during one measurement. */
		do {
			few = us_per_item(s, FEW);
			many = us_per_item(s, MANY);
		} while (many > RATIO_MAX * few && ++tries < (argc > 1 ? 1 : TRIES));
		ok(many <= RATIO_MAX * few, "%s: %.0f us of CPU per item with %d, and %.0f with %d",
		    s->name, few, FEW, many, MANY);
	}
	return done_testing();
}

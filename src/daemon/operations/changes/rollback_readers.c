/*
 * rollback_readers.c: see rollback_readers.h.
 */
#include "config.h"

#include "operations/changes/rollback_readers.h"

#include <sys/stat.h>

#include <inttypes.h>

#include "base/json.h"
#include "base/line.h"
#include "base/log.h"
#include "base/posix_acl.h"
#include "engine/engine.h"
#include "past/access.h"
#include "past/past.h"
#include "tree/readers.h"

/* Leaves most of a log line to the names. */
enum { LOGGED_PATH_MAX = 256 };

/* The rollback that was logged last, whose reply mostly follows at once.  Loop thread only. */
static struct {
	uint64_t rev;
	json_t *warning; /* NULL: none */
} latest;

struct survey {
	struct store_txn *txn;
	uint64_t rev;	 /* before the timed change */
	json_t *readers; /* the set of names */
	uint64_t example; /* the first file that has a new reader; 0: none */
	uint64_t file;	  /* that is being compared */
	/* The directory of the last file, which the next one mostly shares. */
	uint64_t dir, old_dir; /* old_dir had its path; 0: none had */
	struct audience was, is;
	bool is_assumed; /* `was' is: see past_assume_private() */
	struct audience_memo compared;
};

static void
name_reader(void *arg, struct audience_member m)
{
	struct survey *s = arg;
	char name[AUDIENCE_NAME_SIZE];

	if (audience_member_is_root_group(m))
		return;
	json_object_set_new(s->readers, audience_member_name(m, name), json_true());
	if (s->example == 0)
		s->example = s->file;
}

static void
enter_directory(struct survey *s, uint64_t dir)
{
	char bytes[LIMIT_PATH];
	struct slice path = SLICE_EMPTY;
	bool has_path;

	if (dir == s->dir)
		return;
	s->dir = dir;
	tree_audience_of_dir(s->txn, dir, &s->is);
	has_path = dir == TREE_ROOT || tree_node_path(s->txn, dir, bytes, sizeof(bytes), &path);
	past_look(s->txn, s->rev);
	s->old_dir = has_path ? tree_lookup_path(s->txn, path) : 0;
	tree_audience_of_dir(s->txn, s->old_dir, &s->was);
	past_look(s->txn, 0);
	s->is_assumed = past_assume_private(s->txn, s->rev, &s->was);
}

static bool
had_wider_link(const struct survey *s, uint64_t old, const struct audience *is)
{
	struct attr a;
	bool had;

	if (s->is_assumed)
		return false;
	past_look(s->txn, s->rev);
	had = tree_node_get(s->txn, old, &a) && a.nlink > 1 &&
	    tree_audience_covers(s->txn, old, is);
	past_look(s->txn, 0);
	return had;
}

/* Names those in `is' who could not read `old', which was in s->old_dir. */
static void
compare_readers(struct survey *s, struct audience_node old, const struct audience *is)
{
	audience_add(&s->was, old);
	if (!audience_memo_has(&s->compared, &s->was, is) && !had_wider_link(s, old.ino, is)) {
		(void)audience_grows(&s->was, is, name_reader, s);
		audience_memo_add(&s->compared, &s->was, is);
	}
	s->was.n--;
}

/* The rollback writes in place, so each hard link shows the old content. */
static void
compare_links(struct survey *s, struct audience_node old)
{
	struct slice name = SLICE_EMPTY;
	struct audience is = {0};

	for (uint64_t dir = 0; tree_backlink_next(s->txn, s->file, dir, name, &dir, &name);) {
		tree_audience_of_dir(s->txn, dir, &is);
		audience_add(&is, tree_audience_node(s->txn, s->file));
		compare_readers(s, old, &is);
	}
	audience_fini(&is);
}

/* The file that had that name; `file', unless it is 0, is tried first.  False: there is none. */
static bool
find_old_file(struct survey *s, uint64_t dir, struct slice name, uint64_t file,
    struct audience_node *ret)
{
	struct audience_node old = {0};

	enter_directory(s, dir);
	past_look(s->txn, s->rev);
	if (file != 0 && s->old_dir == dir)
		old = tree_audience_node(s->txn, file);
	if (!S_ISREG(old.mode))
		old = tree_audience_node(s->txn, tree_name_ino(s->txn, s->old_dir, name));
	past_look(s->txn, 0);
	*ret = old;
	return S_ISREG(old.mode);
}

/* `c' is the rollback's last change of the file. */
static void
compare_file(struct survey *s, const struct change *c)
{
	struct slice name = SLICE_EMPTY, acl = SLICE_EMPTY;
	struct audience_node old;
	uint64_t dir = 0;

	s->file = c->node;
	if (c->attr.nlink > 1) {
		while (tree_backlink_next(s->txn, c->node, dir, name, &dir, &name)) {
			if (!find_old_file(s, dir, name, 0, &old))
				continue;
			compare_links(s, old);
			break;
		}
	} else if (find_old_file(s, c->dir, slice_str(c->name), c->node, &old)) {
		(void)tree_xattr_get(s->txn, c->node, slice_str(POSIX_ACL_ACCESS), &acl);
		audience_add(&s->is, audience_node_of(&c->attr, acl));
		compare_readers(s, old, &s->is);
		s->is.n--;
	}
}

static bool
is_last_change_of_file(const struct outcome *outcome, unsigned i)
{
	const struct change *c = &outcome->changes[i];

	if (i + 1 < outcome->n_changes && c[1].node == c->node)
		return false;
	return c->kind != CHANGE_UNLINK && S_ISREG(c->attr.mode) && c->attr.size != 0;
}

/* Appends the warning, and returns a file that it is about.  0: there is no new reader. */
static uint64_t
describe_readers(struct store_txn *txn, const struct outcome *outcome, uint64_t rev,
    struct buf *text)
{
	struct survey s = {.txn = txn, .rev = rev - 1};
	const char *name, *before = "these are new readers of the old content:";
	json_t *unused;

	if (outcome->rev == 0 || !past_has(txn, s.rev))
		return 0;
	s.readers = json_object();
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		if (is_last_change_of_file(outcome, i))
			compare_file(&s, &outcome->changes[i]);
	}
	json_object_foreach(s.readers, name, unused) {
		buf_printf(text, "%s %s", before, name);
		before = ",";
	}
	json_decref(s.readers);
	audience_fini(&s.was);
	audience_fini(&s.is);
	audience_memo_fini(&s.compared);
	return s.example;
}

void
rollback_warn(struct store_txn *txn, const struct outcome *outcome, uint64_t rev, json_t *reply)
{
	struct buf text;

	if (outcome->rev != 0 && outcome->rev == latest.rev) {
		if (latest.warning != NULL)
			json_object_set_new(reply, "warning", json_copy(latest.warning));
		return;
	}
	buf_init(&text, SIZE_MAX);
	if (describe_readers(txn, outcome, rev, &text) != 0)
		json_object_set_new(reply, "warning", json_of_text(buf_slice(&text)));
	buf_fini(&text);
}

void
rollback_log_readers(struct engine *engine, const struct engine_applied *a)
{
	char bytes[LIMIT_PATH], shown[LOGGED_PATH_MAX];
	struct store_txn *txn;
	struct slice path;
	struct buf text;
	uint64_t file;

	if (a->command->kind != COMMAND_confirm && a->command->kind != COMMAND_withdraw)
		return;
	txn = store_begin(engine_store(engine), STORE_READ);
	buf_init(&text, SIZE_MAX);
	file = describe_readers(txn, a->outcome, a->command->expect, &text);
	json_decref(latest.warning);
	latest.warning = file != 0 ? json_of_text(buf_slice(&text)) : NULL;
	latest.rev = a->outcome->rev;
	if (file != 0) {
		if (!tree_node_path(txn, file, bytes, sizeof(bytes), &path))
			path = slice_str("");
		log_warn("rollback of revision %" PRIu64 " (for example /%.*s): %.*s",
		    a->command->expect, (int)line_show(path, shown, sizeof(shown)), shown,
		    (int)text.len, (const char *)text.ptr);
	}
	buf_fini(&text);
	store_abort(txn);
}

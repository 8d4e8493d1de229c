/*
 * removed.c: see removed.h.
 */
#include "config.h"

#include "requests/removed.h"

#include <sys/stat.h>

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "base/carry.h"
#include "base/clock.h"
#include "base/limits_save.h"
#include "caller/caller.h"
#include "command/saved_file.h"
#include "requests/requests.h"
#include "tree/rules.h"

struct removed *
removed_ref(struct removed *r)
{
	if (r != NULL)
		r->n_refs++;
	return r;
}

void
removed_unref(struct removed *r)
{
	if (r == NULL)
		return;
	assert(r->n_refs > 0);
	if (--r->n_refs > 0)
		return;
	buf_fini(&r->data);
	free(r);
}

/* ---- the table ---- */

static unsigned
make_key(uint64_t dir, struct slice name, struct removed_name *ret)
{
	assert(name.len <= LIMIT_NAME);
	*ret = (struct removed_name){.dir = dir};
	(void)slice_copy(ret->name, name);
	return (unsigned)(offsetof(struct removed_name, name) + name.len);
}

static struct removed *
table_find(const struct removed_files *table, uint64_t dir, struct slice name)
{
	struct removed_name key;
	unsigned key_len = make_key(dir, name, &key);
	struct removed *r;

	HASH_FIND(hh, table->by_name, &key, key_len, r);
	return r;
}

static void
table_drop(struct removed_files *table, struct removed *r)
{
	assert(table->bytes >= r->data.len);
	table->bytes -= r->data.len;
	HASH_DEL(table->by_name, r);
	assert(table->by_name != r);
	removed_unref(r);
}

static void
table_add(struct removed_files *table, uint64_t dir, struct slice name, struct removed *r)
{
	struct removed *older = table_find(table, dir, name);
	unsigned key_len = make_key(dir, name, &r->at);

	if (older != NULL)
		table_drop(table, older);
	while (table->by_name != NULL && (HASH_COUNT(table->by_name) >= LIMIT_REMOVED_FILES ||
	    table->bytes + r->data.len > LIMIT_REMOVED_BYTES))
		table_drop(table, table->by_name);
	table->bytes += r->data.len;
	HASH_ADD(hh, table->by_name, at, key_len, r);
}

static bool
is_expired(const struct removed *r, uint64_t now_ns)
{
	return now_ns > r->at_ns + LIMIT_REINSTATE_S * NS_PER_S;
}

void
removed_expire(struct removed_files *table, uint64_t now_ns)
{
	while (table->by_name != NULL && is_expired(table->by_name, now_ns))
		table_drop(table, table->by_name);
}

void
removed_forget_all(struct removed_files *table)
{
	table->n_forgets++;
	while (table->by_name != NULL)
		table_drop(table, table->by_name);
}

/* ---- removals ---- */

/* An ephemeral or TTL file stands for something that has ended when the file is removed. */
static bool
may_come_back(struct store_txn *t, const struct command *removal, const struct attr *a)
{
	const struct command save = {.kind = COMMAND_birth, .dir = removal->dir,
	    .name = removal->name};
	struct tree_life life;

	return !S_ISDIR(a->mode) && tree_checks_concern(t, &save) &&
	    !tree_life_get(t, a->ino, &life);
}

static void
encode_file(struct store_txn *t, uint64_t ino, struct buf *b)
{
	struct slice name = SLICE_EMPTY, value;

	saved_file_add_content(b, tree_content(t, ino));
	while (tree_xattr_next(t, ino, name, &name, &value))
		saved_file_add_xattr(b, name, value);
}

static uint64_t
hash_path(struct store_txn *t, uint64_t dir)
{
	struct slice path = SLICE_EMPTY;
	char bytes[LIMIT_PATH];

	(void)tree_node_path(t, dir, bytes, sizeof(bytes), &path);
	return XXH3_64bits(path.ptr, path.len);
}

static struct removed *
removed_new(const struct attr *a, uint64_t n_forgets)
{
	struct removed *r = calloc(1, sizeof(*r));

	assert(r != NULL);
	r->n_refs = 1;
	r->attr = *a;
	r->n_forgets = n_forgets;
	buf_init(&r->data, SAVED_FILE_MAX);
	return r;
}

void
removed_copy(struct submission *unlink)
{
	const struct command *c = &unlink->ereq.command;
	struct store_txn *t;
	struct attr a;

	assert(c->kind == COMMAND_unlink && unlink->removed == NULL);
	t = requests_view(unlink->rq);
	if (tree_lookup(t, c->dir, c->name, &a) && may_come_back(t, c, &a)) {
		unlink->removed = removed_new(&a, unlink->rq->removed.n_forgets);
		encode_file(t, a.ino, &unlink->removed->data);
	}
	store_abort(t);
}

/* f~, f.bak and old_f are backups of f.  Renaming f.tmp to f is the end of a save instead. */
static bool
is_backup_rename(const struct command *c)
{
	return c->kind == COMMAND_rename && (c->flags & RENAME_FLAG_EXCHANGE) == 0 &&
	    c->name2.len > c->name.len &&
	    memmem(c->name2.ptr, c->name2.len, c->name.ptr, c->name.len) != NULL;
}

/* Another host may have changed the file while the unlink was on its way. */
static bool
is_true_copy(const struct removed *r, const struct attr *unlinked)
{
	return buf_error(&r->data) == 0 && r->attr.ino == unlinked->ino &&
	    r->attr.rev == unlinked->rev && r->attr.mode == unlinked->mode &&
	    r->attr.uid == unlinked->uid && r->attr.gid == unlinked->gid;
}

void
removed_note(struct submission *p, const struct outcome *outcome)
{
	const struct command *c = &p->ereq.command;
	struct removed *r = NULL;
	struct store_txn *t;

	if (outcome->err != 0 || (c->kind != COMMAND_unlink && !is_backup_rename(c)))
		return;
	t = requests_view(p->rq);
	if (c->kind == COMMAND_rename && may_come_back(t, c, &outcome->attr))
		r = removed_new(&outcome->attr, p->rq->removed.n_forgets);
	else if (p->removed != NULL && is_true_copy(p->removed, &outcome->attr))
		r = removed_ref(p->removed);
	if (r != NULL) {
		r->rev = outcome->rev;
		r->at_ns = engine_time_ns(p->rq->engine);
		r->path_hash = hash_path(t, c->dir);
		r->uid = c->stamp.uid;
		r->process = caller_process(p->tid);
		table_add(&p->rq->removed, c->dir, c->name, r);
	}
	store_abort(t);
}

struct removed *
removed_find(struct requests *rq, uint64_t dir, struct slice name, uint32_t uid)
{
	struct removed *r = table_find(&rq->removed, dir, name);
	struct store_txn *t;
	bool is_untouched;

	if (r == NULL || r->uid != uid || is_expired(r, engine_time_ns(rq->engine)))
		return NULL;
	t = requests_view(rq);
	is_untouched = tree_name_rev(t, dir, name) <= r->rev;
	store_abort(t);
	return is_untouched ? r : NULL;
}

/* The kernel reports pid 0 for every process outside govfsd's pid namespace. */
bool
removed_by(const struct removed *r, pid_t process)
{
	return r != NULL && process > 0 && r->process == process;
}

bool
removed_encode(struct requests *rq, const struct removed *r, struct buf *b)
{
	struct store_txn *t = requests_view(rq);
	struct attr backup;

	/* The file is not validated again, so it must not return under other rules than it left. */
	if (r->n_forgets == rq->removed.n_forgets && hash_path(t, r->at.dir) == r->path_hash) {
		if (r->data.len != 0)
			buf_raw(b, r->data.ptr, r->data.len);
		else if (tree_node_get(t, r->attr.ino, &backup) && backup.rev == r->attr.rev)
			encode_file(t, backup.ino, b);
	}
	store_abort(t);
	return b->len != 0 && b->len <= SAVED_FILE_MAX && buf_error(b) == 0;
}

/* ---- for the next process ---- */

void
removed_carry(struct carry *c, struct removed **ref)
{
	struct removed *r = carry_reads(c) ? removed_new(&(const struct attr){0}, 0) : *ref;

	carry_u64(c, &r->at.dir);
	carry_text(c, r->at.name, sizeof(r->at.name));
	attr_carry(c, &r->attr);
	carry_buf(c, &r->data);
	carry_u64(c, &r->rev);
	carry_u64(c, &r->at_ns);
	carry_u64(c, &r->path_hash);
	carry_u64(c, &r->n_forgets);
	carry_u32(c, &r->uid);
	carry_int(c, &r->process);
	*ref = r;
}

void
removed_carry_table(void *arg, struct carry *c)
{
	struct removed_files *table = arg;
	struct removed *r;

	carry_u64(c, &table->n_forgets);
	for (r = carry_reads(c) ? NULL : table->by_name; r != NULL; r = r->hh.next) {
		if (carry_more(c, true))
			removed_carry(c, &r);
	}
	while (carry_more(c, false)) {
		struct removed_name at;

		removed_carry(c, &r);
		assert(r != NULL);
		at = r->at; /* table_add() clears the key before it fills it */
		table_add(table, at.dir, slice_str(at.name), r);
	}
}

/*
 * unsynced.c: what this host remembers of failed saves.
 *
 * A failed close(2) is reported again by that user's next fsync(2) of the file (F13).  Shells
 * ignore the result of close, so this is how `echo x > f && sync f' can tell.  Linux keeps a
 * writeback error in the same way.
 *
 * Content that a save has failed to replace is outdated, and gets no new readers: see overwrites.h.
 *
 * The records are apart from struct file, which the kernel may have forgotten by then.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "base/limits_save.h"
#include "base/line.h"
#include "base/log.h"
#include "base/reason.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/readers.h"

#define OUTDATED UINT64_MAX /* as `uid': the record is about the content, and concerns everybody */

struct unsynced {
	struct unsynced_key {
		uint64_t ino, uid;
	} key;
	uint64_t rev; /* of the file's content then; a later commit supersedes the failure */
	int err;
	char *rejection; /* owned: the validator's message for outdated content; or NULL */
	uint32_t writer; /* the only user except root who may see that message */
	UT_hash_handle hh;
};

static struct unsynced *
find_record(const struct files *fs, uint64_t ino, uint64_t uid)
{
	const struct unsynced_key key = {ino, uid};
	struct unsynced *u;

	/* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): it has no padding */
	HASH_FIND(hh, fs->unsynced, &key, sizeof(key), u);
	return u;
}

static void
drop_record(struct files *fs, struct unsynced *u)
{
	if (u == NULL)
		return;
	HASH_DEL(fs->unsynced, u);
	free(u->rejection);
	free(u);
}

static struct unsynced *
add_record(struct files *fs, const struct unsynced *record)
{
	struct unsynced *u = malloc(sizeof(*u));

	assert(u != NULL);
	*u = *record;
	drop_record(fs, find_record(fs, u->key.ino, u->key.uid));
	HASH_ADD(hh, fs->unsynced, key, sizeof(u->key), u);
	if (HASH_COUNT(fs->unsynced) > LIMIT_UNSYNCED)
		drop_record(fs, fs->unsynced);
	return u;
}

static int
find_error(const struct files *fs, const struct attr *a, uint64_t uid)
{
	const struct unsynced *u = find_record(fs, a->ino, uid);

	return u != NULL && u->rev == a->rev ? u->err : 0;
}

void
unsynced_note(struct files *fs, const struct attr *a, uint32_t uid, int err)
{
	if (a->ino != 0) /* else there is no file to open for the fsync */
		add_record(fs, &(const struct unsynced){{a->ino, uid}, a->rev, err});
}

/* A mark keeps its place and its message, unless another rejection follows. */
static void
mark_revision(struct files *fs, uint64_t ino, uint64_t rev, const char *rejection, uint32_t writer)
{
	struct unsynced *u = find_record(fs, ino, OUTDATED);

	assert(ino != 0);
	if (u == NULL)
		u = add_record(fs, &(const struct unsynced){{ino, OUTDATED}, .err = -EBUSY});
	if (rev > u->rev)
		u->rev = rev;
	if (rejection == NULL)
		return;
	free(u->rejection);
	u->rejection = strdup(rejection);
	assert(u->rejection != NULL);
	u->writer = writer;
}

bool
unsynced_mark(struct files *fs, const struct draft *d, uint64_t rev, const char *rejection)
{
	const struct attr a = file_attr(fs, d->file);

	if (a.size == 0 || d->file->saved_rev > rev)
		return false;
	mark_revision(fs, a.ino, a.rev, rejection, d->cred.uid);
	return true;
}

int
unsynced_take(struct files *fs, const struct handle *h, uint32_t uid, int err)
{
	const struct attr a = file_attr(fs, h->file);
	const int earlier = find_error(fs, &a, uid);

	drop_record(fs, find_record(fs, a.ino, uid));
	if (err == 0 && earlier == 0 && !h->written) /* sync(1) accepts the content */
		drop_record(fs, find_record(fs, a.ino, OUTDATED));
	return earlier;
}

void
unsynced_supersede(struct files *fs, const struct draft *d, bool replaces)
{
	const uint64_t ino = kview_real(fs->kview, d->file->node->ino);

	drop_record(fs, find_record(fs, ino, d->cred.uid));
	if (replaces)
		drop_record(fs, find_record(fs, ino, OUTDATED));
}

/* Outdated content stays so after an append. */
static void
note_content(struct files *fs, enum command_kind kind, const struct change *c)
{
	const bool is_whole = kind == COMMAND_write || command_object(kind) == ON_MANY;
	struct unsynced *u = find_record(fs, c->node, OUTDATED);
	struct file *f = file_find(fs, c->node);

	if (c->size_only_grew && c->old.size != 0 && !is_whole) {
		if (u != NULL && u->rev == c->old.rev)
			u->rev = c->attr.rev;
		return;
	}
	drop_record(fs, u);
	if (f != NULL)
		f->saved_rev = c->attr.rev;
}

/* The undo of a refused save has brought the previous content back, as a new file. */
static void
mark_put_back(struct files *fs, const struct change *c)
{
	struct reason why = {0};
	const bool is_rejected = reason_find(c->dir, slice_str(c->name), 0, &why) &&
	    why.err == -EINVAL && why.is_private;

	mark_revision(fs, c->node, c->attr.rev, is_rejected ? why.text : NULL, why.writer);
}

void
unsynced_applied(struct files *fs, const struct engine_applied *a)
{
	const bool puts_back = a->command->kind == COMMAND_put_back &&
	    a->command->stamp.host == engine_self(fs->engine);

	for (unsigned i = 0; i < a->outcome->n_changes; i++) {
		const struct change *c = &a->outcome->changes[i];

		if (c->kind == CHANGE_CONTENT)
			note_content(fs, a->command->kind, c);
		else if (c->kind == CHANGE_CREATE && puts_back && c->attr.size != 0)
			mark_put_back(fs, c);
		else if (c->kind == CHANGE_UNLINK && c->attr.nlink == 0)
			drop_record(fs, find_record(fs, c->node, OUTDATED));
		else if (c->kind == CHANGE_RENAME && c->node2 != 0 && c->attr2.nlink == 0)
			drop_record(fs, find_record(fs, c->node2, OUTDATED));
	}
}

/* `gov why' finds the text under the refused name, the file, and each directory above the file. */
static void
note_reasons(struct store_txn *t, const struct submission *p, uint64_t ino, uint32_t reader,
    const char *text)
{
	struct slice name = SLICE_EMPTY;
	struct audience path = {0};
	uint64_t dir = 0;

	if (tree_backlink_next(t, ino, 0, name, &dir, &name))
		tree_audience_of_dir(t, dir, &path);
	audience_add(&path, tree_audience_node(t, ino));
	for (unsigned i = 0; i < path.n; i++)
		reason_note_private(path.nodes[i].ino, slice_str(REASON_BELOW), 0, -EBUSY, reader,
		    text);
	audience_fini(&path);
	reason_note_private(p->parent, slice_str(p->name), p->ino, -EBUSY, reader, text);
}

/* A validator's message can quote the file, so it goes neither to the log nor to other users. */
static void
explain_refusal(struct files *fs, const struct submission *p, const struct unsynced *u)
{
	const struct fuse_ctx *caller = fuse_req_ctx(p->req);
	const bool quotes = u->rejection != NULL && (caller->uid == 0 || caller->uid == u->writer);
	struct store_txn *t = requests_view(fs->rq);
	char bytes[LIMIT_PATH], shown[LIMIT_NOTICE_BYTES / 2], text[2 * LIMIT_NOTICE_BYTES];
	struct slice path = SLICE_EMPTY;
	size_t len;

	assert(u->key.uid == OUTDATED);
	(void)tree_node_path(t, u->key.ino, bytes, sizeof(bytes), &path);
	shown[line_show(path, shown, sizeof(shown) - 1)] = '\0';
	(void)snprintf(text, sizeof(text), "the old content of %s/%s would get new readers after a "
	    "failed save; save the file again, or run 'sync FILE' until that succeeds",
	    *fs->conf.mountpoint, shown);
	log_warn("mount: %s (refused uid %u, pid %d)%s", text, caller->uid, (int)caller->pid,
	    u->rejection != NULL ? "; 'gov why FILE' has the validator's message" : "");
	len = strlen(text);
	if (quotes)
		(void)snprintf(text + len, sizeof(text) - len, "; %s", u->rejection);
	note_reasons(t, p, u->key.ino, quotes ? u->writer : caller->uid, text);
	store_abort(t);
}

static int
refuse_if_opened(struct files *fs, const struct submission *p, struct unsynced *u,
    bool (*opens)(void *, uint64_t ino), void *arg)
{
	struct attr a;

	if (u == NULL || u->key.uid != OUTDATED)
		return 0;
	if (!requests_node(fs->rq, u->key.ino, &a)) {
		drop_record(fs, u); /* a checkpoint has skipped the deletion */
		return 0;
	}
	if (a.rev != u->rev || !opens(arg, a.ino))
		return 0;
	explain_refusal(fs, p, u);
	return -EBUSY;
}

int
unsynced_refuse(struct files *fs, const struct submission *p, const struct attr *node,
    bool (*opens)(void *, uint64_t ino), void *arg)
{
	struct unsynced *u, *next;

	assert(p->req != NULL);
	if (!S_ISDIR(node->mode))
		return refuse_if_opened(fs, p, find_record(fs, node->ino, OUTDATED), opens, arg);
	HASH_ITER (hh, fs->unsynced, u, next) {
		const int err = refuse_if_opened(fs, p, u, opens, arg);

		if (err != 0)
			return err;
	}
	return 0;
}

void
unsynced_free(struct files *fs)
{
	while (fs->unsynced != NULL)
		drop_record(fs, fs->unsynced); /* NOLINT(clang-analyzer-unix.Malloc): it relinks */
}

void
unsynced_carry(struct files *fs, struct carry *c)
{
	const struct unsynced *u = carry_reads(c) ? NULL : fs->unsynced;

	while (carry_more(c, u != NULL)) {
		struct unsynced one = u != NULL ? *u : (struct unsynced){0};

		carry_u64(c, &one.key.ino);
		carry_u64(c, &one.key.uid);
		carry_u64(c, &one.rev);
		carry_int(c, &one.err);
		if (u == NULL)
			add_record(fs, &one);
		else
			u = u->hh.next;
	}
}

/*
 * undo.c: finds the paths that the rollback of a timed change has skipped.
 *
 * The state machine leaves a path alone if it was changed again, and then forgets the old
 * versions.  So they are noted before the command, and compared with the tree after it.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ctl/ctl_internal.h"
#include "hosts/history.h"
#include "operations/changes/change.h"
#include "operations/changes/rollback_readers.h"
#include "tree/tree.h"
#include "tree/trials.h"

/* In place of a mode: the change left the mode and owner alone, so later ones may stay. */
enum { ANY_ACCESS = 07777 };

struct undo {
	uint64_t rev;	     /* of the timed change */
	struct buf versions; /* apply items: what its paths were before */
};

static void
free_undo(void *undo)
{
	buf_fini(&((struct undo *)undo)->versions);
	free(undo);
}

static bool
is_rolled_back(struct store_txn *txn, const struct apply_item *old)
{
	struct attr a;

	if (!tree_node_get(txn, tree_lookup_path(txn, old->path), &a))
		return old->what == APPLY_REMOVE;
	if (old->what == APPLY_REMOVE || S_ISDIR(a.mode) != (old->what == APPLY_DIR))
		return false;
	if (old->mode != ANY_ACCESS &&
	    ((a.mode & 07777) != old->mode || a.uid != old->uid || a.gid != old->gid))
		return false;
	return S_ISDIR(a.mode) || slice_eq(tree_content(txn, a.ino), old->content);
}

/* Only the cluster's log tells how each rollback ended, in the frozen words of finish_trial(). */
static int
check_earlier_rollback(struct store_txn *txn, uint64_t rev, json_t *reply)
{
	char timed[64], asked[64];

	snprintf(timed, sizeof(timed), "revision %" PRIu64 " is taken back:", rev);
	snprintf(asked, sizeof(asked), " has taken back revision %" PRIu64, rev);
	for (struct history h = {0}; history_next(txn, h.number, &h);) {
		const char *rest = h.what, *verb = strstr(h.what, " has ");

		if (verb != NULL && slice_begins(slice_str(verb), asked) &&
		    strchr("; ", verb[strlen(asked)]) != NULL)
			rest = verb;
		else if (!slice_begins(slice_str(h.what), timed))
			continue;
		if (rest[strcspn(rest, ";#")] != ';') /* an operator's message follows a # */
			return 0;
		return ctl_refuse(reply, ctl_refuse_as(reply, REFUSAL_incomplete),
		    "the rollback has already run, and skipped paths that had changed again");
	}
	return ctl_refuse(reply, -ESTALE, "the rollback has already run, too long ago to tell "
	    "whether it skipped paths; check the files");
}

static int
finish_undo(struct ctl_call *call, const struct outcome *outcome, json_t *reply)
{
	const struct undo *undo = call->state;
	struct apply_item old;
	struct store_txn *txn;
	struct reader r;
	int err = 0;

	if (outcome->err != 0)
		return 0;
	txn = store_begin(engine_store(call->ctl->engine), STORE_READ);
	/* The timer or another request came first, so there are no versions to compare. */
	if (buf_slice(&undo->versions).len == 0)
		err = check_earlier_rollback(txn, undo->rev, reply);
	for (reader_init(&r, buf_slice(&undo->versions)); apply_next(&r, &old) > 0;) {
		if (!is_rolled_back(txn, &old))
			change_skip(reply, old.path, REFUSAL_changed_since);
	}
	rollback_warn(txn, outcome, undo->rev, reply);
	store_abort(txn);
	return err;
}

static void
note_versions(struct store_txn *txn, uint64_t rev, struct buf *ret)
{
	struct trial_path p;
	struct buf room;

	buf_init(&room, SIZE_MAX);
	for (uint32_t n = 0; tree_trial_path_get(txn, rev, n, &room, &p); n++) {
		struct apply_item old = {APPLY_FILE, .path = p.path, .content = p.content,
		    .mode = p.was.mode & 07777, .uid = p.was.uid, .gid = p.was.gid};

		if (p.was.ino == p.made.ino && p.was.mode == p.made.mode &&
		    p.was.uid == p.made.uid && p.was.gid == p.made.gid)
			old.mode = ANY_ACCESS;
		if (p.was.ino == 0)
			old.what = APPLY_REMOVE;
		else if (S_ISDIR(p.was.mode))
			old.what = APPLY_DIR;
		apply_add(ret, &old);
	}
	buf_fini(&room);
}

int
change_submit_undo(struct ctl_call *call, const struct command *confirm)
{
	struct undo *undo = malloc(sizeof(*undo));
	struct store_txn *txn;

	assert(confirm->kind == COMMAND_confirm && call->state == NULL);
	if (undo == NULL)
		return -ENOMEM;
	undo->rev = confirm->expect;
	buf_init(&undo->versions, SIZE_MAX);
	call->state = undo;
	call->cleanup = free_undo;
	txn = store_begin(engine_store(call->ctl->engine), STORE_READ);
	note_versions(txn, undo->rev, &undo->versions);
	store_abort(txn);
	if (buf_error(&undo->versions) != 0)
		return -ENOMEM;
	return ctl_submit_then(call, confirm, finish_undo);
}

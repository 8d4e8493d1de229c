/*
 * failed_close.c: report a close(2) that fails, because shells and many programs ignore it.
 *
 * Each failure is counted, logged and printed on the writer's terminal.  The close returns only
 * afterwards: the writer may exit at once, and its terminal could no longer be found.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/line.h"
#include "base/log.h"
#include "base/metric.h"
#include "base/reason.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "requests/save_undo.h"

struct failed_close {
	struct files *files;
	fuse_req_t req; /* NULL: the file was committed at its release, and nobody waits */
	uint64_t ino;
	int err;
	bool notifying;	      /* the terminal notice is under way */
	bool undoing;	      /* so is the undo of the save */
	struct removed_name replaced; /* the file that the undo may put back; dir 0: none */
	uint32_t uid;	      /* of the writer */
	uint64_t want;	      /* revision that this mount should show before the close returns */
	uint64_t deadline_ns; /* for that, and for the removal of a new file */
	struct failed_close *prev, *next; /* files->failed_closes */
};

/* The escaped path.  A file whose create was undone has its name only in the reason. */
static void
format_path(struct files *fs, const struct handle *h, const struct reason *why, char *ret,
    size_t size)
{
	const struct deferred *d = h->node->deferred;
	struct store_txn *t = requests_view(fs->rq);
	char buf[LIMIT_PATH], raw[2 * LIMIT_PATH];
	struct slice path;

	if (tree_node_path(t, kview_real(fs->kview, h->ino), buf, sizeof(buf), &path) ||
	    (d != NULL && tree_name_path(t, d->dir, slice_str(d->name), buf, sizeof(buf), &path)) ||
	    (why->dir != 0 &&
	    tree_name_path(t, why->dir, slice_str(why->name), buf, sizeof(buf), &path)))
		snprintf(raw, sizeof(raw), "%s/%.*s", *fs->conf.mountpoint, (int)path.len,
		    (const char *)path.ptr);
	else
		snprintf(raw, sizeof(raw), "%s (removed inode %" PRIu64 ")", *fs->conf.mountpoint,
		    h->ino);
	store_abort(t);
	ret[line_show(slice_str(raw), ret, size - 1)] = '\0';
}

static void
find_cause(struct files *fs, const struct handle *h, int err, struct reason *ret)
{
	if (reason_find(0, SLICE_EMPTY, h->ino, ret) && ret->err == err) {
		if (h->cred.uid != 0 && h->cred.uid != ret->writer)
			reason_redact(ret);
		return;
	}
	*ret = (struct reason){.err = err};
	snprintf(ret->text, sizeof(ret->text), "%s", err == -EIO && handle_lost(fs, h) ?
	    "the lock on the file was lost with this host's session; reopen the file and lock it "
	    "again" : strerror(-err));
}

static void
on_notified(void *arg)
{
	struct failed_close *c = arg;

	c->notifying = false;
	failed_close_resume(c->files);
}

static void
on_undone(void *arg)
{
	struct failed_close *c = arg;
	const struct file *f = file_find(c->files, c->ino);
	struct store_txn *t = requests_view(c->files->rq);
	struct attr a;

	c->undoing = false;
	if (c->replaced.dir != 0 &&
	    tree_lookup(t, c->replaced.dir, slice_str(c->replaced.name), &a))
		unsynced_note(c->files, &a, c->uid, c->err);
	store_abort(t);
	/* The next command of a script should find the file that was put back (save_undo.h). */
	if (c->err == -EINVAL || save_is_out_of_space(c->err))
		c->want = engine_rev(c->files->engine);
	if (f != NULL && !f->node->creating)
		abandoned_remove(c->files, f->node, NULL);
	c->deadline_ns = clock_now_ns() + LIMIT_PARK_MS * NS_PER_MS;
	failed_close_resume(c->files);
}

static void
report_failure(struct failed_close *c, const struct handle *h)
{
	struct files *fs = c->files;
	pid_t process = c->req != NULL ? caller_process(fuse_req_ctx(c->req)->pid) : h->opener;
	const char *verdict = c->err == -ETIMEDOUT ? "write not confirmed" : "write failed";
	char path[LIMIT_NOTICE_BYTES / 2], text[2 * LIMIT_NOTICE_BYTES];
	const struct attr attr = file_attr(fs, h->file);
	struct reason why;

	find_cause(fs, h, c->err, &why);
	format_path(fs, h, &why, path, sizeof(path));
	metric_add(METRIC_closes_failed, 1);
	unsynced_note(fs, &attr, c->uid, c->err);
	/* A validator's output may quote the file, and content never goes to the log. */
	log_warn("mount: %s: %s at close (uid %u, pid %d): %s", path, verdict, h->cred.uid,
	    (int)process, c->err == -EINVAL ? "the content was rejected; see 'gov why'" : why.text);
	snprintf(text, sizeof(text), "govfs: %s: %s: %s", path, verdict, why.text);
	c->notifying = terminal_notify(fs->conf.callers, process, h->cred.uid, text, on_notified,
	    c);
}

void
rejection_log(struct files *fs, const struct draft *d)
{
	char path[LIMIT_NOTICE_BYTES / 2];
	const struct handle *h;
	struct reason why;

	DL_SEARCH_SCALAR(d->file->handles, h, draft, d);
	assert(h != NULL);
	find_cause(fs, h, -EINVAL, &why);
	format_path(fs, h, &why, path, sizeof(path));
	log_warn("mount: %s: heartbeat rejected (uid %u, pid %d); see 'gov why'", path, d->cred.uid,
	    (int)d->process);
}

/* If the file was created again, the next command of a script should find it by its name. */
static void
reply_closed(struct files *fs, fuse_req_t req, const struct handle *h)
{
	struct failed_close *c;

	if (h->node->alias == 0 || h->node->wait_rev <= replay_cursor(fs->rq->replay)) {
		reply_errno(req, 0);
		return;
	}
	c = calloc(1, sizeof(*c));
	assert(c != NULL);
	*c = (struct failed_close){.files = fs, .req = req, .ino = h->ino,
	    .want = h->node->wait_rev, .deadline_ns = clock_now_ns() + LIMIT_PARK_MS * NS_PER_MS};
	DL_APPEND(fs->failed_closes, c);
}

void
close_reply(struct files *fs, fuse_req_t req, struct handle *h, int err)
{
	const struct draft *d = h->draft;
	struct failed_close *c;
	struct reason why;

	/* sftp ignores the result of fsync(2). */
	if (err == 0 && d != NULL && d->failure.state == FAILURE_LOST && h->wrote > d->n_committed)
		err = d->failure.err;
	if (err == 0) {
		reply_closed(fs, req, h);
		return;
	}
	c = calloc(1, sizeof(*c));
	assert(c != NULL);
	*c = (struct failed_close){.files = fs, .req = req, .ino = h->ino, .err = err,
	    .undoing = true, .uid = h->cred.uid};
	if (d != NULL && d->previous != NULL)
		c->replaced = d->previous->at;
	DL_APPEND(fs->failed_closes, c);
	/* Some errors stick to the handle, and every copy of the descriptor would repeat them. */
	if (h->owed.reported != err || h->owed.reported_wrote != h->wrote)
		report_failure(c, h);
	owed_reported(h, err);
	find_cause(fs, h, err, &why);
	if (h->draft == NULL || !save_undo_draft(fs, req, h->draft, &why, on_undone, c))
		on_undone(c);
}

/* The caller holds the inode lock, which the replay needs, so only its close waits for that. */
static void
reply_after_undo(void *arg)
{
	struct failed_close *c = arg;

	reply_errno(c->req, c->err);
	free(c);
}

void
refusal_reply(struct files *fs, fuse_req_t req, struct handle *h, int err)
{
	const struct draft *d = h != NULL ? h->draft : NULL;
	const bool is_drafts_error = d != NULL && draft_is_blocked(d) && err == d->failure.err;
	struct failed_close *c;
	struct reason why;

	/* The request may be a page of a mapping, whose refusal no program sees. */
	if (is_drafts_error && err != -ETIMEDOUT && !h->mapping.is_mapped)
		owed_failure_reported(h);
	if (err == 0 || h == NULL || h->draft == NULL || h->draft->save != SAVE_REFUSED) {
		reply_errno(req, err);
		return;
	}
	c = calloc(1, sizeof(*c));
	assert(c != NULL);
	*c = (struct failed_close){.req = req, .err = err};
	find_cause(fs, h, err, &why);
	if (!save_undo_draft(fs, req, h->draft, &why, reply_after_undo, c))
		reply_after_undo(c);
}

/* A handover halts the replay, and then waits until every close is answered. */
static bool
waits_for_replay(const struct failed_close *c)
{
	const struct replay *replay = c->files->rq->replay;

	if (replay_halted(replay) || clock_now_ns() >= c->deadline_ns)
		return false;
	return replay_cursor(replay) < c->want || abandoned_is_visible(c->files, c->ino);
}

void
failed_close_resume(struct files *fs)
{
	struct failed_close *c, *next;

	DL_FOREACH_SAFE (fs->failed_closes, c, next) {
		if (c->notifying || c->undoing || waits_for_replay(c))
			continue;
		DL_DELETE(fs->failed_closes, c);
		if (c->req != NULL)
			reply_errno(c->req, c->err);
		free(c);
	}
}

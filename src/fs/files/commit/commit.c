/*
 * commit.c: from a draft to a command (its result: committed.c).
 *
 * A commit carries what was written, not the file: what others have written
 * beside it meanwhile stays.  Only who has truncated the file sends it whole.
 * Where a create is deferred (open(2) for writing without O_EXCL) the first commit
 * makes name, attributes and content in one revision.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/container.h"
#include "base/ioctl.h"
#include "base/reader.h"
#include "base/reason.h"
#include "checks/heartbeat.h"
#include "fence/fence.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "requests/save_undo.h"
#include "tree/tree.h"

static void cut_before(struct files *, const struct draft *);
static void fill_create(struct files *, struct submission *, struct draft *);
static void fill_recreate(struct files *, struct submission *, struct draft *, bool replaces);
static void fill_write(struct files *, struct submission *, struct draft *);
static void take_draft(struct files *, struct submission *, struct draft *);
static void fill_parts(struct files *, struct submission *, struct draft *);
static void fill_given(struct command *, const struct given *);

bool
commit_needed(const struct draft *d)
{
	return d->dirty || (d->made && file_awaits_create(d->file));
}

/*
 * As on any file system, what is written to a file without a name is gone with
 * its last handle.  But who has read it is told that somebody has put another
 * one there meanwhile, or nothing (F4); not who has made it: temporary files
 * are removed while they are open.
 * A former holder is told too, because the next one may have deleted the file, as SQLite does with
 * a WAL that it has copied (L9).
 */
int
commit_removed(struct files *fs, const struct draft *d, bool expected)
{
	struct outcome why;

	if (fence_refuses_deleted(fs->rq->fence, d->process, &why)) {
		reason_note(0, SLICE_EMPTY, d->file->node->ino, why.err, "%s", why.reason);
		return why.err;
	}
	return expected && !d->made ? -ESTALE : abandoned_error(d);
}

/* Would that patch leave the content as it is? */
static bool
has_parts(struct slice content, struct slice patch)
{
	struct slice bytes;
	struct reader r;
	uint64_t off;

	for (reader_init(&r, patch); patch_next(&r, &off, &bytes) > 0;)
		if (off + bytes.len > content.len ||
		    memcmp((const char *)content.ptr + off, bytes.ptr,
			bytes.len) != 0)
			return false;
	return true;
}

static bool
expects_other_revision(struct files *fs, const struct submission *p)
{
	const struct command *c = &p->ereq.command;

	if ((c->flags & WRITE_EXPECT) == 0 || p->draft->commit.conflict == CONFLICT_ENDS_TRUNCATION)
		return false;
	return c->expect != file_attr(fs, p->draft->file).rev;
}

/*
 * Equal bytes written to a ttl file say that its writer lives, no more: soft
 * state (govfs-consistency(7) T6).  Equal to what is committed now, not to
 * what this host happens to show: the leader is asked first.
 */
static bool
may_refresh(struct files *fs, const struct submission *p)
{
	const struct command *c = &p->ereq.command;
	struct store_txn *t;
	bool equal;

	if ((c->kind != COMMAND_write && c->kind != COMMAND_patch) ||
	    (c->flags & WRITE_KEEP_MTIME) != 0 ||
	    requests_life(fs->rq, c->node) != LIFE_TTL)
		return false;
	if (expects_other_revision(fs, p))
		return false;
	t = requests_view(fs->rq);
	equal = c->kind == COMMAND_write
	    ? slice_eq(tree_content(t, c->node), c->data)
	    : has_parts(tree_content(t, c->node), c->data);
	store_abort(t);
	return equal;
}

/* A writer that is killed stops waiting (commit_interrupts()). */
static bool
has_waiting_writer(const struct draft *d)
{
	const struct flush *w;

	LL_FOREACH (d->flushes, w) {
		const struct flusher *f = w->flusher;

		if (f->req != NULL && f->handle != NULL && f->handle->draft == d)
			return true;
	}
	return false;
}

static void
keep_alive(struct files *fs, const struct submission *p)
{
	const struct draft *d = p->draft;
	struct command c = p->ereq.command;
	struct credentials cred;
	int ignored;

	if (d == NULL) {
		credentials_of(p->req, &cred);
		requests_keep_alive(fs->rq, p->writer, &cred, &c);
	} else if (d->commit.state == COMMIT_ASKING && may_refresh(fs, p)) {
		(void)file_refresh(fs, c.node, &ignored); /* no rule refuses unchanged content */
	} else {
		if (d->commit.conflict == CONFLICT_ENDS_TRUNCATION)
			c.flags &= ~(uint32_t)WRITE_EXPECT;
		requests_keep_alive(fs->rq, p->writer, &d->cred, &c);
	}
}

/* See checks/heartbeat.h.  The request of a killed caller is answered at once. */
void
commit_tick(struct files *fs)
{
	struct heartbeats *hb = checks_heartbeats(fs->rq->checks);
	const struct submission *p;

	DL_FOREACH (fs->rq->pending, p) {
		const bool has_writer = p->draft != NULL ? has_waiting_writer(p->draft) :
		    p->req != NULL && p->ereq.command.kind == COMMAND_rename;

		if (!has_writer)
			continue;
		if (heartbeat_is_late(hb, &p->ereq.command, p->started_ns))
			keep_alive(fs, p);
		/* The leader may have created the file already, and only if it accepted it. */
		if (p->ereq.command.kind == COMMAND_birth && p->ereq.command.ino != 0 &&
		    requests_life(fs->rq, p->parent) == LIFE_TTL)
			(void)session_refresh(fs->session, p->ereq.command.ino);
	}
}

static void
on_current(struct engine_barrier *barrier, int err)
{
	struct submission *p = container_of(barrier, struct submission, barrier);
	struct files *fs = p->arg;
	struct outcome outcome = {0};

	assert(p->draft->commit.state == COMMIT_ASKING);
	p->draft->commit.state = COMMIT_SENT;
	if (p->draft->precedes_release)
		p->ereq.only_session = p->draft->lock_session;
	if (err != 0 && p->draft->precedes_release && locked_writes_are_due(p->draft)) {
		outcome.err = -EROFS; /* the lock may be broken; its release tries again */
		commit_finish(p, &outcome);
		return;
	}
	/* Unless its lock is known to be held, a repeat keeps the result of its first try. */
	if (draft_repeats_heartbeat(p->draft) && p->draft->locked != NULL &&
	    (err != 0 || locked_writes_have_lost_lock(fs, p->draft))) {
		outcome.err = -ETIMEDOUT;
		commit_finish(p, &outcome);
		return;
	}
	if (err != 0 || !may_refresh(fs, p)) {
		submission_send(p, &p->draft->cred);
		return;
	}
	file_refresh(fs, p->ereq.command.node, &outcome.err);
	heartbeat_ended(checks_heartbeats(fs->rq->checks), &p->ereq.command, outcome.err);
	(void)requests_node(fs->rq, p->ereq.command.node, &outcome.attr);
	commit_finish(p, &outcome);
}

/* Who else has the removed file open finds what was done to it. */
static void
outlive_name(struct files *fs, struct draft *d)
{
	const struct knode *node = d->file->node;
	struct attr attr = node->attr;

	if (d->given.set != 0 && node->own_attr) {
		given_to(&attr, &d->given);
		draft_forget_given(d);
		kview_set_attr(fs->kview, &attr);
		kview_invalidate(fs->kview, node->ino);
	}
	if (d->whole || (d->parts.added && draft_fill(fs, d) == 0))
		past_written(fs, d);
}

static bool
is_removed(const struct knode *node)
{
	return file_dead(node) || (node->is_deferred && node->displaced && node->deferred == NULL);
}

/* True: the file cannot return, and the draft is answered.  It may be freed by then. */
static bool
ends_without_file(struct files *fs, struct draft *d)
{
	int err;

	if (d->file->expired != NULL) {
		err = expired_error(fs, d);
		if (err == 0)
			err = draft_fill_expired(fs, d);
		if (err == 0)
			return false;
	} else if (is_removed(d->file->node)) {
		err = commit_removed(fs, d, draft_is_guarded(d));
	} else {
		return false;
	}
	if (err == 0) {
		outlive_name(fs, d);
		draft_settle(d);
	} else {
		draft_fail(d, FAILURE_ON_DISCARD, err);
	}
	flush_answer(fs, d, err);
	return true;
}

/* May an expired file return over another that has its name?  O_EXCL makes a name a lock (L1). */
static bool
may_replace(const struct draft *d)
{
	const struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (h->creator && (h->flags & O_EXCL) != 0)
			return false;
	}
	return draft_replaces_all(d) && !draft_is_guarded(d);
}

/* True: the draft holds only refused writes, and is answered.  It may be freed by then. */
static bool
repeats_refusal(struct files *fs, struct draft *d)
{
	if (save_is_refused(fs, d) && save_is_overtaken(fs, d) && !draft_only_cut(d))
		save_give_up(fs, d);
	else if (d->failure.state != FAILURE_INCOMPLETE)
		return false;
	flush_answer(fs, d, d->failure.err);
	return true;
}

/* True: the draft expects a revision that it cannot find, and is answered.  It may be freed. */
static bool
fails_expectation(struct files *fs, struct draft *d)
{
	/* A file that is still to be created is at no revision. */
	const bool has_no_file = file_awaits_create(d->file) || d->file->expired != NULL;
	const bool is_impossible = d->expect_rev == GOVFS_EXPECT_NEVER ||
	    (has_no_file && d->expect_rev != 0);

	if (!d->expects || !is_impossible)
		return false;
	draft_fail(d, FAILURE_ON_DISCARD, -ESTALE);
	draft_drop(fs, d);
	kview_invalidate(fs->kview, d->file->node->ino);
	flush_answer(fs, d, draft_error(d));
	return true;
}

static struct submission *
begin_commit(struct files *fs, struct draft *d)
{
	struct submission *p = submission_new(fs->rq, fs, NULL, COMMAND_write, commit_finish);
	const bool follows_create = created_is_under_way(d->file);

	assert(d->commit.state == COMMIT_NONE);
	p->is_told = true;
	p->draft = d;
	p->ino = d->file->node->ino;
	p->who = who_ref(d->who);
	p->writer = d->process;
	p->draft_generation = d->generation;
	d->commit = (struct draft_commit){.state = COMMIT_SENT, .submission = p,
	    .follows_create = follows_create};
	d->appends_follow = false;
	return p;
}

static void
ask_or_send(struct files *fs, struct submission *p, struct draft *d)
{
	bool asks;

	/* Written under a lock, it is void when the lock is lost. */
	p->ereq.only_session = d->lock_session;
	if (d->lock_session == 0 && !d->commit.adds && locked_writes_are_due(d))
		p->ereq.only_session = session_id(fs->session);
	locked_writes_sending(fs, d);
	p->barrier.done = on_current;
	/* After an outage, the host must first learn whether the lock was broken meanwhile. */
	asks = d->precedes_release || draft_repeats_heartbeat(d) || may_refresh(fs, p);
	if (asks) {
		d->commit.state = COMMIT_ASKING;
		if (engine_barrier(fs->engine, &p->barrier) == 0)
			return;
		d->commit.state = COMMIT_SENT;
	}
	submission_send(p, &d->cred);
}

void
commit_start(struct files *fs, struct draft *d)
{
	const struct knode *node = d->file->node;
	bool creates = file_awaits_create(d->file);
	const bool recreates = d->file->expired != NULL;
	const bool replaces = recreates && may_replace(d);
	struct submission *p;
	enum draft_phase from;

	assert(!draft_is_committing(d));
	if (ends_without_file(fs, d) || void_writes_withhold(fs, d))
		return;
	if (repeats_refusal(fs, d) || fails_expectation(fs, d))
		return;
	if (creates && !d->whole) {
		cut_before(fs, d);
		creates = !node->creating;
	}
	from = draft_phase(d);
	p = begin_commit(fs, d);
	if (creates)
		fill_create(fs, p, d);
	else if (recreates)
		fill_recreate(fs, p, d, replaces);
	else
		fill_write(fs, p, d);
	p->ereq.command.flags |= widen_is_permitted(d) ? WRITE_PERMITTED : 0;
	save_prepare_commit(d, p);
	take_draft(fs, p, d);
	draft_check(d, DRAFT_ON_SEND, from);
	ask_or_send(fs, p, d);
}

void
commit_make_early(struct draft *d)
{
	assert(!draft_is_committing(d));
	d->commits_early = true;
}

void
commit_start_early(struct files *fs, struct draft *d)
{
	commit_make_early(d);
	commit_start(fs, d);
}

/*
 * A truncation belongs to the moment when it was asked for: it goes ahead of
 * what others add to the file later, as by sh -c '(echo kept >> log)' > log.  Who has
 * truncated it still replaces the whole when he writes.  A script's writes so far also go ahead
 * of its children's appends, which its close would erase.
 */
static void
cut_before(struct files *fs, const struct draft *d)
{
	struct draft *other, *next;

	DL_FOREACH_SAFE (d->file->drafts, other, next) {
		if (other == d || !draft_is_quiet(other))
			continue;
		if ((draft_phase(other) & DRAFT_TRUNCATED) == 0 || draft_is_guarded(other))
			continue;
		if (!draft_only_cut(other) && !caller_was_run_by(d->process, other->process))
			continue;
		commit_start_early(fs, other);
	}
}

/*
 * F4: a writer that has read its new file as empty must not replace another program's content.  A
 * file that looks empty is no exception, because this host may be lagging.
 */
static bool
needs_free_name(struct files *fs, const struct draft *draft)
{
	const struct deferred *d = draft->file->node->deferred;

	/* In a session's directory, WRITE_EXPECT would also claim the file: see life_inherit(). */
	return draft_is_guarded(draft) && requests_life(fs->rq, d->dir) != LIFE_SESSION;
}

static void
fill_create(struct files *fs, struct submission *p, struct draft *draft)
{
	struct command *c = &p->ereq.command;
	const struct knode *node = draft->file->node;
	const struct deferred *d = node->deferred;

	c->kind = COMMAND_birth;
	c->token = draft->token;
	c->dir = p->parent = d->dir;
	submission_name(p, d->name, NULL);
	/* A displaced node's number stays dead in this kernel, and one of an
	 * ended session is refused by the machine. */
	c->ino = node->ino;
	if (node->displaced || !session_owns(fs->session, c->ino))
		c->ino = session_new_ino(fs->session);
	c->mode = node->attr.mode;
	c->uid = node->attr.uid;
	c->gid = node->attr.gid;
	/* touch(1) must not empty a file that has taken the name: what is
	 * neither written nor truncated adds nothing to it. */
	if (!draft->whole && draft->cutter == NULL)
		c->flags |= BIRTH_APPEND;
	if (d->has_owner)
		c->flags |= BIRTH_OWNER;
	if (draft->expects || needs_free_name(fs, draft))
		c->flags |= WRITE_EXPECT;
	times_fill(fs, draft, c);
	created_sending(fs, node);
	p->node = node;
}

/* See expired.c.  Only a complete rewrite `replaces' a file that has taken the name meanwhile. */
static void
fill_recreate(struct files *fs, struct submission *p, struct draft *d, bool replaces)
{
	struct command *c = &p->ereq.command;
	struct attr attr = d->file->node->attr;
	const bool yields = replaces && draft_repeats_heartbeat(d);

	given_to(&attr, &d->given);
	kview_set_attr(fs->kview, &attr);
	draft_forget_given(d);
	c->kind = COMMAND_birth;
	d->commit.conflict = yields ? CONFLICT_YIELDS : CONFLICT_FAILS;
	c->flags = replaces && !yields ? BIRTH_OWNER : BIRTH_OWNER | WRITE_EXPECT;
	c->token = d->token;
	c->dir = p->parent = d->file->expired->dir;
	submission_name(p, d->file->expired->name, NULL);
	c->ino = session_new_ino(fs->session);
	c->mode = attr.mode;
	c->uid = attr.uid;
	c->gid = attr.gid;
	times_fill(fs, d, c);
	p->is_told = false; /* the kernel learns of the name from the replay */
}

/* A program that has mapped the file and only grown it undoes nothing, whatever it has seen. */
static bool
only_grows_mapping(const struct draft *d)
{
	const bool is_patch = d->parts.copy && !d->parts.all;
	const bool has_bytes = d->parts.added || d->parts.n != 0;

	return is_patch && !has_bytes && draft_oldest_reader(d)->mapping.is_mapped;
}

/* Revision 0 was read before the file's creation, and an empty file still has that content. */
static uint64_t
revision_read(struct files *fs, const struct draft *d)
{
	const uint64_t rev = draft_oldest_reader(d)->base_rev;
	const struct attr now = file_attr(fs, d->file);

	return rev == 0 && now.size == 0 ? now.rev : rev;
}

static void
fill_write(struct files *fs, struct submission *p, struct draft *d)
{
	struct command *c = &p->ereq.command;
	const struct knode *node = d->file->node;
	bool parts = d->parts.copy && !d->parts.all;

	c->kind = parts ? COMMAND_patch
	    : d->whole ? COMMAND_write : COMMAND_append;
	c->token = d->token;
	c->node = node->alias != 0 ? node->alias : node->ino;
	if (d->made && node->alias == 0) /* else the file may be another user's */
		c->flags |= WRITE_CREATOR;
	/* What is appended goes behind whatever is there (F3). */
	if (d->expects || (draft_is_guarded(d) && !held_covers(fs, d) && !only_grows_mapping(d))) {
		c->flags |= WRITE_EXPECT;
		c->expect = d->expects ? d->expect_rev : revision_read(fs, d);
	} else if (draft_only_cut(d)) {
		c->flags |= WRITE_EXPECT;
		c->expect = d->cut_rev;
		d->commit.conflict = CONFLICT_ENDS_TRUNCATION;
	} else if (draft_repeats_heartbeat(d)) {
		c->flags |= WRITE_EXPECT;
		c->expect = d->beat.first_rev;
		d->commit.conflict = CONFLICT_YIELDS;
	}
	times_fill(fs, d, c);
	commit_given(fs, node->ino);
	if (c->kind != COMMAND_write)
		cut_before(fs, d);
}

/*
 * Bytes that were appended beside other changes follow those in a commit of their own.  In a patch,
 * they would overwrite what others append (F3).
 */
static void
take_draft(struct files *fs, struct submission *p, struct draft *d)
{
	struct command *c = &p->ereq.command;

	d->appends_follow = d->tail != 0 && c->kind == COMMAND_patch;
	if (d->appends_follow)
		p->draft_generation--;
	d->commit.adds = !d->whole;
	p->version = draft_send(fs, d, d->appends_follow);
	if (c->kind == COMMAND_patch)
		fill_parts(fs, p, d);
	else
		c->data = slice_of(p->version->bytes, p->version->size);
	if (d->given.set != 0)
		fill_given(c, &d->given);
	c->acl = widen_acl(d);
}

/* Paid for as long as it is under way. */
static void
fill_parts(struct files *fs, struct submission *p, struct draft *d)
{
	const struct version *v = p->version;
	const struct parts *parts = &d->sent.parts;
	uint32_t end = 0;

	buf_init(&p->data, LIMIT_FILE_MAX + LIMIT_PATCH_PIECES * 16);
	for (unsigned i = 0; i < parts->n; i++) {
		end = parts->at[i].to;
		patch_add(&p->data, parts->at[i].from,
		    slice_of(v->bytes + parts->at[i].from,
			end - parts->at[i].from));
	}
	/* Made longer by ftruncate(2): its last byte does that, unless somebody
	 * has written there meanwhile. */
	if (end < parts->size && parts->n < LIMIT_PATCH_PIECES &&
	    file_attr(fs, d->file).size < parts->size)
		patch_add(&p->data, parts->size - 1, slice_of("", 1));
	p->ereq.command.data = buf_slice(&p->data);
	if (p->data.len == 0) /* nothing: that is added */
		p->ereq.command.kind = COMMAND_append;
	account_hold(fs, d->account, p->data.len);
}

static void
fill_given(struct command *c, const struct given *given)
{
	if (c->kind == COMMAND_write)
		c->flags |= FILL_WHOLE;
	c->kind = COMMAND_fill;
	c->flags |= given->set;
	c->mode = given->mode;
	c->uid = given->uid;
	c->gid = given->gid;
}

void
commit_given(struct files *fs, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);
	struct draft *d, *next;

	if (node == NULL || node->n_drafts == 0)
		return;
	DL_FOREACH_SAFE (node->file->drafts, d, next)
		if (draft_only_given(d) && d->keep_times && draft_is_quiet(d))
			commit_start(fs, d);
}

/*
 * Whatever else than writing is done to a file whose create is deferred commits it
 * first, with the draft so far.  Commands of one session keep their order: that goes
 * ahead of what the caller submits next, usually in the same entry.
 */
void
commit_deferred(struct files *fs, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);
	struct draft *d;

	if (node == NULL || node->file == NULL)
		return;
	if (!node->is_deferred || !file_can_be_created(node->file))
		return;
	DL_FOREACH (node->file->drafts, d) {
		if (d->made && !draft_is_committing(d) && draft_error(d) == 0) {
			commit_start(fs, d);
			return;
		}
	}
}

/*
 * A setgid directory gives its group to any user's new file: see birth_owner().  The directory can
 * still become one before the close, and a validator would reject the unfinished file now.
 */
static bool
inherits_group(struct files *fs, const struct knode *node, uint32_t gid)
{
	const struct deferred *d = node->deferred;
	struct attr dir;

	if (d == NULL || !requests_node(fs->rq, d->dir, &dir))
		return false;
	if ((dir.mode & S_ISGID) != 0 && dir.gid == gid)
		return true;
	return save_has_validator(fs->rq, d->dir, slice_str(d->name));
}

/* The commit uses the writer's credentials, which must permit the new owner and group. */
static bool
writer_may_chown(struct files *fs, const struct draft *d, const struct command *c)
{
	const struct attr *a = &d->file->node->attr;
	const bool new_user = (c->flags & SETATTR_UID) && c->uid != a->uid;
	const bool new_group = (c->flags & SETATTR_GID) && c->gid != a->gid;

	if (d->cred.uid == 0 || (!new_user && !new_group))
		return true;
	if (new_user || d->cred.uid != a->uid)
		return false;
	return credentials_in_group(&d->cred, c->gid) || inherits_group(fs, d->file->node, c->gid);
}

void
commit_before_chown(struct files *fs, const struct knode *node, const struct command *c)
{
	const struct draft *d = NULL;

	if (node != NULL && node->is_deferred && node->file != NULL)
		DL_SEARCH_SCALAR(node->file->drafts, d, made, true);
	if (d != NULL && !writer_may_chown(fs, d, c))
		commit_deferred(fs, node->ino);
}

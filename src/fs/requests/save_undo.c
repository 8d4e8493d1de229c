/*
 * save_undo.c: see save_undo.h.
 */
#include "config.h"

#include "requests/save_undo.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "base/clock.h"
#include "base/limits_save.h"
#include "base/log.h"
#include "base/reason.h"
#include "caller/caller.h"
#include "past/reinstated.h"

struct undo {
	struct requests *rq;
	uint64_t dir, placeholder;
	char name[LIMIT_NAME + 1];
	struct removed *previous; /* owned; or NULL */
	struct credentials cred;
	struct who *who; /* owned */
	uint64_t began_ns, deadline_ns;
	uint64_t ino;
	int err;
	char reason[sizeof(((struct reason *)NULL)->text)]; /* empty: none */
	void (*done)(void *arg, bool changed); /* NULL once it was called */
	void *arg;
	bool awaits_quorum;
	struct undo *prev, *next; /* requests->undos */
};

bool
save_is_out_of_space(int err)
{
	return err == -ENOSPC || err == -EDQUOT || err == -EFBIG;
}

static void
undo_free(struct undo *u)
{
	DL_DELETE(u->rq->undos, u);
	removed_unref(u->previous);
	who_unref(u->who);
	free(u);
}

static const char *
describe_undo(const struct outcome *outcome)
{
	if (outcome->err != 0)
		return "; the file may now be empty or missing: see 'gov log'";
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		if (outcome->changes[i].kind == CHANGE_CREATE)
			return "; the previous file was put back";
	}
	return "";
}

/* The name may lead to another inode by now, and `gov why' must still find the cause. */
static void
note_reason(const struct undo *u, const struct outcome *outcome)
{
	char text[sizeof(u->reason) + 64];

	if (u->reason[0] == '\0')
		return;
	snprintf(text, sizeof(text), "%s%s", u->reason, describe_undo(outcome));
	if (u->err == -EINVAL)
		reason_note_rejection(u->dir, slice_str(u->name), u->ino, u->cred.uid, text);
	else
		reason_note(u->dir, slice_str(u->name), u->ino, u->err, "%s", text);
}

/* The command is conditional, so it can be repeated even if its first attempt commits. */
static bool
may_retry(const struct undo *u, const struct outcome *outcome)
{
	const enum refusal refusal = outcome_refusal(outcome);
	const struct undo *other;
	unsigned n_waiting = 0;

	DL_FOREACH (u->rq->undos, other)
		n_waiting += other->awaits_quorum;
	return u->previous != NULL && n_waiting < LIMIT_PUT_BACK_WAITING &&
	    (refusal == REFUSAL_no_quorum || refusal == REFUSAL_outcome_unknown ||
	    refusal == REFUSAL_try_again);
}

static void
log_failure(const struct undo *u, int err)
{
	log_warn("mount: cannot undo a failed save by uid %u: %s; its file may be empty or "
	    "missing, see 'gov log'", u->cred.uid, strerror(-err));
}

static void
finish_undo(struct submission *p, const struct outcome *outcome)
{
	struct undo *u = p->arg;
	void (*done)(void *, bool) = u->done;
	void *arg = u->arg;

	submission_free(p);
	note_reason(u, outcome);
	u->done = NULL;
	if (outcome->err != 0 && may_retry(u, outcome)) {
		u->awaits_quorum = true;
	} else {
		if (outcome->err != 0)
			log_failure(u, outcome->err);
		undo_free(u);
	}
	/* A command that has timed out may still commit. */
	if (done != NULL)
		done(arg, outcome->err != 0 || outcome->n_changes > 0);
}

static void
send_undo(struct undo *u)
{
	struct requests *rq = u->rq;
	struct submission *p = submission_new(rq, u, NULL, COMMAND_reinstate, finish_undo);
	struct command *c = &p->ereq.command;

	u->awaits_quorum = false;
	submission_name(p, u->name, NULL);
	c->dir = u->dir;
	c->node = u->placeholder;
	c->ino = session_new_ino(rq->session);
	c->expect = engine_time_ns(rq->engine) - (clock_now_ns() - u->began_ns);
	buf_init(&p->data, LIMIT_COMMAND);
	if (u->previous != NULL && removed_encode(rq, u->previous, &p->data)) {
		const struct attr *a = &u->previous->attr;

		c->kind = COMMAND_put_back;
		c->expect = u->previous->rev;
		c->mode = a->mode;
		c->uid = a->uid;
		c->gid = a->gid;
		c->atime_ns = a->atime_ns;
		c->mtime_ns = a->mtime_ns;
		c->data = buf_slice(&p->data);
	}
	p->who = who_ref(u->who);
	submission_send(p, &u->cred);
}

/* A program that keeps trying without a quorum must not use up LIMIT_PUT_BACK_WAITING. */
static bool
is_already_waiting(const struct requests *rq, const struct failed_save *save)
{
	const struct undo *u;

	DL_FOREACH (rq->undos, u) {
		if (u->awaits_quorum && u->previous == save->previous &&
		    u->placeholder == save->placeholder)
			return true;
	}
	return false;
}

void
save_undo(struct requests *rq, const struct failed_save *save, void (*done)(void *, bool),
    void *arg)
{
	struct undo *u;

	if (done == NULL && is_already_waiting(rq, save))
		return;
	u = calloc(1, sizeof(*u));
	assert(u != NULL && save->name.len <= LIMIT_NAME);
	assert(requests_know(rq, LEVEL_REINSTATE));
	*u = (struct undo){.rq = rq, .dir = save->dir, .placeholder = save->placeholder,
	    .previous = removed_ref(save->previous), .cred = *save->cred,
	    .began_ns = save->began_ns, .ino = save->ino, .err = save->err, .done = done,
	    .arg = arg, .deadline_ns = clock_now_ns() + LIMIT_PUT_BACK_S * NS_PER_S};
	(void)slice_copy(u->name, save->name);
	if (save->reason != NULL)
		snprintf(u->reason, sizeof(u->reason), "%s", save->reason);
	/* The writer's message may be what lets the change through a freeze window. */
	u->who = who_of(slice_str(REINSTATE_PROGRAM), save->author.user, save->author.message);
	DL_APPEND(rq->undos, u);
	send_undo(u);
}

bool
save_undo_is_pending(const struct requests *rq, uint64_t placeholder)
{
	const struct undo *u;

	DL_FOREACH (rq->undos, u) {
		if (u->placeholder == placeholder)
			return !u->awaits_quorum || requests_writable(rq);
	}
	return false;
}

void
save_undo_tick(struct requests *rq)
{
	struct undo *u, *next;

	DL_FOREACH_SAFE (rq->undos, u, next) {
		if (!u->awaits_quorum)
			continue;
		if (clock_now_ns() > u->deadline_ns) {
			log_failure(u, -ETIMEDOUT);
			undo_free(u);
		} else if (requests_writable(rq)) {
			send_undo(u);
		}
	}
}

/* ---- refused commands ---- */

/* Fills in dir, name and placeholder.  False: the write was aimed at a file that is intact. */
static bool
find_target(struct store_txn *t, const struct command *write, struct failed_save *ret)
{
	struct attr a;

	switch (write->kind) {
	case COMMAND_rename:
		ret->dir = write->dir2;
		ret->name = write->name2;
		return !tree_lookup(t, ret->dir, ret->name, &a);
	case COMMAND_create:
	case COMMAND_birth:
	case COMMAND_symlink:
	case COMMAND_link:
		ret->dir = write->dir;
		ret->name = write->name;
		return !tree_lookup(t, ret->dir, ret->name, &a);
	case COMMAND_write:
	case COMMAND_append:
	case COMMAND_patch:
	case COMMAND_fill:
		ret->placeholder = write->node;
		return (write->flags & WRITE_CREATOR) && tree_node_get(t, write->node, &a) &&
		    a.size == 0 &&
		    tree_backlink_next(t, write->node, 0, SLICE_EMPTY, &ret->dir, &ret->name);
	default:
		return false;
	}
}

/* A refused submission whose finish() waits for the undo. */
struct refused {
	struct submission *write;
	uint64_t dir;
	int err;
	enum refusal refusal;
	char reason[sizeof(((struct reason *)NULL)->text)];
};

static void
finish_refused(void *arg, bool changed)
{
	struct refused *r = arg;
	struct submission *write = r->write;

	write->undone = changed;
	if (changed && write->req != NULL)
		reply_show_next(write->rq, write->req, r->dir);
	write->finish(write,
	    &(const struct outcome){.err = r->err, .refusal = r->refusal, .reason = r->reason});
	free(r);
}

bool
save_undo_refused(struct submission *write, const struct outcome *outcome)
{
	const struct stamp *st = &write->ereq.command.stamp;
	struct credentials cred = {.uid = st->uid, .gid = st->gid, .n_groups = st->n_groups};
	struct failed_save save = {.cred = &cred, .author = st->author, .ino = write->ino,
	    .began_ns = write->started_ns, .err = outcome->err, .previous = write->removed};
	char name[LIMIT_NAME];
	struct store_txn *t;
	struct refused *r;
	bool found;

	if ((!checks_rejected(outcome) && !save_is_out_of_space(outcome->err)) ||
	    !requests_know(write->rq, LEVEL_REINSTATE))
		return false;
	t = requests_view(write->rq);
	found = find_target(t, &write->ereq.command, &save);
	if (found)
		save.name = slice_copy(name, save.name);
	store_abort(t);
	if (found && save.previous == NULL)
		save.previous = removed_find(write->rq, save.dir, save.name, st->uid);
	/* Programs that keep trying in a full directory should not double its commands. */
	if (!found || (!checks_rejected(outcome) && save.previous == NULL && save.placeholder == 0))
		return false;
	r = calloc(1, sizeof(*r));
	assert(r != NULL);
	*r = (struct refused){write, save.dir, outcome->err, outcome->refusal};
	snprintf(r->reason, sizeof(r->reason), "%s", outcome_text(outcome));
	save.reason = r->reason;
	memcpy(cred.groups, st->groups, sizeof(cred.groups));
	write->interrupted = false; /* its own command has ended: there is nothing to withdraw */
	save_undo(write->rq, &save, finish_refused, r);
	return true;
}

/*
 * op_propose.c: what is said of a proposal, and what it would change, by ioctl(2).
 */
#include "config.h"

#include <errno.h>
#include <string.h>

#include "base/ioctl.h"
#include "mount/mount_internal.h"
#include "tree/approvers.h"
#include "tree/proposals.h"

void
propose_person(const struct govfs_person *person, struct command *c)
{
	c->uid = person->uid;
	c->name = slice_of(person->name, strnlen(person->name, sizeof(person->name) - 1));
}

static void
submit_review(struct mount *m, fuse_req_t req, const struct govfs_review *asked)
{
	struct command c = {.kind = COMMAND_review, .expect = asked->apply.since,
	    .flags = asked->verdict,
	    .data = slice_of(asked->text, strnlen(asked->text, sizeof(asked->text)))};

	propose_person(&asked->person, &c);
	batch_submit(m, req, &c);
}

/* This ioctl cannot leave files out, so a reviewer must be able to read all of them. */
static bool
may_see_proposed(struct store_txn *t, fuse_req_t req, const struct tree_proposal *p,
    struct slice items)
{
	const struct tree_user user = credentials_user(req);
	struct buf shown, hidden;
	bool is_whole;

	if (user.uid == p->person)
		return true;
	if (!tree_may_review(t, p->dir, &user))
		return false;
	buf_init(&shown, SIZE_MAX);
	buf_init(&hidden, SIZE_MAX);
	tree_proposal_redact(t, items, &user, &shown, &hidden);
	is_whole = hidden.len == 0 && buf_error(&hidden) == 0;
	buf_fini(&shown);
	buf_fini(&hidden);
	return is_whole;
}

static void
tell_proposed(struct mount *m, fuse_req_t req, const struct govfs_proposed *asked)
{
	struct govfs_proposed told = {.id = asked->id, .piece.at = asked->piece.at};
	struct store_txn *t = requests_view(m->rq);
	struct tree_proposal p;
	struct command c;
	int err = 0;

	if (!tree_proposal_get(t, told.id, &p) ||
	    command_decode(tree_proposed(t, told.id), &c) != 0)
		err = -ENOENT;
	else if (!may_see_proposed(t, req, &p, c.data))
		err = -EACCES;
	else if (apply_level(c.data) >= LEVEL_CHANGE_SET)
		err = -EOPNOTSUPP; /* an older gov would show only a part of the proposal */
	else if (told.piece.at > c.data.len)
		err = -EINVAL;
	if (err == 0) {
		size_t left = c.data.len - told.piece.at;

		told.seconds = (uint32_t)c.size;
		told.temporary = c.flags & TRIAL_TEMPORARY;
		told.piece.len = (uint32_t)(left < sizeof(told.piece.bytes) ? left :
		    sizeof(told.piece.bytes));
		memcpy(told.piece.bytes, (const uint8_t *)c.data.ptr + told.piece.at,
		    told.piece.len);
		fuse_reply_ioctl(req, 0, &told, sizeof(told));
	} else {
		reply_errno(req, err);
	}
	store_abort(t);
}

bool
propose_ioctl(struct mount *m, fuse_req_t req, unsigned cmd, const void *in, size_t in_size)
{
	if (cmd == GOVFS_IOC_REVIEW && in_size == sizeof(struct govfs_review))
		submit_review(m, req, in);
	else if (cmd == GOVFS_IOC_PROPOSED && in_size == sizeof(struct govfs_proposed))
		tell_proposed(m, req, in);
	else
		return false;
	return true;
}

/*
 * credentials.c: in whose name a command is given.
 *
 * A command carries a few groups, and some users are in more.  Of each such user
 * the groups are remembered that a process of his had last.  The kernel has checked
 * the caller's own before it asked us.
 */
#include "config.h"

#include "requests/credentials.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits_requests.h"
#include "caller/caller.h"
#include "requests/requests.h"
#include "tree/tree.h"

/* Users, the last ones seen. */
static struct {
	uint32_t uid;
	int n; /* 0: unused */
	gid_t *groups;
} users[LIMIT_GROUP_USERS];
static unsigned next_user;

static void find_groups(struct requests *, pid_t, struct credentials *);
static void choose_groups(struct engine *, struct command *);
static void remember_groups(uint32_t uid, const gid_t *all, int n);

void
credentials_of(fuse_req_t req, struct credentials *ret)
{
	credentials_of_thread(requests_of(req), fuse_req_ctx(req), ret);
}

void
credentials_of_thread(struct requests *rq, const struct fuse_ctx *ctx, struct credentials *ret)
{
	ret->uid = ctx->uid;
	ret->gid = ctx->gid;
	ret->n_groups = 0;
	if (ctx->uid != 0) /* who is asked for nothing that groups would grant */
		find_groups(rq, ctx->pid, ret);
}

struct tree_user
credentials_user(fuse_req_t req)
{
	static gid_t groups[NGROUPS_MAX];
	const struct fuse_ctx *ctx = fuse_req_ctx(req);
	unsigned n = ctx->uid == 0 ? 0 : caller_groups(requests_of(req)->callers, ctx->pid, groups);

	return (struct tree_user){.privileged = ctx->uid == 0, .uid = ctx->uid, .gid = ctx->gid,
	    .groups = groups, .n_groups = n};
}

static void
find_groups(struct requests *rq, pid_t tid, struct credentials *ret)
{
	static gid_t groups[NGROUPS_MAX];
	unsigned n = caller_groups(rq->callers, tid, groups);

	ret->n_groups = n < LIMIT_GROUPS ? n : LIMIT_GROUPS;
	memcpy(ret->groups, groups, ret->n_groups * sizeof *groups);
	if (n > LIMIT_GROUPS)
		remember_groups(ret->uid, groups, (int)n);
}

static void
remember_groups(uint32_t uid, const gid_t *all, int n)
{
	gid_t *groups = calloc((size_t)n, sizeof *groups);
	unsigned i = 0;

	assert(groups != NULL);
	memcpy(groups, all, (size_t)n * sizeof *groups);
	while (
	    i < LIMIT_GROUP_USERS && (users[i].n == 0 || users[i].uid != uid))
		i++;
	if (i == LIMIT_GROUP_USERS)
		i = next_user++ % LIMIT_GROUP_USERS;
	free(users[i].groups);
	users[i].uid = uid;
	users[i].n = n;
	users[i].groups = groups;
}

static bool
is_member(uint32_t uid, uint32_t gid)
{
	for (unsigned i = 0; i < LIMIT_GROUP_USERS; i++)
		for (int j = 0; users[i].uid == uid && j < users[i].n; j++)
			if (users[i].groups[j] == gid)
				return true;
	return false;
}

bool
credentials_in_group(const struct credentials *cred, uint32_t gid)
{
	for (uint32_t i = 0; i < cred->n_groups; i++)
		if (cred->groups[i] == gid)
			return true;
	return cred->gid == gid || is_member(cred->uid, gid);
}

void
credentials_stamp(struct engine *engine, const struct credentials *cred,
    struct command *c)
{
	struct stamp *st = &c->stamp;

	st->uid = cred->uid;
	st->gid = cred->gid;
	st->privileged = cred->uid == 0;
	st->n_groups = cred->n_groups;
	memcpy(st->groups, cred->groups, sizeof st->groups);
	choose_groups(engine, c);
}

void
credentials_stamp_all(const struct credentials *cred, struct buf *more, struct command *c)
{
	if (c->data.len > LIMIT_FILE_MAX) /* the largest patches leave no room */
		return;
	buf_fini(more);
	buf_init(more, (LIMIT_ALL_GROUPS - LIMIT_GROUPS) * sizeof(uint32_t));
	c->stamp.more_groups = SLICE_EMPTY;
	for (unsigned i = 0; i < LIMIT_GROUP_USERS; i++)
		for (int j = 0; users[i].uid == cred->uid && j < users[i].n; j++)
			if (!stamp_in_group(&c->stamp, users[i].groups[j]))
				buf_u32(more, users[i].groups[j]);
	c->stamp.more_groups = buf_slice(more);
}

/* Of somebody with more than it has place for: those that matter. */
static void
choose_groups(struct engine *engine, struct command *c)
{
	const uint64_t nodes[] = {c->dir, c->node, c->dir2, c->node2};
	struct stamp *st = &c->stamp;
	struct store_txn *t;
	struct attr a;
	unsigned n = 0;

	if (st->n_groups < LIMIT_GROUPS)
		return;
	if (is_member(st->uid, c->gid)) /* whom a file is given to */
		st->groups[n++] = c->gid;
	t = store_begin(engine_store(engine), STORE_READ);
	for (unsigned i = 0; i < sizeof nodes / sizeof nodes[0]; i++)
		if (nodes[i] != 0 && tree_node_get(t, nodes[i], &a) &&
		    is_member(st->uid, a.gid))
			st->groups[n++] = a.gid;
	store_abort(t);
}

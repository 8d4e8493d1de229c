/*
 * allows.c: applies past/access.h to the caller of a FUSE request.
 *
 * The check runs when a file or directory is opened.  The kernel answers stat(2) and
 * readlink(2) from its cache, with the permissions of the old revision alone.
 */
#include "config.h"

#include <limits.h>

#include "govdir/govdir_internal.h"
#include "past/access.h"
#include "past/past.h"

bool
gov_old_allows(struct store_txn *t, const struct gov_old *o, fuse_req_t req)
{
	static gid_t groups[NGROUPS_MAX];
	const struct fuse_ctx *ctx = fuse_req_ctx(req);
	int n = ctx->uid == 0 ? 0 : fuse_req_getgroups(req, NGROUPS_MAX, groups);
	const struct past_reader reader = {.privileged = ctx->uid == 0, .uid = ctx->uid,
	    .gid = ctx->gid, .groups = groups,
	    .n_groups = n > 0 && n <= NGROUPS_MAX ? (unsigned)n : 0};
	bool allowed = past_may_read(&reader, t, o->rev, o->node);

	past_look(t, o->rev);
	return allowed;
}

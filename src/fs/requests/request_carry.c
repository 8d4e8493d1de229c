/*
 * request_carry.c: requests that wait, from one process to the next.
 */
#include "config.h"

#include <assert.h>
#include <linux/fuse.h>

#include "base/carry.h"
#include "requests/requests.h"

/*
 * libfuse keeps to itself which request it is.  Its answer tells: that goes no
 * further (mount/features.c).
 */
void
request_take(struct requests *rq, fuse_req_t req, struct waiting *ret)
{
	const struct fuse_ctx *ctx = fuse_req_ctx(req);

	*ret = (struct waiting){.uid = ctx->uid, .gid = ctx->gid,
	    .pid = (uint32_t)ctx->pid};
	fuse_req_interrupt_func(req, NULL, NULL);
	rq->taken = &ret->unique;
	fuse_reply_err(req, 0);
	rq->taken = NULL;
	assert(ret->unique != 0);
}

void
request_header(const struct waiting *w, uint32_t opcode, uint64_t ino,
    struct fuse_in_header *ret)
{
	*ret = (struct fuse_in_header){.opcode = opcode, .unique = w->unique,
	    .nodeid = ino, .uid = w->uid, .gid = w->gid, .pid = w->pid};
}

/* The kernel sends BMAP for disks alone, so here it is ours. */
static fuse_req_t
give_request(struct requests *rq, const struct waiting *w, uint64_t ino)
{
	struct {
		struct fuse_in_header in;
		struct fuse_bmap_in arg;
	} ask = {.arg.blocksize = 1};
	struct fuse_buf buf = {.mem = &ask, .size = sizeof ask};

	request_header(w, FUSE_BMAP, ino, &ask.in);
	ask.in.len = sizeof ask;
	rq->given = NULL;
	fuse_session_process_buf(rq->se, &buf);
	assert(rq->given != NULL);
	return rq->given;
}

void
op_bmap(fuse_req_t req, fuse_ino_t ino, size_t blocksize, uint64_t idx)
{
	requests_of(req)->given = req;
}

void
request_carry(struct requests *rq, struct carry *c, fuse_req_t *req,
    uint64_t ino)
{
	struct waiting w = {0};

	if (!carry_reads(c))
		request_take(rq, *req, &w);
	carry_u64(c, &w.unique);
	carry_u32(c, &w.uid);
	carry_u32(c, &w.gid);
	carry_u32(c, &w.pid);
	if (carry_reads(c))
		*req = give_request(rq, &w, ino);
}

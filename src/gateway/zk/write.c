/*
 * write.c: requests that change something, alone or as a multi, and their answers.
 *
 * A refusal is told only after a barrier: the copy that it was decided on may have been old.
 */
#include "config.h"

#include "zk/zk_internal.h"

/* Of the request at hand. */
static struct operation operations[LIMIT_CLIENT_OPS];
static struct buf deal = {.max = LIMIT_FILE_MAX};

static bool
is_create(enum zk_op op)
{
	return op == OP_CREATE || op == OP_CREATE2 || op == OP_CREATE_CONTAINER ||
	    op == OP_CREATE_TTL;
}

static void
parse_operation(struct reader *r, enum zk_op op, struct operation *ret)
{
	*ret = (struct operation){.op = op, .path = jute_bytes(r)};
	if (op == OP_RAISE_STAT) {
		ret->data = reader_raw(r, JUTE_STAT);
		return;
	}
	if (is_create(op) || op == OP_SET_DATA)
		ret->data = jute_bytes(r);
	if (is_create(op) || op == OP_SET_ACL) {
		ret->acl = *r;
		acl_skip(r);
	}
	if (is_create(op))
		ret->mode = jute_int(r);
	else
		ret->version = jute_int(r);
	ret->ttl_ms = op == OP_CREATE_TTL ? jute_long(r) : -1;
}

bool
write_admits(struct client *c, unsigned n_operations)
{
	if (n_operations > LIMIT_CLIENT_OPS)
		gate_limit(c->zk->gate, "rejected a multi from %s: it has more than %d operations",
		    c->conn.address, LIMIT_CLIENT_OPS);
	return n_operations <= LIMIT_CLIENT_OPS;
}

/* How many; -1: too many. */
static int
parse_multi(struct client *c, struct reader *r, struct operation ret[LIMIT_CLIENT_OPS])
{
	for (int n = 0;; n++) {
		enum zk_op op = jute_int(r);
		bool last = reader_u8(r) != 0;

		(void)jute_int(r);
		if (last || !reader_ok(r))
			return n;
		if (!write_admits(c, (unsigned)n + 1))
			return -1;
		if (!is_create(op) && op != OP_DELETE && op != OP_SET_DATA && op != OP_CHECK)
			reader_fail(r);
		parse_operation(r, op, &ret[n]);
	}
}

/* Into `operations'; how many, or -1: it is malformed. */
static int
parse_request(struct client *c, struct reader *r, enum zk_op op)
{
	int n = 1;

	if (op == OP_MULTI)
		n = parse_multi(c, r, operations);
	else
		parse_operation(r, op, operations);
	return reader_ok(r) ? n : -1;
}

/* Of what the deal has left, in the order of those that leave something. */
static void
put_result(struct buf *out, enum zk_op op, struct reader *results)
{
	struct slice path, stat;

	if (op == OP_DELETE || op == OP_CHECK)
		return;
	path = jute_bytes(results);
	stat = reader_raw(results, JUTE_STAT);
	if (is_create(op))
		jute_put_bytes(out, path);
	if (op != OP_CREATE)
		buf_raw(out, stat.ptr, stat.len);
}

static enum zk_error
put_results(struct request *rq, const struct operation *ops, unsigned n)
{
	struct reader results;

	reader_init(&results, buf_slice(&rq->client->results));
	for (unsigned i = 0; i < n; i++) {
		if (rq->op == OP_MULTI)
			jute_put_part(rq->out, is_create(ops[i].op) && ops[i].op != OP_CREATE ?
			    OP_CREATE2 : ops[i].op, false, ZK_OK);
		put_result(rq->out, ops[i].op, &results);
	}
	if (rq->op == OP_MULTI)
		jute_put_part(rq->out, OP_ERROR, true, -1);
	if (!reader_done(&results))
		client_close(rq->client, "the gateway cannot tell whether the client's request was "
		    "committed");
	return ZK_OK;
}

/* A multi that fails succeeds in saying so. */
static enum zk_error
put_refusal(struct request *rq, unsigned n, unsigned failed, enum zk_error refusal)
{
	if (rq->op != OP_MULTI || n == 0)
		return refusal;
	for (unsigned i = 0; i < n; i++) {
		enum zk_error err = i < failed ? ZK_OK : i == failed ? refusal : ZK_NOT_TRIED;

		jute_put_part(rq->out, OP_ERROR, false, err);
		jute_put_int(rq->out, err);
	}
	jute_put_part(rq->out, OP_ERROR, true, -1);
	return ZK_OK;
}

enum zk_error
write_nodes(struct request *rq)
{
	struct client *c = rq->client;
	int n = parse_request(c, rq->r, rq->op);
	unsigned failed = 0;
	enum zk_error err;

	if (n < 0)
		return ZK_BAD_ARGUMENTS;
	if (c->first.phase == GATE_DEALT)
		return c->refusal == ZK_OK ? put_results(rq, operations, (unsigned)n) :
		    put_refusal(rq, (unsigned)n, 0, c->refusal);
	buf_reset(&deal);
	err = decide(c, operations, (unsigned)n, &deal, &failed);
	if (err == ZK_OK)
		return client_deal(c, c->user, buf_slice(&deal));
	return c->first.phase == GATE_FRESH ? client_barrier(c) :
	    put_refusal(rq, (unsigned)n, failed, err);
}

bool
write_decide(struct client *c, enum zk_op op, struct reader *r, struct slice *ret_items)
{
	unsigned failed;
	int n;

	if ((!is_create(op) && op != OP_DELETE && op != OP_SET_DATA && op != OP_MULTI) ||
	    (n = parse_request(c, r, op)) < 0)
		return false;
	buf_reset(&deal);
	if (decide(c, operations, (unsigned)n, &deal, &failed) != ZK_OK)
		return false;
	*ret_items = buf_slice(&deal);
	return true;
}

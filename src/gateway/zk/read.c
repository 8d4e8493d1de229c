/*
 * read.c: what clients read, from the copy.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <utlist.h>

static void
put_children(struct buf *out, const struct copy_key *k)
{
	const struct copy_key *child;

	jute_put_int(out, (int32_t)k->face.n_children);
	DL_FOREACH (k->children, child)
		if (child->face.name.ptr != NULL)
			jute_put_bytes(out, child->face.name);
}

static void
put_data(struct buf *out, const struct copy_key *k)
{
	if (k->facts.is_null)
		jute_put_int(out, -1);
	else
		jute_put_bytes(out, k->value);
}

enum zk_error
read_node(struct request *rq)
{
	struct client *c = rq->client;
	bool lists = rq->op == OP_GET_CHILDREN || rq->op == OP_GET_CHILDREN2;
	struct znode_file file;
	bool valid = znode_to_file(jute_bytes(rq->r), &file);
	bool watches = rq->op != OP_GET_ACL && reader_u8(rq->r) != 0;
	const struct copy_key *k = valid ? znode_find(c->zk, znode_file_path(&file)) : NULL;

	if (valid && ahead_read_is_premature(c, &file)) {
		client_close(c, "a directory was moved while the client's pipelined read waited");
		return ZK_WAITS;
	}
	if (k != NULL && !znode_allows(k, c, ACL_READ | (rq->op == OP_GET_ACL ? ACL_ADMIN : 0)))
		return ZK_NO_AUTH;
	if (k == NULL && valid && !znode_may_look_up(c, znode_file_path(&file)))
		return ZK_NO_AUTH;
	if (watches && valid && (k != NULL || rq->op == OP_EXISTS))
		watches_add(c, znode_file_path(&file), lists ? WATCH_CHILDREN : WATCH_DATA);
	if (k == NULL)
		return ZK_NO_NODE;
	if (lists)
		put_children(rq->out, k);
	else if (rq->op == OP_GET_DATA)
		put_data(rq->out, k);
	else if (rq->op == OP_GET_ACL)
		acl_put(rq->out, k->labels[LABEL_ACL], !znode_allows(k, c, ACL_ADMIN));
	if (rq->op != OP_GET_CHILDREN)
		znode_put_stat(rq->out, k);
	return ZK_OK;
}

/* Each of them has its own answer. */
enum zk_error
read_many(struct request *rq)
{
	struct request one = *rq;

	for (unsigned n = 0; buf_error(rq->out) == 0; n++) {
		size_t at = rq->out->len;
		enum zk_error err;

		one.op = jute_int(rq->r);
		if (reader_u8(rq->r) != 0 || !reader_ok(rq->r))
			break;
		(void)jute_int(rq->r);
		if (!write_admits(rq->client, n + 1) ||
		    (one.op != OP_GET_DATA && one.op != OP_GET_CHILDREN))
			return ZK_BAD_ARGUMENTS;
		jute_put_part(rq->out, one.op, false, ZK_OK);
		err = read_node(&one);
		if (err == ZK_OK || buf_error(rq->out) != 0)
			continue;
		rq->out->len = at;
		jute_put_part(rq->out, OP_ERROR, false, err);
		jute_put_int(rq->out, err);
	}
	jute_put_part(rq->out, OP_ERROR, true, -1);
	return ZK_OK;
}

/* The next one that clients see: nothing below what they don't. */
static const struct copy_key *
next_shown(const struct copy_key *k, const struct copy_key *top)
{
	for (k = copy_next(k, top); k != NULL && k->face.name.ptr == NULL;) {
		while (k != top && k->next == NULL)
			k = k->parent;
		k = k == top ? NULL : k->next;
	}
	return k;
}

enum zk_error
read_count(struct request *rq)
{
	const struct copy_key *top;
	struct znode_file file;
	int32_t n = 0;

	if (!znode_to_file(jute_bytes(rq->r), &file))
		return ZK_NO_NODE;
	if (!znode_may_look_up(rq->client, znode_file_path(&file)))
		return ZK_NO_AUTH;
	top = znode_find(rq->client->zk, znode_file_path(&file));
	if (top == NULL)
		return ZK_NO_NODE;
	if (!znode_allows(top, rq->client, ACL_READ))
		return ZK_NO_AUTH;
	for (const struct copy_key *k = top; (k = next_shown(k, top)) != NULL;)
		n++;
	jute_put_int(rq->out, n);
	return ZK_OK;
}

/* Those of its session whose paths begin so. */
enum zk_error
read_ephemerals(struct request *rq)
{
	const struct copy_key *top = znode_find(rq->client->zk, SLICE_EMPTY);
	const struct copy_key *file = rq->client->file;
	struct slice prefix = jute_bytes(rq->r);
	struct buf *out = rq->out;
	size_t count_at = out->len;
	int32_t n = 0;

	jute_put_int(out, 0);
	for (const struct copy_key *k = top; file != NULL && k != NULL; k = next_shown(k, top)) {
		size_t at = out->len + sizeof(int32_t);

		if (k->facts.lease != file->facts.value || !znode_put_path(out, k) ||
		    buf_error(out) != 0)
			continue;
		if (out->len - at >= prefix.len &&
		    slice_eq(slice_of(out->ptr + at, prefix.len), prefix))
			n++;
		else
			out->len = at - sizeof(int32_t);
	}
	jute_set_int(out, count_at, n);
	return ZK_OK;
}

/*
 * trials.c: see trials.h.
 */
#include "config.h"

#include "tree/trials.h"

#include <sys/stat.h>

#include <stdlib.h>

#include "store/digest.h"
#include "tree/schema.h"

/* In FAMILY_TRIAL_PATH, a path's hash has this bit in its number; (0, 0) is the shortfall. */
#define HASH_ROW (UINT64_C(1) << 32)

static bool
parse_trial(struct reader *r, uint64_t rev, struct tree_trial *ret)
{
	*ret = (struct tree_trial){.rev = rev};
	ret->state = (enum trial_state)reader_u8(r);
	ret->temporary = reader_u8(r) != 0;
	ret->until_ns = reader_u64(r);
	ret->node = reader_u64(r);
	ret->spare = reader_u64(r);
	ret->host = reader_u64(r);
	ret->uid = reader_u32(r);
	ret->n_paths = reader_u32(r);
	(void)slice_copy(ret->by, reader_slice16(r, LIMIT_USER));
	return reader_done(r);
}

bool
tree_trial_get(struct store_txn *txn, uint64_t rev, struct tree_trial *ret)
{
	struct reader r;

	return schema_get(txn, FAMILY_TRIAL, rev, 0, &r) && parse_trial(&r, rev, ret);
}

bool
tree_trial_next(struct store_txn *txn, uint64_t rev, struct tree_trial *ret)
{
	struct reader r;

	return schema_next(txn, FAMILY_TRIAL, rev, &rev, &r) && parse_trial(&r, rev, ret);
}

void
tree_trial_put(struct store_txn *txn, const struct tree_trial *t)
{
	uint8_t bytes[sizeof(*t)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u8(&b, (uint8_t)t->state);
	buf_u8(&b, t->temporary);
	buf_u64(&b, t->until_ns);
	buf_u64(&b, t->node);
	buf_u64(&b, t->spare);
	buf_u64(&b, t->host);
	buf_u32(&b, t->uid);
	buf_u32(&b, t->n_paths);
	buf_slice16(&b, slice_str(t->by));
	schema_put(txn, FAMILY_TRIAL, t->rev, 0, &b);
}

void
tree_trial_del(struct store_txn *txn, uint64_t rev)
{
	schema_del(txn, FAMILY_TRIAL, rev, 0);
}

/* ---- its paths ---- */

static void
parse_trial_node(struct reader *r, struct trial_node *ret)
{
	ret->ino = reader_u64(r);
	ret->mode = reader_u32(r);
	ret->uid = reader_u32(r);
	ret->gid = reader_u32(r);
}

bool
tree_trial_path_get(struct store_txn *txn, uint64_t rev, uint32_t n, struct buf *room,
    struct trial_path *ret)
{
	struct slice value;
	struct reader r;

	if (!schema_get(txn, FAMILY_TRIAL_PATH, rev, n, &r))
		return false;
	value = reader_rest(&r);
	buf_reset(room);
	buf_raw(room, value.ptr, value.len);
	if (buf_error(room) != 0)
		abort(); /* no memory is our end, never an outcome: hosts would differ */
	reader_init(&r, buf_slice(room));
	ret->path = reader_slice16(&r, LIMIT_PATH);
	ret->dir = reader_u64(&r);
	parse_trial_node(&r, &ret->was);
	parse_trial_node(&r, &ret->made);
	ret->content = reader_slice32(&r, LIMIT_FILE_MAX);
	ret->xattrs = reader_rest(&r);
	return reader_done(&r);
}

static void
add_trial_node(struct buf *b, const struct trial_node *node)
{
	buf_u64(b, node->ino);
	buf_u32(b, node->mode);
	buf_u32(b, node->uid);
	buf_u32(b, node->gid);
}

void
tree_trial_path_put(struct store_txn *txn, uint64_t rev, uint32_t n, const struct trial_path *p)
{
	struct buf b;

	buf_init(&b, SIZE_MAX);
	buf_slice16(&b, p->path);
	buf_u64(&b, p->dir);
	add_trial_node(&b, &p->was);
	add_trial_node(&b, &p->made);
	buf_slice32(&b, p->content);
	buf_raw(&b, p->xattrs.ptr, p->xattrs.len);
	if (buf_error(&b) != 0)
		abort();
	schema_put(txn, FAMILY_TRIAL_PATH, rev, n, &b);
	buf_fini(&b);
}

void
tree_trial_path_del(struct store_txn *txn, uint64_t rev, uint32_t n)
{
	struct reader r;

	schema_del(txn, FAMILY_TRIAL_PATH, rev, n);
	if (schema_get(txn, FAMILY_TRIAL_PATH, rev, HASH_ROW | n, &r))
		schema_del(txn, FAMILY_TRIAL_PATH, rev, HASH_ROW | n);
}

static struct slice
hash_content(struct store_txn *txn, uint64_t ino, uint8_t ret[DIGEST_LEN])
{
	digest_hash(slice_str("trial"), tree_content(txn, ino), ret);
	return slice_of(ret, DIGEST_LEN);
}

void
tree_trial_content_put(struct store_txn *txn, uint64_t rev, uint32_t n, uint64_t ino)
{
	uint8_t hash[DIGEST_LEN];
	struct key k;

	store_put(txn, schema_key(&k, FAMILY_TRIAL_PATH, rev, HASH_ROW | n, SLICE_EMPTY),
	    hash_content(txn, ino, hash));
}

bool
tree_trial_content_matches(struct store_txn *txn, uint64_t rev, uint32_t n, const struct attr *a)
{
	uint8_t hash[DIGEST_LEN];
	struct reader r;

	return a->ino != 0 && !S_ISDIR(a->mode) &&
	    schema_get(txn, FAMILY_TRIAL_PATH, rev, HASH_ROW | n, &r) &&
	    slice_eq(reader_rest(&r), hash_content(txn, a->ino, hash));
}

bool
tree_trial_shortfall_get(struct store_txn *txn, struct trial_shortfall *ret)
{
	struct reader r;

	if (!schema_get(txn, FAMILY_TRIAL_PATH, 0, 0, &r))
		return false;
	ret->rev = reader_u64(&r);
	ret->at_ns = reader_u64(&r);
	ret->n_skipped = reader_u32(&r);
	return reader_done(&r);
}

void
tree_trial_shortfall_put(struct store_txn *txn, const struct trial_shortfall *s)
{
	uint8_t bytes[sizeof(*s)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, s->rev);
	buf_u64(&b, s->at_ns);
	buf_u32(&b, s->n_skipped);
	schema_put(txn, FAMILY_TRIAL_PATH, 0, 0, &b);
}

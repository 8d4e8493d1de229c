/*
 * lives.c: what doesn't live for ever: nodes, and names that link(2) made.
 */
#include "config.h"

#include "tree/tree.h"

#include <assert.h>

#include "tree/schema.h"

enum { LIFE_LEN = 2 + 3 * 8, NAME_LIFE_LEN = 8 };
enum { BIT_DOOMED = 1, BIT_SET = 2 };

static void count_life(struct store_txn *, uint64_t from, uint64_t to);
static void count_with(struct store_txn *, uint64_t with, uint64_t ino, bool does);
static bool parse_life(struct reader *, struct tree_life *ret);

bool
tree_life_get(struct store_txn *txn, uint64_t ino, struct tree_life *ret)
{
	struct reader r;

	return schema_get(txn, FAMILY_LIFE, ino, 0, &r) && parse_life(&r, ret);
}

void
tree_life_put(struct store_txn *txn, uint64_t ino, const struct tree_life *l)
{
	uint8_t bytes[LIFE_LEN];
	struct buf b = schema_value(bytes, sizeof(bytes));
	struct tree_life old = {0};

	assert(l->kind != LIFE_FOREVER);
	(void)tree_life_get(txn, ino, &old);
	count_life(txn, old.session, l->session);
	count_with(txn, old.with, ino, false);
	count_with(txn, l->with, ino, true);
	buf_u8(&b, (uint8_t)l->kind);
	buf_u8(&b, (uint8_t)((l->doomed ? BIT_DOOMED : 0) |
	    (l->set ? BIT_SET : 0)));
	buf_u64(&b, l->ttl_ms);
	buf_u64(&b, l->session);
	buf_u64(&b, l->kind == LIFE_WITH ? l->with : l->host);
	schema_put(txn, FAMILY_LIFE, ino, 0, &b);
}

void
tree_life_del(struct store_txn *txn, uint64_t ino)
{
	struct tree_life old;

	if (!tree_life_get(txn, ino, &old))
		return;
	count_life(txn, old.session, 0);
	count_with(txn, old.with, ino, false);
	schema_del(txn, FAMILY_LIFE, ino, 0);
}

bool
tree_life_next(struct store_txn *txn, uint64_t ino, uint64_t *ret_ino,
    struct tree_life *ret)
{
	struct reader r;

	return schema_next(txn, FAMILY_LIFE, ino, ret_ino, &r) && parse_life(&r, ret);
}

void
tree_name_life_put(struct store_txn *txn, uint64_t dir, struct slice name,
    uint64_t session)
{
	uint8_t bytes[NAME_LIFE_LEN];
	struct buf b = schema_value(bytes, sizeof(bytes));
	struct key k;

	tree_name_life_del(txn, dir, name);
	count_life(txn, 0, session);
	buf_u64(&b, session);
	store_put(txn, schema_key(&k, FAMILY_NAME_LIFE, dir, 0, name),
	    buf_slice(&b));
}

void
tree_name_life_del(struct store_txn *txn, uint64_t dir, struct slice name)
{
	struct slice value;
	struct reader r;
	struct key k;

	if (!store_get(txn, schema_key(&k, FAMILY_NAME_LIFE, dir, 0, name),
	    &value))
		return;
	reader_init(&r, value);
	count_life(txn, reader_u64(&r), 0);
	store_del(txn, schema_key(&k, FAMILY_NAME_LIFE, dir, 0, name));
}

bool
tree_name_life_next(struct store_txn *txn, uint64_t after_dir,
    struct slice after_name, uint64_t *ret_dir, struct slice *ret_name,
    uint64_t *ret_session)
{
	struct slice key, value;
	struct reader r;
	struct key k;

	if (!store_seek(txn,
	    schema_key(&k, FAMILY_NAME_LIFE, after_dir, 0, after_name), true,
	    &key, &value) ||
	    !schema_parse(key, FAMILY_NAME_LIFE, ret_dir, NULL, ret_name))
		return false;
	reader_init(&r, value);
	*ret_session = reader_u64(&r);
	return reader_done(&r);
}

uint64_t
tree_life_count(struct store_txn *txn, uint64_t session)
{
	return schema_get_number(txn, FAMILY_LIFE_COUNT, session, 0);
}

uint64_t
tree_life_with_count(struct store_txn *txn, uint64_t ino)
{
	return schema_get_number(txn, FAMILY_LIFE_WITH, ino, 0);
}

uint64_t
tree_life_with_first(struct store_txn *txn, uint64_t ino)
{
	struct slice key, value;
	uint64_t of, first;
	struct key k;

	return tree_life_with_count(txn, ino) > 0 &&
	    store_seek(txn, schema_prefix(&k, FAMILY_LIFE_WITH, 2, ino, 0), true, &key, &value) &&
	    schema_parse(key, FAMILY_LIFE_WITH, &of, &first, NULL) && of == ino ? first : 0;
}

static void
count_with(struct store_txn *txn, uint64_t with, uint64_t ino, bool does)
{
	uint64_t n;

	if (with == 0)
		return;
	n = tree_life_with_count(txn, with) + (does ? 1 : UINT64_MAX);
	schema_put_nonzero(txn, FAMILY_LIFE_WITH, with, ino, does);
	schema_put_nonzero(txn, FAMILY_LIFE_WITH, with, 0, n);
}

/* One less of a session's, one more of another's; 0 is nobody. */
static void
count_life(struct store_txn *txn, uint64_t from, uint64_t to)
{
	if (from == to)
		return;
	if (from != 0)
		schema_put_nonzero(txn, FAMILY_LIFE_COUNT, from, 0, tree_life_count(txn, from) - 1);
	if (to != 0)
		schema_put_nonzero(txn, FAMILY_LIFE_COUNT, to, 0, tree_life_count(txn, to) + 1);
}

static bool
parse_life(struct reader *r, struct tree_life *ret)
{
	struct tree_life l = {0};
	uint8_t bits;

	l.kind = (enum life_kind)reader_u8(r);
	bits = reader_u8(r);
	l.doomed = (bits & BIT_DOOMED) != 0;
	l.set = (bits & BIT_SET) != 0;
	l.ttl_ms = reader_u64(r);
	l.session = reader_u64(r);
	*(l.kind == LIFE_WITH ? &l.with : &l.host) = reader_u64(r);
	if (!reader_done(r) || l.kind == LIFE_FOREVER ||
	    l.kind > LIFE_WITH)
		return false;
	*ret = l;
	return true;
}

/*
 * keys.c: see keys.h.
 */
#include "config.h"

#include "tree/keys.h"

#include <sys/stat.h>

#include <assert.h>
#include <inttypes.h>

#include "base/posix_acl.h"
#include "tree/pending.h"
#include "tree/schema.h"
#include "tree/tree.h"

enum { KEY_LEN = 128 + KEY_LABELS * LIMIT_KEY_NAME };

static bool
parse_key(struct slice value, struct tree_key *ret)
{
	struct reader r;

	reader_init(&r, value);
	key_facts_get(&r, &ret->facts);
	ret->dir = reader_u64(&r);
	for (int i = 0; i < KEY_LABELS; i++)
		ret->labels[i] = reader_slice16(&r, LIMIT_KEY_NAME);
	return reader_done(&r);
}

bool
tree_key_get(struct store_txn *txn, uint64_t dir, struct slice name, struct tree_key *ret)
{
	struct slice value;
	struct key k;

	return store_get(txn, schema_key(&k, FAMILY_KEY, dir, 0, name), &value) &&
	    parse_key(value, ret);
}

void
tree_key_put(struct store_txn *txn, uint64_t dir, struct slice name, const struct tree_key *key)
{
	uint8_t bytes[KEY_LEN];
	struct buf b = schema_value(bytes, sizeof(bytes));
	struct key k;

	key_facts_put(&b, &key->facts);
	buf_u64(&b, key->dir);
	for (int i = 0; i < KEY_LABELS; i++)
		buf_slice16(&b, key->labels[i]);
	assert(buf_error(&b) == 0);
	store_put(txn, schema_key(&k, FAMILY_KEY, dir, 0, name), buf_slice(&b));
}

void
tree_key_del(struct store_txn *txn, uint64_t dir, struct slice name)
{
	struct key k;

	store_del(txn, schema_key(&k, FAMILY_KEY, dir, 0, name));
}

/* Of all directories. */
static bool
seek_key(struct store_txn *txn, uint64_t dir, struct slice after, uint64_t *ret_dir,
    struct slice *ret_name, struct tree_key *ret)
{
	struct slice key, value;
	struct key k;

	return store_seek(txn, schema_key(&k, FAMILY_KEY, dir, 0, after), true, &key, &value) &&
	    schema_parse(key, FAMILY_KEY, ret_dir, NULL, ret_name) && parse_key(value, ret);
}

bool
tree_key_next(struct store_txn *txn, uint64_t dir, struct slice after, struct slice *ret_name,
    struct tree_key *ret)
{
	uint64_t of;

	return seek_key(txn, dir, after, &of, ret_name, ret) && of == dir;
}

void
tree_key_event(struct store_txn *txn, uint64_t dir, const struct tree_key *key,
    struct key_event *ret)
{
	*ret = (struct key_event){.facts = key->facts};
	memcpy(ret->labels, key->labels, sizeof(ret->labels));
	(void)tree_children_get(txn, dir, &ret->siblings);
	if (key->dir != 0)
		(void)tree_children_get(txn, key->dir, &ret->children);
	if (key->facts.value != 0)
		ret->value = tree_content(txn, key->facts.value);
}

void
tree_key_access(struct store_txn *txn, uint64_t ino, struct key_access *ret)
{
	struct attr a;

	*ret = (struct key_access){0};
	if (ino == 0 || !tree_node_get(txn, ino, &a))
		return;
	*ret = (struct key_access){.uid = a.uid, .gid = a.gid, .mode = a.mode};
	if (key_access_is_shared(ret))
		(void)tree_xattr_get(txn, ino, slice_str(POSIX_ACL_ACCESS), &ret->acl);
}

bool
tree_children_get(struct store_txn *txn, uint64_t dir, struct key_children *ret)
{
	struct reader r;

	if (!schema_get(txn, FAMILY_CHILDREN, dir, 0, &r))
		return false;
	ret->n_made = reader_u64(&r);
	ret->rev = reader_u64(&r);
	return true;
}

void
tree_children_put(struct store_txn *txn, uint64_t dir, const struct key_children *c)
{
	uint8_t bytes[2 * sizeof(uint64_t)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	if (c == NULL) {
		schema_del(txn, FAMILY_CHILDREN, dir, 0);
		return;
	}
	buf_u64(&b, c->n_made);
	buf_u64(&b, c->rev);
	schema_put(txn, FAMILY_CHILDREN, dir, 0, &b);
}

bool
tree_unadopted_first(struct store_txn *txn, uint64_t *ret_dir, struct slice *ret_after)
{
	struct reader r;

	if (!schema_next(txn, FAMILY_UNADOPTED, 0, ret_dir, &r))
		return false;
	*ret_after = reader_slice16(&r, LIMIT_NAME);
	return true;
}

void
tree_unadopted_put(struct store_txn *txn, uint64_t dir, const struct slice *after)
{
	uint8_t bytes[sizeof(uint16_t) + LIMIT_NAME];
	struct buf b = schema_value(bytes, sizeof(bytes));

	if (after == NULL) {
		schema_del(txn, FAMILY_UNADOPTED, dir, 0);
		return;
	}
	buf_slice16(&b, *after);
	schema_put(txn, FAMILY_UNADOPTED, dir, 0, &b);
}

bool
tree_aside_get(struct store_txn *txn, uint64_t ino, uint64_t *ret_dir, struct slice *ret_name)
{
	struct reader r;

	if (ino == 0 || !schema_get(txn, FAMILY_ASIDE, ino, 0, &r))
		return false;
	*ret_dir = reader_u64(&r);
	*ret_name = reader_slice16(&r, LIMIT_NAME);
	return true;
}

void
tree_aside_put(struct store_txn *txn, uint64_t ino, uint64_t dir, struct slice name)
{
	uint8_t bytes[sizeof(dir) + sizeof(uint16_t) + LIMIT_NAME];
	struct buf b = schema_value(bytes, sizeof(bytes));

	if (name.len == 0) {
		schema_del(txn, FAMILY_ASIDE, ino, 0);
		return;
	}
	buf_u64(&b, dir);
	buf_slice16(&b, name);
	schema_put(txn, FAMILY_ASIDE, ino, 0, &b);
}

bool
tree_key_seed_get(struct store_txn *txn, uint64_t ino, struct key_counters *ret)
{
	struct reader r;

	if (!schema_get(txn, FAMILY_KEY_SEED, ino, 0, &r))
		return false;
	key_counters_get(&r, ret);
	return true;
}

void
tree_key_seed_put(struct store_txn *txn, uint64_t ino, const struct key_counters *seed)
{
	uint8_t bytes[KEY_COUNTERS_BYTES];
	struct buf b = schema_value(bytes, sizeof(bytes));

	if (seed == NULL) {
		schema_del(txn, FAMILY_KEY_SEED, ino, 0);
		return;
	}
	key_counters_put(&b, seed);
	schema_put(txn, FAMILY_KEY_SEED, ino, 0, &b);
}

void
tree_key_counters(struct store_txn *txn, const struct tree_key *k, struct key_counters *ret)
{
	struct key_children children = {0};
	struct key_counters seed;

	(void)tree_children_get(txn, k->dir, &children);
	*ret = (struct key_counters){.version = k->facts.version, .n_made = children.n_made,
	    .label_version = k->facts.label_version, .mark = k->facts.mark,
	    .is_null = k->facts.is_null};
	if (tree_key_seed_get(txn, k->dir != 0 ? k->dir : k->facts.value, &seed))
		key_counters_raise(ret, &seed);
}

bool
tree_is_sessions_dir(struct store_txn *txn, uint64_t dir)
{
	struct key_children children;
	struct slice name;
	uint64_t space;

	return tree_backlink_next(txn, dir, 0, SLICE_EMPTY, &space, &name) &&
	    (slice_eq(name, slice_str(KEY_SESSIONS)) || slice_eq(name, slice_str(KEY_LEASES))) &&
	    tree_parent(txn, space) == TREE_ROOT && tree_children_get(txn, space, &children);
}

/* ---- invariants ---- */

static bool
is_its_value(struct store_txn *txn, uint64_t dir, struct slice name, uint64_t value)
{
	struct slice had;
	struct attr a;
	uint64_t in;

	if (tree_lookup(txn, dir, name, &a) && !tree_is_pending(txn, a.ino) &&
	    (S_ISREG(a.mode) || (S_ISLNK(a.mode) && a.ino == value)))
		return a.ino == value;
	return value == 0 || (tree_node_get(txn, value, &a) &&
	    tree_aside_get(txn, value, &in, &had) && in == dir && slice_eq(had, name));
}

/* Each key is in a directory that is one, and is what has its name, or what was moved
 * aside from there. */
void
tree_check_keys(struct store_txn *txn, struct finding *f)
{
	struct slice name = SLICE_EMPTY;
	struct key_children children;
	struct tree_key k;
	uint64_t dir = 0;

	while (!f->bad && seek_key(txn, dir, name, &dir, &name, &k)) {
		bool sound = k.dir == 0 ?
		    k.facts.value != 0 && is_its_value(txn, dir, name, k.facts.value) :
		    tree_name_ino(txn, dir, name) == k.dir &&
			tree_children_get(txn, k.dir, &children) &&
			is_its_value(txn, k.dir, slice_str(KEY_VALUE), k.facts.value);

		if (!sound || (dir != TREE_ROOT && !tree_children_get(txn, dir, &children)))
			tree_found(f,
			    "a znode record in directory %" PRIu64 " does not match its file",
			    dir);
	}
}

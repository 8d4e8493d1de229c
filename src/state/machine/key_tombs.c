/*
 * key_tombs.c: what is remembered of deleted keys, so that restored keys continue their counters.
 *
 * A *tombstone* is found by the hash of the key's path, because a restore creates new inodes.
 * Only the newest LIMIT_KEY_TOMBS are kept.  Older ones are folded into one *floor*, the maximum
 * of their counters: a restore that reaches back so far skips numbers instead of reusing them.
 */
#include "config.h"

#include <sodium.h>

#include "machine/keys.h"
#include "tree/schema.h"

/* The first number of a key in FAMILY_KEY_TOMB. */
enum tomb_table {
	TOMB_STATE,    /* 0 -> struct tomb_state */
	TOMB_BY_PATH,  /* path hash -> struct tomb */
	TOMB_BY_ORDER, /* ordinal -> path hash */
	TOMB_ACL,      /* path hash modulo LIMIT_KEY_ACLS -> path hash, expiry time, ACL */
};

struct tomb {
	struct key_counters counters; /* the maximum over all keys that had the path */
	uint64_t ordinal;	      /* its place in TOMB_BY_ORDER */
	uint64_t created, deleted;    /* revisions of the last key that had the path */
};

struct tomb_state {
	struct key_counters floor;
	uint64_t n_tombs, last_ordinal;
	uint64_t floor_rev; /* the newest deletion that only the floor accounts for */
};

enum { ROW_BYTES = KEY_COUNTERS_BYTES + 3 * sizeof(uint64_t) };

/* Cryptographic, so that a client cannot choose a path that shares another's tombstone. */
static uint64_t
path_hash(const struct key_place *p)
{
	uint8_t hash[crypto_generichash_BYTES_MIN];
	struct reader r;

	(void)crypto_generichash(hash, sizeof(hash), (const uint8_t *)p->path, p->len, NULL, 0);
	reader_init(&r, slice_of(hash, sizeof(hash)));
	return reader_u64(&r);
}

static bool
tomb_get(struct store_txn *txn, uint64_t hash, struct tomb *ret)
{
	struct reader r;

	*ret = (struct tomb){0};
	if (!schema_get(txn, FAMILY_KEY_TOMB, TOMB_BY_PATH, hash, &r))
		return false;
	key_counters_get(&r, &ret->counters);
	ret->ordinal = reader_u64(&r);
	ret->created = reader_u64(&r);
	ret->deleted = reader_u64(&r);
	return true;
}

static void
tomb_put(struct store_txn *txn, uint64_t hash, const struct tomb *t)
{
	uint8_t bytes[ROW_BYTES];
	struct buf b = schema_value(bytes, sizeof(bytes));

	key_counters_put(&b, &t->counters);
	buf_u64(&b, t->ordinal);
	buf_u64(&b, t->created);
	buf_u64(&b, t->deleted);
	schema_put(txn, FAMILY_KEY_TOMB, TOMB_BY_PATH, hash, &b);
	schema_put_number(txn, FAMILY_KEY_TOMB, TOMB_BY_ORDER, t->ordinal, hash);
}

static struct tomb_state
tomb_state_get(struct store_txn *txn)
{
	struct tomb_state state = {0};
	struct reader r;

	if (schema_get(txn, FAMILY_KEY_TOMB, TOMB_STATE, 0, &r)) {
		key_counters_get(&r, &state.floor);
		state.n_tombs = reader_u64(&r);
		state.last_ordinal = reader_u64(&r);
		state.floor_rev = reader_u64(&r);
	}
	return state;
}

static void
tomb_state_put(struct store_txn *txn, const struct tomb_state *state)
{
	uint8_t bytes[ROW_BYTES];
	struct buf b = schema_value(bytes, sizeof(bytes));

	key_counters_put(&b, &state->floor);
	buf_u64(&b, state->n_tombs);
	buf_u64(&b, state->last_ordinal);
	buf_u64(&b, state->floor_rev);
	schema_put(txn, FAMILY_KEY_TOMB, TOMB_STATE, 0, &b);
}

static void
tomb_evict_oldest(struct store_txn *txn, struct tomb_state *state)
{
	struct slice key, value;
	uint64_t ordinal, hash;
	struct tomb oldest;
	struct key k;

	if (!store_seek(txn, schema_prefix(&k, FAMILY_KEY_TOMB, 1, TOMB_BY_ORDER, 0), true, &key,
	    &value) || !schema_parse(key, FAMILY_KEY_TOMB, NULL, &ordinal, NULL))
		return;
	hash = schema_get_number(txn, FAMILY_KEY_TOMB, TOMB_BY_ORDER, ordinal);
	(void)tomb_get(txn, hash, &oldest);
	schema_del(txn, FAMILY_KEY_TOMB, TOMB_BY_ORDER, ordinal);
	schema_del(txn, FAMILY_KEY_TOMB, TOMB_BY_PATH, hash);
	key_counters_raise(&state->floor, &oldest.counters);
	state->floor_rev = oldest.deleted;
	state->n_tombs--;
}

/* install(1), and mv(1) from another file system, unlink a file before they replace it. */
static void
remember_acl(struct machine_step *s, uint64_t hash, struct slice acl)
{
	uint8_t bytes[2 * sizeof(uint64_t) + LIMIT_XATTR_VALUE];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, hash);
	buf_u64(&b, s->lived_ns + LIMIT_KEY_ACL_S * UINT64_C(1000000000));
	if (acl.len != 0)
		buf_raw(&b, acl.ptr, acl.len);
	schema_put(s->txn, FAMILY_KEY_TOMB, TOMB_ACL, hash % LIMIT_KEY_ACLS, &b);
}

bool
key_tomb_take_acl(struct machine_step *s, const struct key_place *p, struct slice *ret_acl,
    uint8_t ret[LIMIT_XATTR_VALUE])
{
	uint64_t hash = path_hash(p);
	struct reader r;
	bool found;

	if (!schema_get(s->txn, FAMILY_KEY_TOMB, TOMB_ACL, hash % LIMIT_KEY_ACLS, &r) ||
	    reader_u64(&r) != hash)
		return false;
	found = reader_u64(&r) >= s->lived_ns && reader_left(&r) <= LIMIT_XATTR_VALUE;
	if (found)
		*ret_acl = slice_copy(ret, reader_rest(&r));
	schema_del(s->txn, FAMILY_KEY_TOMB, TOMB_ACL, hash % LIMIT_KEY_ACLS);
	return found;
}

/* An open znode that is replaced below a protected one must not inherit that ACL. */
static bool
would_inherit_acl(struct machine_step *s, const struct key_place *p)
{
	struct slice acl;

	return step_level(s, LEVEL_ZNODE_ACL) &&
	    tree_xattr_get(s->txn, p->dir, slice_str(key_label_names[LABEL_ACL]), &acl);
}

void
key_tomb_add(struct machine_step *s, const struct key_place *p, const struct tree_key *k)
{
	struct tomb tomb = {.created = k->facts.created, .deleted = s->rev}, old;
	const bool is_flat = place_flat_space(p) != NULL;
	struct tomb_state state;
	uint64_t hash;

	if (!step_level(s, LEVEL_ZNODE) || k->facts.lease != 0 ||
	    tree_is_sessions_dir(s->txn, p->dir))
		return;
	hash = path_hash(p);
	if (!is_flat && s->c->kind == COMMAND_unlink &&
	    (k->labels[LABEL_ACL].len > 0 || would_inherit_acl(s, p)))
		remember_acl(s, hash, k->labels[LABEL_ACL]);
	if (is_flat)
		tomb.counters.version = k->facts.version;
	else
		tree_key_counters(s->txn, k, &tomb.counters);
	if (key_counters_are_zero(&tomb.counters))
		return;
	state = tomb_state_get(s->txn);
	if (tomb_get(s->txn, hash, &old))
		schema_del(s->txn, FAMILY_KEY_TOMB, TOMB_BY_ORDER, old.ordinal);
	else if (++state.n_tombs > LIMIT_KEY_TOMBS)
		tomb_evict_oldest(s->txn, &state);
	key_counters_raise(&tomb.counters, &old.counters);
	tomb.ordinal = ++state.last_ordinal;
	tomb_put(s->txn, hash, &tomb);
	tomb_state_put(s->txn, &state);
}

/* The revision that the command restores; UINT64_MAX if it is not a restore. */
static uint64_t
restored_rev(const struct command *c)
{
	struct slice path;
	struct reader r;
	uint64_t rev;

	reader_init(&r, c->data);
	if (c->kind == COMMAND_restore && (c->flags & RESTORE_EXPECT))
		(void)restore_next(&r, &rev, &path); /* skips the precondition */
	return c->kind == COMMAND_restore && restore_next(&r, &rev, &path) > 0 ? rev : UINT64_MAX;
}

struct key_counters
key_tomb_counters(struct machine_step *s, const struct key_place *p, uint64_t created)
{
	uint64_t rev = restored_rev(s->c);
	struct tomb_state state;
	struct tomb tomb;

	if (created != s->rev && created <= rev)
		return (struct key_counters){0};
	if (tomb_get(s->txn, path_hash(p), &tomb) && tomb.created <= rev && rev < tomb.deleted)
		return tomb.counters;
	/* This is not the deleted key itself, so it must not get that key's TTL. */
	tomb.counters.mark = 0;
	tomb.counters.is_null = false;
	state = tomb_state_get(s->txn);
	if (rev < state.floor_rev)
		key_counters_raise(&tomb.counters, &state.floor);
	return tomb.counters;
}

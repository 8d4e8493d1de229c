/*
 * key_tombs.c: what is remembered of deleted keys, so that restored keys continue their counters,
 * and a znode whose file is removed and written again keeps its ACL.
 *
 * A *tombstone* is found by the hash of the key's path, because a restore creates new inodes.
 * Only the newest LIMIT_KEY_TOMBS are kept.  Older ones are folded into one *floor*, the maximum
 * of their counters: a restore that reaches back so far skips numbers instead of reusing them.
 */
#include "config.h"

#include <assert.h>
#include <sodium.h>

#include "machine/keys.h"
#include "tree/schema.h"

/* The first number of a key in FAMILY_KEY_TOMB. */
enum tomb_table {
	TOMB_STATE,    /* 0 -> struct tomb_state */
	TOMB_BY_PATH,  /* path hash -> struct tomb */
	TOMB_BY_ORDER, /* ordinal -> path hash */
	TOMB_ACL_SLOT, /* path hash modulo ACL_SLOTS -> path hash, expiry time, ACL */
};

/* Only entries from before LEVEL_TOMB_ACL fill the slots. */
enum { ACL_SLOTS = 4096, ACL_SLOT_S = 600 };

struct tomb {
	struct key_counters counters; /* the maximum over all keys that had the path */
	uint64_t ordinal;	      /* its place in TOMB_BY_ORDER */
	uint64_t created, deleted;    /* revisions of the last key that had the path */
	bool has_acl;		      /* the next file with the path gets `acl' */
	struct slice acl;	      /* borrowed from the store; empty: the open ACL */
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
	ret->has_acl = reader_left(&r) > 0 && reader_u8(&r) != 0;
	ret->acl = reader_rest(&r);
	return true;
}

static void
tomb_put(struct store_txn *txn, uint64_t hash, const struct tomb *t)
{
	uint8_t bytes[ROW_BYTES + 1 + LIMIT_XATTR_VALUE];
	struct buf b = schema_value(bytes, sizeof(bytes));

	key_counters_put(&b, &t->counters);
	buf_u64(&b, t->ordinal);
	buf_u64(&b, t->created);
	buf_u64(&b, t->deleted);
	if (t->has_acl)
		buf_u8(&b, 1);
	if (t->has_acl && t->acl.len != 0)
		buf_raw(&b, t->acl.ptr, t->acl.len);
	assert(buf_error(&b) == 0);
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

static void
acl_slot_put(struct machine_step *s, uint64_t hash, struct slice acl)
{
	uint8_t bytes[2 * sizeof(uint64_t) + LIMIT_XATTR_VALUE];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, hash);
	buf_u64(&b, s->lived_ns + ACL_SLOT_S * UINT64_C(1000000000));
	if (acl.len != 0)
		buf_raw(&b, acl.ptr, acl.len);
	schema_put(s->txn, FAMILY_KEY_TOMB, TOMB_ACL_SLOT, hash % ACL_SLOTS, &b);
}

static bool
acl_slot_take(struct machine_step *s, uint64_t hash, struct slice *ret_acl,
    uint8_t ret[LIMIT_XATTR_VALUE])
{
	struct reader r;
	bool found;

	if (!schema_get(s->txn, FAMILY_KEY_TOMB, TOMB_ACL_SLOT, hash % ACL_SLOTS, &r) ||
	    reader_u64(&r) != hash)
		return false;
	found = reader_u64(&r) >= s->lived_ns && reader_left(&r) <= LIMIT_XATTR_VALUE;
	if (found)
		*ret_acl = slice_copy(ret, reader_rest(&r));
	schema_del(s->txn, FAMILY_KEY_TOMB, TOMB_ACL_SLOT, hash % ACL_SLOTS);
	return found;
}

/* True if the path's tombstone had an ACL.  Unless `ret' is NULL, that ACL is copied there. */
static bool
tomb_remove_acl(struct store_txn *txn, uint64_t hash, struct slice *ret_acl, uint8_t *ret)
{
	struct tomb tomb;

	if (!tomb_get(txn, hash, &tomb) || !tomb.has_acl || tomb.acl.len > LIMIT_XATTR_VALUE)
		return false;
	if (ret != NULL)
		*ret_acl = slice_copy(ret, tomb.acl);
	tomb.has_acl = false;
	tomb_put(txn, hash, &tomb);
	return true;
}

bool
key_tomb_take_acl(struct machine_step *s, const struct key_place *p, struct slice *ret_acl,
    uint8_t ret[LIMIT_XATTR_VALUE])
{
	const uint64_t hash = path_hash(p);
	const bool in_slot = acl_slot_take(s, hash, ret_acl, ret);

	return tomb_remove_acl(s->txn, hash, ret_acl, ret) || in_slot;
}

/* An open znode that is replaced below a protected one must not inherit that ACL. */
static bool
would_inherit_acl(struct machine_step *s, const struct key_place *p)
{
	struct slice acl;

	return step_level(s, LEVEL_ZNODE_ACL) &&
	    tree_xattr_get(s->txn, p->dir, slice_str(key_label_names[LABEL_ACL]), &acl);
}

/*
 * install(1), mv(1) from another file system and deployments remove a file before they replace it.
 * A client's deletion ends the ACL, as in ZooKeeper.
 */
static bool
keeps_acl(struct machine_step *s, const struct key_place *p, struct slice acl)
{
	if (s->c->kind == COMMAND_unlink)
		return acl.len > 0 || would_inherit_acl(s, p);
	return acl.len > 0 && s->c->kind != COMMAND_deal && step_level(s, LEVEL_TOMB_ACL);
}

void
key_tomb_add(struct machine_step *s, const struct key_place *p, const struct tree_key *k)
{
	struct tomb tomb = {.created = k->facts.created, .deleted = s->rev}, old;
	const bool is_flat = place_flat_space(p) != NULL;
	uint8_t acl[LIMIT_XATTR_VALUE];
	struct tomb_state state;
	uint64_t hash;

	if (!step_level(s, LEVEL_ZNODE) || k->facts.lease != 0 ||
	    tree_is_sessions_dir(s->txn, p->dir))
		return;
	hash = path_hash(p);
	if (!is_flat && keeps_acl(s, p, k->labels[LABEL_ACL])) {
		assert(k->labels[LABEL_ACL].len <= sizeof(acl));
		tomb.acl = slice_copy(acl, k->labels[LABEL_ACL]);
		tomb.has_acl = step_level(s, LEVEL_TOMB_ACL);
		if (!tomb.has_acl)
			acl_slot_put(s, hash, tomb.acl);
	}
	if (is_flat)
		tomb.counters.version = k->facts.version;
	else
		tree_key_counters(s->txn, k, &tomb.counters);
	if (key_counters_are_zero(&tomb.counters) && !tomb.has_acl) {
		(void)tomb_remove_acl(s->txn, hash, NULL, NULL);
		return;
	}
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

/*
 * snapshot.c: a long read of one state, in many short transactions.  See store_snapshot().
 *
 * Before each commit, the writer saves the old value of every key that the commit changes for
 * the first time.  The reader prefers a saved value to the database's, and so sees the original
 * state through any later transaction.
 *
 * The reader may run at the lowest priority, so the writer never waits for it.  The saved values
 * are in a skip list that only grows: the writer links a complete node with atomic stores, and
 * the reader needs no lock.
 *
 * When the saved values reach their limit, the writer saves no more and gives the reader a
 * transaction to keep.  The snapshot then costs what an ordinary reader does, and never fails.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>
#include <stdalign.h>
#include <stdlib.h>

#include "base/container.h"
#include "base/reader.h"
#include "store/store_internal.h"

enum {
	LEVELS = 12, /* each has a quarter of the nodes of the level below */
	CHUNK_BYTES = 256 << 10,
};

struct saved_value {
	struct slice key, value; /* stored after `next' */
	bool present;
	_Atomic(struct saved_value *) next[]; /* by level */
};

struct chunk {
	struct chunk *older;
	size_t used, size;
	alignas(max_align_t) uint8_t bytes[];
};

struct snapshot {
	struct store_txn base;
	atomic_uint n_owners; /* the reader, and the store's list */
	_Atomic(struct saved_value *) first[LEVELS];
	atomic_uint_fast64_t passed; /* keys with a smaller key_rank() are not read any more */
	/* NULL, or the writer's transaction for the reader to keep, or &base once the reader has
	 * taken that transaction or has ended. */
	_Atomic(struct store_txn *) handed;
	/* The reader's. */
	struct store_txn *txn;
	enum { TXN_OPEN, TXN_PAUSED, TXN_KEPT } state;
	/* The writer's. */
	struct snapshot *next; /* in the store's list */
	bool (*ignores)(struct slice key);
	struct chunk *chunks;
	size_t chunk_bytes;
	uint64_t n_saved;
};

/* Orders keys by their first eight bytes. */
static uint64_t
key_rank(struct slice key)
{
	uint64_t rank = 0;

	for (size_t i = 0; i < sizeof(rank); i++)
		rank = rank << 8 | (i < key.len ? ((const uint8_t *)key.ptr)[i] : 0);
	return rank;
}

/* The first saved key at or after `from'.  ret_links: where a node before it is linked. */
static struct saved_value *
find_saved(struct snapshot *s, struct slice from, bool after,
    _Atomic(struct saved_value *) **ret_links)
{
	_Atomic(struct saved_value *) *links = s->first;
	struct saved_value *v = NULL;

	for (unsigned level = LEVELS; level-- > 0;) {
		while ((v = atomic_load(&links[level])) != NULL &&
		    slice_cmp(v->key, from) < (after ? 1 : 0))
			links = v->next;
		if (ret_links != NULL)
			ret_links[level] = &links[level];
	}
	return v;
}

static void
snapshot_leave(struct snapshot *s)
{
	struct chunk *c;

	if (atomic_fetch_sub(&s->n_owners, 1) != 1)
		return;
	while ((c = s->chunks) != NULL) {
		s->chunks = c->older;
		free(c);
	}
	free(s);
}

/* ---- the reader ---- */

/* The order matters: if the writer has handed nothing over after the transaction was resumed,
 * it has saved all changes that the transaction sees. */
static int
resume_reading(struct snapshot *s)
{
	int err;

	if (s->state != TXN_PAUSED)
		return 0;
	err = s->txn->ops->resume(s->txn);
	s->state = TXN_OPEN;
	if (atomic_load(&s->handed) == NULL)
		return err;
	store_abort(s->txn);
	s->txn = atomic_exchange(&s->handed, &s->base);
	s->state = TXN_KEPT;
	return s->txn->error;
}

static int
snapshot_get(struct store_txn *base, struct slice key, struct slice *ret)
{
	struct snapshot *s = container_of(base, struct snapshot, base);
	const struct saved_value *v;
	int err = resume_reading(s);

	assert(key_rank(key) >= atomic_load(&s->passed));
	assert(s->ignores == NULL || !s->ignores(key));
	if (err != 0)
		return err;
	v = find_saved(s, key, false, NULL);
	if (v == NULL || !slice_eq(v->key, key))
		return s->txn->ops->get(s->txn, key, ret);
	*ret = v->value;
	return v->present ? 0 : -ENOENT;
}

static int
snapshot_seek(struct store_txn *base, struct slice from, bool after, struct slice *ret_key,
    struct slice *ret_value)
{
	struct snapshot *s = container_of(base, struct snapshot, base);
	const struct saved_value *v;
	int err = resume_reading(s);

	assert(key_rank(from) >= atomic_load(&s->passed));
	if (err != 0)
		return err;
	for (;; from = v->key, after = true) {
		err = s->txn->ops->seek(s->txn, from, after, ret_key, ret_value);
		if (err != 0 && err != -ENOENT)
			return err;
		v = find_saved(s, from, after, NULL);
		if (v == NULL || (err == 0 && slice_cmp(*ret_key, v->key) < 0))
			return err;
		if (v->present) {
			*ret_key = v->key;
			*ret_value = v->value;
			return 0;
		}
	}
}

static int
snapshot_seek_back(struct store_txn *base, struct slice before, struct slice *ret_key,
    struct slice *ret_value)
{
	return -EOPNOTSUPP;
}

static void
snapshot_abort(struct store_txn *base)
{
	struct snapshot *s = container_of(base, struct snapshot, base);
	struct store_txn *handed = atomic_exchange(&s->handed, base);

	if (handed != base)
		store_abort(handed);
	store_abort(s->txn);
	snapshot_leave(s);
}

static const struct store_ops snapshot_ops = {
    .abort = snapshot_abort,
    .get = snapshot_get,
    .seek = snapshot_seek,
    .seek_back = snapshot_seek_back,
};

struct store_txn *
store_snapshot(struct store *store, bool (*ignores)(struct slice key))
{
	struct store_txn *txn = store_begin(store, STORE_READ);
	uint8_t digest[STORE_DIGEST_LEN];
	struct snapshot *s;

	/* An ordinary reader sees the same. */
	if (txn->error != 0 || txn->ops->pause == NULL || (s = calloc(1, sizeof(*s))) == NULL)
		return txn;
	s->base.store = store;
	s->base.ops = &snapshot_ops;
	s->base.mode = STORE_READ;
	s->txn = txn;
	s->ignores = ignores;
	atomic_store(&s->n_owners, 2);
	s->next = store->snapshots;
	store->snapshots = s;
	s->base.careful = true;
	store_digest(&s->base, digest); /* loads it, for after store_release_before() */
	s->base.careful = false;
	store_release(&s->base);
	return &s->base;
}

void
store_release(struct store_txn *t)
{
	struct snapshot *s;

	store_drop_memo(t);
	if (t->ops != &snapshot_ops)
		return;
	s = container_of(t, struct snapshot, base);
	if (s->state == TXN_OPEN) {
		s->txn->ops->pause(s->txn);
		s->state = TXN_PAUSED;
	}
}

void
store_release_before(struct store_txn *t, struct slice key)
{
	if (t->ops == &snapshot_ops)
		atomic_store(&container_of(t, struct snapshot, base)->passed, key_rank(key));
	store_release(t);
}

/* ---- the writer ---- */

/* NULL: the limit is reached, or there is no memory. */
static void *
allocate(struct snapshot *s, size_t len)
{
	struct chunk *c = s->chunks;

	len = roundup(len, alignof(max_align_t));
	if (c == NULL || c->size - c->used < len) {
		size_t size = MAX(len, CHUNK_BYTES);

		if (s->chunk_bytes + size > SNAPSHOT_BYTES_MAX ||
		    (c = malloc(sizeof(*c) + size)) == NULL)
			return NULL;
		*c = (struct chunk){.older = s->chunks, .size = size};
		s->chunks = c;
		s->chunk_bytes += size;
	}
	c->used += len;
	return c->bytes + c->used - len;
}

/* Each level more is a quarter as likely.  The heights do not depend on the keys. */
static unsigned
next_height(struct snapshot *s)
{
	uint64_t random = ++s->n_saved * UINT64_C(0x9e3779b97f4a7c15);

	return MIN(1 + (unsigned)__builtin_clzll(random | 1) / 2, LEVELS);
}

/* False: it could not be saved. */
static bool
save_key(struct snapshot *s, struct store_txn *before, struct slice key)
{
	_Atomic(struct saved_value *) *links[LEVELS];
	struct slice value = SLICE_EMPTY;
	struct saved_value *v;
	unsigned height;
	int err;

	if (key_rank(key) < atomic_load(&s->passed) || (s->ignores != NULL && s->ignores(key)))
		return true;
	v = find_saved(s, key, false, links);
	if (v != NULL && slice_eq(v->key, key))
		return true;
	err = before->ops->get(before, key, &value);
	if (err != 0 && err != -ENOENT)
		return false;
	height = next_height(s);
	v = allocate(s, sizeof(*v) + height * sizeof(*v->next) + key.len + value.len);
	if (v == NULL)
		return false;
	v->present = err == 0;
	v->key = slice_copy((void *)&v->next[height], key);
	v->value = slice_copy((uint8_t *)&v->next[height] + key.len, value);
	for (unsigned level = 0; level < height; level++) {
		atomic_init(&v->next[level], atomic_load(links[level]));
		atomic_store(links[level], v);
	}
	return true;
}

/* False: the snapshot needs the writer no more. */
static bool
save_changes(struct snapshot *s, struct store *store)
{
	struct store_txn *before, *none = NULL;
	struct reader keys;
	bool saved;

	if (atomic_load(&s->handed) != NULL)
		return false;
	before = store_begin(store, STORE_READ);
	saved = before->error == 0;
	for (reader_init(&keys, buf_slice(&store->changed)); saved && reader_left(&keys) > 0;)
		saved = save_key(s, before, reader_slice16(&keys, STORE_KEY_MAX));
	if (saved || !atomic_compare_exchange_strong(&s->handed, &none, before))
		store_abort(before);
	return saved;
}

void
snapshots_save(struct store *store)
{
	struct snapshot **link = &store->snapshots, *s;

	while ((s = *link) != NULL) {
		if (save_changes(s, store)) {
			link = &s->next;
			continue;
		}
		*link = s->next;
		snapshot_leave(s);
	}
}

void
snapshots_detach(struct store *store)
{
	struct snapshot *s;

	while ((s = store->snapshots) != NULL) {
		store->snapshots = s->next;
		snapshot_leave(s);
	}
}

/*
 * next.c: another store, with what a checkpoint has, beside the one in use.
 *
 * A thread fills it and notes the keys that differ, so that the loop has only those to
 * look at.  Files and directories that the old tree hadn't are told of by the name
 * through which it is led to them: what is below was never seen here.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "replica/replica_internal.h"
#include "tree/schema.h"
#include "tree/tree.h"

/* Keys and values in their order. */
struct pairs {
	struct store_txn *txn;
	struct slice key, value; /* borrowed until the transaction ends */
	bool more;
};

static int load_archive(struct replica_next *);
static int compare_stores(struct replica_next *);
static void pairs_begin(struct pairs *, struct store_txn *);
static void pairs_next(struct pairs *);
static int pairs_cmp(const struct pairs *, const struct pairs *);
static bool concerns_watchers(struct replica_next *, const struct pairs *old,
    const struct pairs *new, int cmp);
static bool had_node(struct store_txn *, uint64_t ino);

int
replica_next_open(struct replica *r, struct archive *a,
    struct replica_next **ret)
{
	const struct archive_header *header = archive_header(a);
	struct replica_next *n = calloc(1, sizeof(*n));

	if (n == NULL)
		return -ENOMEM;
	replica_path(r, "store.next", n->path);
	n->archive = a;
	n->index = header->index;
	n->rev = header->rev;
	buf_init(&n->differ, LIMIT_TREE_INODES * 2 * STORE_KEY_MAX);
	(void)replica_next_ready(r, n);
	*ret = n;
	return 0;
}

bool
replica_next_ready(struct replica *r, struct replica_next *n)
{
	replica_publish(r);
	if (n->old != NULL && n->since == r->index)
		return true;
	store_abort(n->old);
	n->old = store_begin(r->store, STORE_READ);
	n->since = r->index;
	return false;
}

int
replica_next_fill(struct replica_next *n)
{
	int err = n->store == NULL ? load_archive(n) : 0;

	return err != 0 ? err : compare_stores(n);
}

void
replica_next_stop(struct replica_next *n)
{
	atomic_store(&n->progress.stop, true);
}

void
replica_next_free(struct replica_next *n)
{
	if (n == NULL)
		return;
	store_abort(n->old);
	if (n->store != NULL) {
		store_close(n->store);
		(void)store_remove_lmdb(n->path);
	}
	buf_fini(&n->differ);
	free(n);
}

static int
load_archive(struct replica_next *n)
{
	struct store *s;
	int err = store_remove_lmdb(n->path);

	if (err == 0)
		err = store_open_lmdb(n->path, LIMIT_MAP_BYTES, &s);
	if (err != 0)
		return err;
	n->store = s;
	return archive_load(n->archive, s, &n->progress);
}

static int
compare_stores(struct replica_next *n)
{
	struct store_txn *txn = store_begin(n->store, STORE_READ);
	struct pairs old, new;
	int cmp, err;

	store_careful(n->old);
	store_careful(txn);
	buf_reset(&n->differ);
	pairs_begin(&old, n->old);
	pairs_begin(&new, txn);
	while ((old.more || new.more) && !atomic_load(&n->progress.stop)) {
		cmp = pairs_cmp(&old, &new);
		if ((cmp != 0 || !slice_eq(old.value, new.value)) &&
		    concerns_watchers(n, &old, &new, cmp))
			buf_slice16(&n->differ, cmp <= 0 ? old.key : new.key);
		if (cmp <= 0)
			pairs_next(&old);
		if (cmp >= 0)
			pairs_next(&new);
	}
	err = store_error(n->old) != 0 ? store_error(n->old) : store_error(txn);
	store_abort(txn);
	if (atomic_load(&n->progress.stop))
		return -ECANCELED;
	return err != 0 ? err : buf_error(&n->differ);
}

static void
pairs_begin(struct pairs *p, struct store_txn *txn)
{
	static const uint8_t first = STORE_REPLICATED;

	p->txn = txn;
	p->more = store_seek(txn, slice_of(&first, 1), false, &p->key, &p->value);
}

static void
pairs_next(struct pairs *p)
{
	p->more = store_seek(p->txn, p->key, true, &p->key, &p->value);
}

/* Who has come to its end is behind everybody. */
static int
pairs_cmp(const struct pairs *a, const struct pairs *b)
{
	if (!a->more || !b->more)
		return b->more - a->more;
	return slice_cmp(a->key, b->key);
}

static bool
concerns_watchers(struct replica_next *n, const struct pairs *old, const struct pairs *new,
    int cmp)
{
	struct slice key = cmp <= 0 ? old->key : new->key, name;
	struct tree_name led;
	uint64_t a;

	if (schema_parse(key, FAMILY_NODE, &a, NULL, NULL))
		return cmp <= 0;
	if (!schema_parse(key, FAMILY_NAME, &a, NULL, &name))
		return false;
	return cmp <= 0 || had_node(n->old, a) ||
	    (tree_name_get(new->txn, a, name, &led) && had_node(n->old, led.ino));
}

/* A tree that is empty has not even a root, but its kernel has. */
static bool
had_node(struct store_txn *txn, uint64_t ino)
{
	struct attr attr;

	return ino == TREE_ROOT || tree_node_get(txn, ino, &attr);
}

/*
 * check_locks.c: the invariants of locks and lifetimes.
 *
 * - Holders don't conflict, and what one owner holds doesn't overlap.
 * - Who waits is blocked, by a holder or by someone who came earlier and
 *   doesn't wait for him.
 * - Locks belong to sessions that exist, or have a delay and an index of it.
 * - No ordinal, token or count is more than the tree's or the node's.
 * - Lives belong to nodes and sessions that exist; what is doomed has a lock
 *   on it or names in it.  Linked names with a life exist.
 */
#include "config.h"

#include "tree/tree.h"

#include <sys/stat.h>

#include <inttypes.h>

#include "tree/schema.h"

struct lock_tally {
	struct store_txn *txn;
	struct tree_locks all;
	uint64_t n, n_delayed, n_owned; /* counted */
	struct finding *f;
};

static void check_node_locks(struct lock_tally *, uint64_t node);
static void check_row(struct lock_tally *, uint64_t node, const struct tree_lock *);
static void check_pair(struct lock_tally *, uint64_t node, const struct tree_lock *,
    const struct tree_lock *);
static void check_waiter(struct lock_tally *, uint64_t node,
    const struct tree_lock *);
static bool owner_blocks(struct lock_tally *, uint64_t node,
    const struct tree_lock *waiter, const struct tree_lock *owner);
static void check_counts(struct lock_tally *);
static uint64_t count_keys(struct lock_tally *, enum family, struct slice name);
static void check_tokens(struct lock_tally *);
static void check_lives(struct lock_tally *);
static void check_name_lives(struct lock_tally *);
static void check_life_counts(struct lock_tally *);

void
tree_check_locks(struct store_txn *txn, struct finding *f)
{
	struct lock_tally c = {.txn = txn, .f = f};
	uint64_t node = 0;

	tree_locks_get(txn, &c.all);
	while (!f->bad && tree_lock_node_next(txn, node, &node))
		check_node_locks(&c, node);
	check_counts(&c);
	check_tokens(&c);
	check_lives(&c);
	check_name_lives(&c);
	check_life_counts(&c);
}

static void
check_node_locks(struct lock_tally *c, uint64_t node)
{
	struct tree_lock l, other;

	for (uint64_t i = 0; tree_lock_next(c->txn, node, i, &l);
	    i = l.ordinal) {
		check_row(c, node, &l);
		if (l.waits) {
			check_waiter(c, node, &l);
			continue;
		}
		for (uint64_t k = l.ordinal;
		    tree_lock_next(c->txn, node, k, &other);
		    k = other.ordinal) {
			if (!other.waits)
				check_pair(c, node, &l, &other);
		}
	}
}

static void
check_row(struct lock_tally *c, uint64_t node, const struct tree_lock *l)
{
	struct reader nothing;
	bool indexed = schema_get(c->txn, FAMILY_LOCK_DELAY, node, l->ordinal, &nothing);

	c->n++;
	c->n_delayed += l->delay_ms != 0;
	if (l->ordinal > c->all.ordinal || l->start > l->end)
		tree_found(c->f,
		    "a lock on inode %" PRIu64 " has an invalid sequence number or range", node);
	if (!l->waits && (l->token == 0 ||
	    l->token > tree_lock_token(c->txn, node)))
		tree_found(c->f, "a lock on inode %" PRIu64 " has an invalid fencing token",
		    node);
	if (l->delay_ms != 0 ? l->session != 0 || l->waits || !indexed :
	    indexed || !tree_session_exists(c->txn, l->session))
		tree_found(c->f, "a lock on inode %" PRIu64 " has no valid owner", node);
}

static void
check_pair(struct lock_tally *c, uint64_t node, const struct tree_lock *a,
    const struct tree_lock *b)
{
	if (tree_locks_conflict(a, b))
		tree_found(c->f, "two locks held on inode %" PRIu64 " conflict", node);
	if (tree_locks_same_owner(a, b) && a->is_flock == b->is_flock &&
	    a->start <= b->end && b->start <= a->end)
		tree_found(c->f, "one owner holds overlapping locks on inode %" PRIu64, node);
}

static void
check_waiter(struct lock_tally *c, uint64_t node, const struct tree_lock *w)
{
	struct tree_lock l;

	for (uint64_t i = 0; tree_lock_next(c->txn, node, i, &l);
	    i = l.ordinal) {
		if (tree_locks_conflict(&l, w) && (!l.waits ||
		    (l.ordinal < w->ordinal && !owner_blocks(c, node, &l, w))))
			return;
	}
	tree_found(c->f, "a lock request on inode %" PRIu64 " is queued although nothing blocks it",
	    node);
}

static bool
owner_blocks(struct lock_tally *c, uint64_t node, const struct tree_lock *waiter,
    const struct tree_lock *owner)
{
	struct tree_lock l;

	for (uint64_t i = 0; tree_lock_next(c->txn, node, i, &l);
	    i = l.ordinal) {
		if (!l.waits && tree_locks_same_owner(&l, owner) &&
		    tree_locks_conflict(&l, waiter))
			return true;
	}
	return false;
}

static void
check_counts(struct lock_tally *c)
{
	uint64_t n_guards = count_keys(c, FAMILY_XATTR, slice_str("gov.guard"));

	if (c->n != c->all.n || n_guards != c->all.n_guards ||
	    c->n_delayed != count_keys(c, FAMILY_LOCK_DELAY, SLICE_EMPTY))
		tree_found(c->f, "found %" PRIu64 " locks, %" PRIu64 " gov.guard attributes and "
		    "%" PRIu64 " lock delays, which does not match the stored counts",
		    c->n, n_guards, c->n_delayed);
}

/* Of a family, those with that name, which may be none. */
static uint64_t
count_keys(struct lock_tally *c, enum family family, struct slice name)
{
	uint8_t copy[STORE_KEY_MAX];
	struct slice key, value, found;
	uint64_t n = 0;
	struct key k;

	key = schema_prefix(&k, family, 0, 0, 0);
	while (store_seek(c->txn, key, true, &key, &value) &&
	    schema_parse(key, family, NULL, NULL, &found)) {
		n += slice_eq(found, name);
		key = slice_copy(copy, key);
	}
	return n;
}

static void
check_tokens(struct lock_tally *c)
{
	uint64_t node = 0;
	struct reader token;
	struct tree_lock l;
	struct attr a;

	while (schema_next(c->txn, FAMILY_LOCK_TOKEN, node, &node, &token)) {
		if (tree_lock_token(c->txn, node) > c->all.token)
			tree_found(c->f, "the fencing token of inode %" PRIu64 " is higher than "
			    "the last one issued",
			    node);
		if (!tree_node_get(c->txn, node, &a) &&
		    !tree_lock_next(c->txn, node, 0, &l))
			tree_found(c->f, "a fencing token refers to missing inode %" PRIu64, node);
	}
}

static void
check_lives(struct lock_tally *c)
{
	struct tree_life life;
	struct tree_lock l;
	uint64_t ino = 0;
	struct attr a;

	while (tree_life_next(c->txn, ino, &ino, &life)) {
		c->n_owned += life.session != 0;
		if (!tree_node_get(c->txn, ino, &a)) {
			tree_found(c->f, "an ephemeral or TTL file record refers to missing inode "
			    "%" PRIu64, ino);
			return;
		}
		if (life.session != 0 &&
		    !tree_session_exists(c->txn, life.session))
			tree_found(c->f, "ephemeral inode %" PRIu64 " has outlived its session",
			    ino);
		if (life.doomed && !tree_lock_next(c->txn, ino, 0, &l) &&
		    (!S_ISDIR(a.mode) || tree_dir_empty(c->txn, ino)))
			tree_found(c->f, "expired inode %" PRIu64 " should have been deleted", ino);
		if ((life.kind == LIFE_TTL) != (life.ttl_ms != 0) ||
		    (life.doomed && life.session != 0) ||
		    (life.kind == LIFE_WITH ? !tree_node_get(c->txn, life.with, &a) :
		    life.kind >= LIFE_SESSION && !S_ISDIR(a.mode) &&
		    !life.doomed && life.session == 0))
			tree_found(c->f, "inode %" PRIu64 " has an invalid gov.lifetime record",
			    ino);
	}
}

static void
check_name_lives(struct lock_tally *c)
{
	uint8_t copy[LIMIT_NAME];
	struct slice name = SLICE_EMPTY;
	uint64_t dir = 0, session;
	struct tree_name n;

	while (tree_name_life_next(c->txn, dir, name, &dir, &name,
	    &session)) {
		name = slice_copy(copy, name);
		c->n_owned++;
		if (!tree_name_get(c->txn, dir, name, &n) ||
		    !tree_session_exists(c->txn, session))
			tree_found(c->f, "an ephemeral hard link in directory %" PRIu64 " has no "
			    "entry or no session",
			    dir);
	}
}

static void
check_life_counts(struct lock_tally *c)
{
	uint64_t session = 0, sum = 0;
	struct reader count;

	while (schema_next(c->txn, FAMILY_LIFE_COUNT, session, &session, &count))
		sum += reader_u64(&count);
	if (sum != c->n_owned)
		tree_found(c->f,
		    "found %" PRIu64 " ephemeral files, but the stored count is %" PRIu64,
		    c->n_owned, sum);
}

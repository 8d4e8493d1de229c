/*
 * loss.c: notes what becomes unknown when a record is removed.  See retention.h.
 *
 * Old nodes, contents and names carry the revision that created them, so a reader cannot take a
 * later value for a missing one.  Three things need a note: a missing name looks like one that
 * never existed; extended attributes carry no revision; and a directory must stay usable for
 * its quiet files after the records that changed its times are gone.
 */
#include "config.h"

#include "past/retention.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <stdlib.h>

struct noted_dir {
	struct noted_dir *next; /* in its bucket */
	uint64_t ino;
	struct dir_loss loss;
	bool is_new; /* not in the store yet */
};

struct hole {
	uint64_t ino, kind;
	uint64_t since, until; /* revisions; `until` is excluded */
};

void
summary_add(struct past_summary *s, uint64_t first, uint64_t last, uint64_t n, uint32_t uid)
{
	s->first = s->first == 0 ? first : MIN(s->first, first);
	s->last = MAX(s->last, last);
	s->count += n;
	for (unsigned i = 0; i < s->n_uids; i++) {
		if (s->uids[i] == uid)
			return;
	}
	if (s->n_uids < LIMIT_EVICTED_USERS)
		s->uids[s->n_uids++] = uid;
}

bool
dir_loss_get(struct store_txn *txn, uint64_t dir, struct dir_loss *ret)
{
	struct past_summary *s = &ret->below;
	struct reader r;

	*ret = (struct dir_loss){0};
	if (!schema_get(txn, FAMILY_LOSS, dir, 0, &r))
		return false;
	s->last = reader_u64(&r);
	s->first = reader_u64(&r);
	s->count = reader_u64(&r);
	ret->first_added = reader_u64(&r);
	ret->last_added = reader_u64(&r);
	ret->removed.rev = reader_u64(&r);
	ret->removed.time_ns = reader_u64(&r);
	ret->modified.rev = reader_u64(&r);
	ret->modified.time_ns = reader_u64(&r);
	ret->stable_since = reader_u64(&r);
	ret->access_changed = reader_u8(&r) != 0;
	while (reader_left(&r) > 0 && s->n_uids < LIMIT_EVICTED_USERS)
		s->uids[s->n_uids++] = reader_u32(&r);
	return true;
}

static void
dir_loss_put(struct store_txn *txn, uint64_t dir, const struct dir_loss *loss)
{
	uint8_t bytes[sizeof(*loss)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, loss->below.last);
	buf_u64(&b, loss->below.first);
	buf_u64(&b, loss->below.count);
	buf_u64(&b, loss->first_added);
	buf_u64(&b, loss->last_added);
	buf_u64(&b, loss->removed.rev);
	buf_u64(&b, loss->removed.time_ns);
	buf_u64(&b, loss->modified.rev);
	buf_u64(&b, loss->modified.time_ns);
	buf_u64(&b, loss->stable_since);
	buf_u8(&b, loss->access_changed);
	for (unsigned i = 0; i < loss->below.n_uids; i++)
		buf_u32(&b, loss->below.uids[i]);
	schema_put(txn, FAMILY_LOSS, dir, 0, &b);
}

/* The node's first hole of that kind that ends after `rev`. */
static bool
hole_after(struct store_txn *txn, uint64_t ino, uint64_t kind, uint64_t rev, struct hole *ret)
{
	struct slice key, value;
	uint64_t of, number;
	struct reader r;
	struct key k;

	key = schema_prefix(&k, FAMILY_LOSS, 2, ino, kind | rev);
	if (!store_seek(txn, key, true, &key, &value) ||
	    !schema_parse(key, FAMILY_LOSS, &of, &number, NULL) || of != ino ||
	    (number & HOLE_KINDS) != kind)
		return false;
	reader_init(&r, value);
	*ret = (struct hole){ino, kind, reader_u64(&r), number & ~HOLE_KINDS};
	return true;
}

bool
hole_covers(struct store_txn *txn, uint64_t ino, uint64_t kind, uint64_t rev)
{
	struct hole h;

	return hole_after(txn, ino, kind, rev, &h) && h.since <= rev;
}

/* ---- tags ---- */

static int
compare_numbers(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static void
sort_buffer(struct buf *b, size_t size, int (*compare)(const void *, const void *))
{
	if (buf_error(b) != 0)
		abort(); /* see retention_alloc() */
	if (b->len != 0)
		qsort(b->ptr, b->len / size, size, compare);
}

/* The newest tagged revision before `rev`; 0: none. */
static uint64_t
tag_before(struct losses *l, uint64_t rev)
{
	struct slice name = SLICE_EMPTY;
	const uint64_t *tags;
	size_t low = 0, high;
	uint64_t tagged;

	if (!l->has_tags) {
		while (past_tag_next(l->txn, name, &name, &tagged))
			buf_raw(&l->tags, &tagged, sizeof(tagged));
		sort_buffer(&l->tags, sizeof(tagged), compare_numbers);
		l->has_tags = true;
	}
	tags = (const void *)l->tags.ptr;
	for (high = l->tags.len / sizeof(*tags); low < high;) {
		size_t middle = (low + high) / 2;

		if (tags[middle] < rev)
			low = middle + 1;
		else
			high = middle;
	}
	return low == 0 ? 0 : tags[low - 1];
}

/* ---- what a record holds ---- */

static struct attr
attr_of_value(struct slice value)
{
	struct attr a = {0};
	struct reader r;

	reader_init(&r, value);
	schema_attr_get(&r, &a);
	return a;
}

/* The revisions that need the old value of `key` saved at `rev`.  False: none do. */
static bool
hole_of_row(struct store_txn *txn, struct slice key, uint64_t rev, struct hole *ret)
{
	struct slice row, found, of, value;
	uint64_t previous;
	struct reader r;
	struct key k;

	row = past_key(&k, key, rev);
	*ret = (struct hole){.kind = HOLE_NODE, .until = rev};
	if (schema_parse(key, FAMILY_XATTR, &ret->ino, NULL, NULL)) {
		if (store_seek_back(txn, row, &found, &value) &&
		    past_key_parse(found, &of, &previous) && slice_eq(of, key))
			ret->since = previous;
		return true;
	}
	if (!schema_parse(key, FAMILY_NAME, &ret->ino, NULL, NULL) || !store_get(txn, row, &value))
		return false;
	reader_init(&r, value);
	(void)reader_u64(&r);
	ret->kind = HOLE_NAMES;
	ret->since = reader_u64(&r);
	return ret->since < rev;
}

static bool
next_hole(struct store_txn *txn, struct reader *keys, uint64_t rev, struct hole *ret)
{
	while (reader_left(keys) > 0 && reader_ok(keys)) {
		if (hole_of_row(txn, reader_slice16(keys, STORE_KEY_MAX), rev, ret))
			return true;
	}
	return false;
}

bool
losses_is_tagged(struct losses *l, const struct record *r)
{
	uint64_t tag = tag_before(l, r->rev), ino;
	struct slice value;
	struct reader in;
	struct attr a;
	struct hole h;

	if (tag == 0 || !past_has(l->txn, tag))
		return false;
	for (reader_init(&in, r->values); record_value_next(&in, &ino, &value);) {
		a = attr_of_value(value);
		if ((value.len > SCHEMA_ATTR_LEN ? a.rev : a.attr_rev) <= tag)
			return true;
	}
	for (reader_init(&in, r->keys); next_hole(l->txn, &in, r->rev, &h);) {
		if (h.since <= tag &&
		    (h.kind == HOLE_NAMES || past_node_get(l->txn, tag, h.ino, &a)))
			return true;
	}
	return false;
}

/* ---- noting ---- */

void
losses_open(struct losses *l, struct store_txn *txn)
{
	*l = (struct losses){.txn = txn};
	buf_init(&l->holes, SIZE_MAX);
	buf_init(&l->tags, SIZE_MAX);
}

static struct dir_loss *
note_dir(struct losses *l, uint64_t ino, const struct record *r)
{
	struct noted_dir **bucket = &l->dirs[ino % DIR_BUCKETS], *d = *bucket;

	while (d != NULL && d->ino != ino)
		d = d->next;
	if (d == NULL) {
		d = retention_alloc(sizeof(*d));
		d->ino = ino;
		d->is_new = !dir_loss_get(l->txn, ino, &d->loss);
		d->next = *bucket;
		*bucket = d;
	}
	summary_add(&d->loss.below, r->rev, r->rev, 0, r->uid);
	return &d->loss;
}

/* The node's first retained state after `rev`, which may be its present one. */
static bool
node_after(struct store_txn *txn, uint64_t ino, uint64_t rev, struct attr *ret)
{
	struct slice value;

	if (!index_node_after(txn, ino, rev, false, &value, &rev))
		return tree_node_get(txn, ino, ret);
	*ret = attr_of_value(value);
	return true;
}

static void
note_dir_value(struct losses *l, uint64_t ino, const struct attr *old, const struct record *r)
{
	struct dir_loss *loss = note_dir(l, ino, r);
	struct attr next;

	if (!node_after(l->txn, ino, r->rev, &next) || next.mode != old->mode ||
	    next.uid != old->uid || next.gid != old->gid) {
		loss->stable_since = MAX(loss->stable_since, r->rev);
		loss->access_changed = true;
	} else if (!loss->access_changed &&
	    (loss->stable_since == 0 || old->attr_rev < loss->stable_since)) {
		loss->stable_since = old->attr_rev;
	}
}

/* One bit for each enum change_kind in the record. */
static unsigned
kinds_of_record(struct record r)
{
	struct record_op op;
	unsigned kinds = r.n_ops > LIMIT_RECORD_OPS ? 1U << CHANGE_CREATE : 0; /* unlisted ops */

	while (record_op(&r, &op))
		kinds |= op.kind < CHANGE_GRANT ? 1U << op.kind : 0;
	return kinds;
}

static void
count_record(struct dir_loss *loss, const struct record *r, unsigned kinds)
{
	const unsigned adds = 1U << CHANGE_CREATE | 1U << CHANGE_MKDIR | 1U << CHANGE_SYMLINK |
	    1U << CHANGE_LINK | 1U << CHANGE_RENAME;
	const unsigned removes = 1U << CHANGE_UNLINK | 1U << CHANGE_RMDIR;
	const unsigned modifies = removes | 1U << CHANGE_RENAME | 1U << CHANGE_CONTENT;

	loss->below.count++;
	if (kinds & adds) {
		if (loss->first_added == 0 || r->rev < loss->first_added)
			loss->first_added = r->rev;
		loss->last_added = MAX(loss->last_added, r->rev);
	}
	if ((kinds & removes) && r->rev > loss->removed.rev)
		loss->removed = (struct lost_change){r->rev, r->time_ns};
	if ((kinds & modifies) && r->rev > loss->modified.rev)
		loss->modified = (struct lost_change){r->rev, r->time_ns};
}

void
losses_note(struct losses *l, const struct record *r)
{
	struct record ops = *r;
	struct record_op op;
	uint64_t ino, file = record_op(&ops, &op) && !S_ISDIR(op.mode) ? op.node : 0;
	unsigned kinds = kinds_of_record(*r);
	struct slice value;
	struct reader in;
	struct hole h;

	/* Skipping the usual single file is a shortcut: losses_close() drops all other files. */
	for (reader_init(&in, r->nodes); reader_left(&in) >= sizeof(ino);) {
		ino = reader_u64(&in);
		if (ino != file)
			count_record(note_dir(l, ino, r), r, kinds);
	}
	for (reader_init(&in, r->values); record_value_next(&in, &ino, &value);) {
		struct attr old = attr_of_value(value);

		if (S_ISDIR(old.mode))
			note_dir_value(l, ino, &old, r);
	}
	for (reader_init(&in, r->keys); next_hole(l->txn, &in, r->rev, &h);)
		buf_raw(&l->holes, &h, sizeof(h));
}

/* ---- storing ---- */

/* False: the node exists neither now nor at any retained revision. */
static bool
is_reachable(struct store_txn *txn, uint64_t ino, struct attr *ret)
{
	return tree_node_get(txn, ino, ret) || node_after(txn, ino, 0, ret);
}

static int
compare_holes(const void *a, const void *b)
{
	const struct hole *x = a, *y = b;

	if (x->ino != y->ino)
		return compare_numbers(&x->ino, &y->ino);
	if (x->kind != y->kind)
		return compare_numbers(&x->kind, &y->kind);
	if (x->since != y->since)
		return compare_numbers(&x->since, &y->since);
	return compare_numbers(&x->until, &y->until);
}

/* Holes merge unless a tag lies between them, which bounds their number. */
static bool
hole_absorb(struct losses *l, struct hole *h, const struct hole *other)
{
	if (other->ino != h->ino || other->kind != h->kind ||
	    tag_before(l, other->since) >= h->until)
		return false;
	h->since = MIN(h->since, other->since);
	h->until = MAX(h->until, other->until);
	return true;
}

/* Returns the number of rows added. */
static unsigned
hole_store(struct losses *l, struct hole h)
{
	uint64_t from = tag_before(l, h.since);
	struct hole other;
	unsigned n_added = 1;
	struct attr a;

	if (!is_reachable(l->txn, h.ino, &a))
		return 0;
	while (hole_after(l->txn, h.ino, h.kind, from, &other) && hole_absorb(l, &h, &other)) {
		schema_del(l->txn, FAMILY_LOSS, h.ino, h.kind | other.until);
		n_added = 0;
	}
	schema_put_number(l->txn, FAMILY_LOSS, h.ino, h.kind | h.until, h.since);
	return n_added;
}

/* Frees the list.  Returns the number of rows added. */
static unsigned
dirs_store(struct store_txn *txn, struct noted_dir *d)
{
	struct noted_dir *next;
	unsigned n_added = 0;
	struct attr a;

	for (; d != NULL; d = next) {
		if (!d->is_new || (is_reachable(txn, d->ino, &a) && S_ISDIR(a.mode))) {
			dir_loss_put(txn, d->ino, &d->loss);
			n_added += d->is_new;
		}
		next = d->next;
		free(d);
	}
	return n_added;
}

void
losses_close(struct losses *l, struct retention *state, uint64_t oldest)
{
	const struct hole *holes = (const void *)l->holes.ptr;
	size_t n_holes = l->holes.len / sizeof(*holes);
	unsigned n_added = 0;

	for (unsigned i = 0; i < DIR_BUCKETS; i++)
		n_added += dirs_store(l->txn, l->dirs[i]);
	sort_buffer(&l->holes, sizeof(*holes), compare_holes);
	for (size_t i = 0; i < n_holes;) {
		struct hole h = holes[i++];

		while (i < n_holes && hole_absorb(l, &h, &holes[i]))
			i++;
		n_added += hole_store(l, h);
	}
	/* Examining rows faster than they are added bounds the share of obsolete ones. */
	loss_tidy(l->txn, state, oldest, 3 * n_added);
	buf_fini(&l->holes);
	buf_fini(&l->tags);
}

void
loss_tidy(struct store_txn *txn, struct retention *state, uint64_t oldest, unsigned n)
{
	struct slice key, value;
	struct dir_loss loss;
	uint64_t until;
	struct attr a;
	struct key k;

	for (; n > 0; n--) {
		key = schema_prefix(&k, FAMILY_LOSS, 2, state->tidy_ino, state->tidy_key);
		if (!store_seek(txn, key, true, &key, &value) ||
		    !schema_parse(key, FAMILY_LOSS, &state->tidy_ino, &state->tidy_key, NULL)) {
			state->tidy_ino = state->tidy_key = 0;
			return;
		}
		until = state->tidy_key & ~HOLE_KINDS;
		if (state->tidy_key == 0 && dir_loss_get(txn, state->tidy_ino, &loss))
			until = loss.below.last;
		if (until <= oldest || !is_reachable(txn, state->tidy_ino, &a))
			schema_del(txn, FAMILY_LOSS, state->tidy_ino, state->tidy_key);
	}
}

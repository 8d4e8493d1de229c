/*
 * meta.c: facts about the whole tree, and how far this host has applied.
 */
#include "config.h"

#include "tree/tree.h"

#include "command/command.h"
#include "tree/schema.h"

enum { META_LEN = 8 * 8 + 4 + 7 * 8, APPLIED_LEN = 16 };

bool
tree_meta_get(struct store_txn *txn, struct tree_meta *ret)
{
	struct tree_meta m = {0};
	struct reader r;

	if (!schema_get(txn, FAMILY_META, 0, 0, &r))
		return false;
	m.rev = reader_u64(&r);
	m.time_ns = reader_u64(&r);
	m.next_range = reader_u64(&r);
	m.n_inodes = reader_u64(&r);
	m.bytes = reader_u64(&r);
	m.settings.max_file = reader_u64(&r);
	m.settings.tree_bytes = reader_u64(&r);
	m.settings.tree_inodes = reader_u64(&r);
	m.level = reader_u32(&r);
	if (m.level >= LEVEL_HISTORY) {
		m.past.oldest = reader_u64(&r);
		m.past.newest = reader_u64(&r);
		m.past.oldest_ns = reader_u64(&r);
		m.past.bytes = reader_u64(&r);
		m.past.keep_ns = reader_u64(&r);
	}
	if (m.level >= LEVEL_CLOCK) {
		m.clock_ns = reader_u64(&r);
		m.lived_ns = reader_u64(&r);
	}
	if (!reader_done(&r))
		return false;
	*ret = m;
	return true;
}

struct tree_meta
tree_meta_now(struct store *s)
{
	struct store_txn *txn = store_begin(s, STORE_READ);
	struct tree_meta meta = {0};

	(void)tree_meta_get(txn, &meta);
	store_abort(txn);
	return meta;
}

void
tree_meta_put(struct store_txn *txn, const struct tree_meta *m)
{
	uint8_t bytes[META_LEN];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, m->rev);
	buf_u64(&b, m->time_ns);
	buf_u64(&b, m->next_range);
	buf_u64(&b, m->n_inodes);
	buf_u64(&b, m->bytes);
	buf_u64(&b, m->settings.max_file);
	buf_u64(&b, m->settings.tree_bytes);
	buf_u64(&b, m->settings.tree_inodes);
	buf_u32(&b, m->level);
	if (m->level >= LEVEL_HISTORY) {
		buf_u64(&b, m->past.oldest);
		buf_u64(&b, m->past.newest);
		buf_u64(&b, m->past.oldest_ns);
		buf_u64(&b, m->past.bytes);
		buf_u64(&b, m->past.keep_ns);
	}
	if (m->level >= LEVEL_CLOCK) {
		buf_u64(&b, m->clock_ns);
		buf_u64(&b, m->lived_ns);
	}
	schema_put(txn, FAMILY_META, 0, 0, &b);
}

void
tree_applied_get(struct store_txn *txn, struct tree_applied *ret)
{
	struct tree_applied a = {0};
	struct reader r;

	if (schema_get(txn, FAMILY_APPLIED, 0, 0, &r)) {
		a.index = reader_u64(&r);
		a.term = reader_u64(&r);
		if (!reader_done(&r))
			a = (struct tree_applied){0};
	}
	*ret = a;
}

void
tree_applied_put(struct store_txn *txn, const struct tree_applied *a)
{
	uint8_t bytes[APPLIED_LEN];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, a->index);
	buf_u64(&b, a->term);
	schema_put(txn, FAMILY_APPLIED, 0, 0, &b);
}

uint64_t
tree_applied_index(struct store *s)
{
	struct store_txn *txn = store_begin(s, STORE_READ);
	struct tree_applied applied;

	tree_applied_get(txn, &applied);
	store_abort(txn);
	return applied.index;
}

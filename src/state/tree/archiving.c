/*
 * archiving.c: see archiving.h.
 */
#include "config.h"

#include "tree/archiving.h"

#include "tree/schema.h"
#include "tree/tree.h"

bool
archiving_get(struct store_txn *txn, uint64_t host, struct archiving *ret)
{
	struct reader r;

	*ret = (struct archiving){0};
	if (!schema_get(txn, FAMILY_ARCHIVING, host, 0, &r))
		return false;
	ret->keep_s = reader_u64(&r);
	ret->key = reader_u64(&r);
	(void)slice_copy(ret->url, reader_slice16(&r, sizeof(ret->url) - 1));
	return true;
}

void
archiving_put(struct store_txn *txn, uint64_t host, const struct archiving *a)
{
	uint8_t bytes[sizeof(*a) + 2];
	struct buf b = schema_value(bytes, sizeof(bytes));

	if (a == NULL) {
		schema_del(txn, FAMILY_ARCHIVING, host, 0);
		return;
	}
	buf_u64(&b, a->keep_s);
	buf_u64(&b, a->key);
	buf_slice16(&b, slice_str(a->url));
	schema_put(txn, FAMILY_ARCHIVING, host, 0, &b);
}

bool
archiving_equal(const struct archiving *a, const struct archiving *b)
{
	return strcmp(a->url, b->url) == 0 && a->keep_s == b->keep_s && a->key == b->key;
}

bool
archiving_counts(struct store_txn *txn, uint64_t host)
{
	struct tree_member m;
	uint64_t first;

	if (tree_member_get(txn, host, &m))
		return !m.observes && !m.leaves;
	/* A cluster of one host may have no member records. */
	return host != ARCHIVING_CLUSTER && !tree_member_next(txn, 0, &first, &m);
}

void
archiving_poll(struct store_txn *txn, struct archiving_poll *ret)
{
	uint64_t host = ARCHIVING_CLUSTER;
	struct archiving a;
	struct reader r;

	*ret = (struct archiving_poll){0};
	while (schema_next(txn, FAMILY_ARCHIVING, host, &host, &r)) {
		if (!archiving_counts(txn, host) || !archiving_get(txn, host, &a) ||
		    a.url[0] == '\0')
			continue;
		ret->unanimous = ret->n_configured == 0 ||
		    (ret->unanimous && archiving_equal(&a, &ret->settings));
		ret->n_configured++;
		ret->settings = a;
		if (a.keep_s > ret->longest_keep_s)
			ret->longest_keep_s = a.keep_s;
	}
}

void
archiving_prune(struct store_txn *txn)
{
	uint64_t host = ARCHIVING_CLUSTER;
	struct reader r;

	while (schema_next(txn, FAMILY_ARCHIVING, host, &host, &r)) {
		if (!archiving_counts(txn, host))
			archiving_put(txn, host, NULL);
	}
}

bool
archiving_fence_get(struct store_txn *txn, struct archiving_fence *ret)
{
	struct reader r;

	if (!schema_get(txn, FAMILY_ARCHIVE_FENCE, 0, 0, &r))
		return false;
	*ret = (struct archiving_fence){.time_s = reader_u64(&r)};
	(void)slice_copy(ret->promoted, reader_slice16(&r, sizeof(ret->promoted) - 1));
	return true;
}

void
archiving_fence_put(struct store_txn *txn, const struct archiving_fence *f)
{
	uint8_t bytes[sizeof(*f) + 2];
	struct buf b = schema_value(bytes, sizeof(bytes));

	if (f == NULL) {
		schema_del(txn, FAMILY_ARCHIVE_FENCE, 0, 0);
		return;
	}
	buf_u64(&b, f->time_s);
	buf_slice16(&b, slice_str(f->promoted));
	schema_put(txn, FAMILY_ARCHIVE_FENCE, 0, 0, &b);
}

void
archiving_inherit(struct store_txn *txn)
{
	struct archiving old;
	struct reader r;
	uint64_t host;

	while (schema_next(txn, FAMILY_ARCHIVING, ARCHIVING_CLUSTER, &host, &r))
		archiving_put(txn, host, NULL);
	archiving_fence_put(txn, NULL);
	if (archiving_get(txn, ARCHIVING_CLUSTER, &old))
		archiving_put(txn, ARCHIVING_CLUSTER, &(const struct archiving){0});
}

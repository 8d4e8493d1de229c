/*
 * load.c: an archive becomes a store.
 *
 * Many transactions, since one of that size would keep all its pages in memory.
 * The store vouches for nothing until the last one is there.
 */
#include "config.h"

#include "archive/archive.h"

#include <errno.h>

#include "archive/archive_format.h"
#include "base/watchdog.h"
#include "tree/tree.h"

static int load_some(struct archive *, struct store *,
    struct archive_progress *, bool *ret_more);
static int load_end(struct archive *, struct store *);

int
archive_load(struct archive *a, struct store *s,
    struct archive_progress *progress)
{
	bool more = true;
	int err = store_doubt(s);

	while (err == 0 && more) {
		watchdog_alive();
		err = atomic_load(&progress->stop) ? -ECANCELED :
		    load_some(a, s, progress, &more);
	}
	if (err == 0)
		err = load_end(a, s);
	return err != 0 ? err : store_trust(s);
}

static int
load_some(struct archive *a, struct store *s, struct archive_progress *progress,
    bool *ret_more)
{
	struct store_txn *txn = store_begin(s, STORE_WRITE);
	struct slice key, value;
	uint64_t n = 0, bytes = 0;
	int err, more = 1;

	while (bytes < LIMIT_ARCHIVE_TXN &&
	    (more = archive_next(a, &key, &value)) == 1) {
		store_append(txn, key, value, archive_hash(a));
		bytes += key.len + value.len;
		n++;
	}
	if (more < 0) {
		store_abort(txn);
		return more;
	}
	err = store_commit(txn);
	atomic_fetch_add(&progress->n_keys, n);
	atomic_fetch_add(&progress->tree_bytes, bytes);
	*ret_more = more == 1;
	return err;
}

static int
load_end(struct archive *a, struct store *s)
{
	const struct archive_header *h = archive_header(a);
	const struct tree_applied applied = {.index = h->index, .term = h->term};
	struct store_txn *txn = store_begin(s, STORE_WRITE);

	tree_applied_put(txn, &applied);
	return store_commit(txn);
}

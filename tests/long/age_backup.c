/*
 * age_backup.c: raises the counters in a backup with history, for aged_counters.t.
 *
 *   age_backup INDEX TERM SESSIONS LOCKS < BACKUP > AGED
 */
#include "config.h"

#include <err.h>
#include <stdlib.h>
#include <unistd.h>

#include "archive/archive.h"
#include "tests/fake/store_mem.h"
#include "tree/tree.h"

enum { INDEX, TERM, SESSIONS, LOCKS, N_COUNTERS };

static void
raise_counters(struct store *store, const uint64_t counters[N_COUNTERS])
{
	struct store_txn *txn = store_begin(store, STORE_WRITE);
	struct tree_locks locks;
	struct tree_meta meta;

	if (!tree_meta_get(txn, &meta))
		errx(1, "the backup has no tree");
	meta.next_range = counters[SESSIONS];
	tree_meta_put(txn, &meta);
	tree_locks_get(txn, &locks);
	locks.ordinal = locks.token = counters[LOCKS];
	tree_locks_put(txn, &locks);
	tree_applied_put(txn, &(const struct tree_applied){counters[INDEX], counters[TERM]});
	if (store_commit(txn) != 0)
		errx(1, "cannot commit");
}

int
main(int argc, char **argv)
{
	struct archive_progress progress = {0};
	struct archive_header header;
	struct archive *archive = NULL;
	struct store_txn *txn;
	struct store *store;
	uint64_t counters[N_COUNTERS];

	if (argc != 1 + N_COUNTERS)
		errx(2, "usage: age_backup INDEX TERM SESSIONS LOCKS < BACKUP > AGED");
	for (int i = 0; i < N_COUNTERS; i++)
		counters[i] = strtoull(argv[1 + i], NULL, 10);
	if (store_open_mem(&store) != 0 || archive_open(STDIN_FILENO, "stdin", &archive) != 0 ||
	    archive_load(archive, store, &progress) != 0)
		errx(1, "cannot load the backup: %s", archive_why(archive));
	raise_counters(store, counters);
	header = *archive_header(archive);
	txn = store_begin(store, STORE_READ);
	if (archive_write(txn, &header, STDOUT_FILENO, &progress) != 0)
		errx(1, "cannot write the backup");
	store_abort(txn);
	archive_close(archive);
	store_close(store);
	return 0;
}

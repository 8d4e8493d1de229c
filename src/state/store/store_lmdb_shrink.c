/*
 * store_lmdb_shrink.c: a file that is mostly free gives that back.
 *
 * Pages that a reader may still see aren't written over: so the file grows while somebody
 * reads for long and others write, and LMDB never makes it smaller.  What was free then is
 * used again, but until then it is on the disk, and counts as memory of the process.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/inherit.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/watchdog.h"
#include "store/store_lmdb.h"

/* LMDB has a table of its own for them; so mdb_stat(1) looks at it. */
#define FREE_PAGES ((MDB_dbi)0)

static int copy_compact(struct lmdb_home *);

static uint64_t
free_bytes(struct store_lmdb *s)
{
	MDB_cursor *cursor;
	MDB_val key, pages;
	MDB_txn *txn;
	uint64_t n = 0;
	size_t here;

	if (mdb_txn_begin(s->home->env, NULL, MDB_RDONLY, &txn) != 0)
		return 0;
	if (mdb_cursor_open(txn, FREE_PAGES, &cursor) == 0) {
		while (mdb_cursor_get(cursor, &key, &pages, MDB_NEXT) == 0) {
			memcpy(&here, pages.mv_data, sizeof(here));
			n += here;
		}
		mdb_cursor_close(cursor);
	}
	mdb_txn_abort(txn);
	return n * s->page_bytes;
}

bool
lmdb_shrink(struct store_lmdb *s)
{
	uint64_t used = lmdb_used_bytes(s), free = free_bytes(s);
	int err;

	if (free < LIMIT_STORE_FREE || free < used / 2 ||
	    used - free > (inherit_has() ? LIMIT_AUDIT_HANDOVER : LIMIT_AUDIT_BYTES))
		return false;
	watchdog_alive();
	err = copy_compact(s->home);
	if (err != 0) {
		(void)unlinkat(s->home->dir_fd, "data.new", 0);
		log_info("store: cannot reclaim %llu MiB of free space in the database file: %s",
		    (unsigned long long)(free >> 20), strerror(-err));
		return false;
	}
	log_info("store: compacted the database file, reclaiming %llu of %llu MiB",
	    (unsigned long long)(free >> 20), (unsigned long long)(used >> 20));
	return true;
}

/* Until the rename the old one counts. */
static int
copy_compact(struct lmdb_home *h)
{
	int fd = openat(h->dir_fd, "data.new", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int err;

	if (fd < 0)
		return -errno;
	err = lmdb_error(mdb_env_copyfd2(h->env, fd, MDB_CP_COMPACT));
	(void)close(fd);
	if (err == 0 && renameat(h->dir_fd, "data.new", h->dir_fd, "data.mdb") != 0)
		err = -errno;
	return err;
}

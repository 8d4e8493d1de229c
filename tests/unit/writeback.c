/*
 * writeback.c: which parts of a store's file the kernel is asked to write.
 */
#include "config.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/limits.h"
#include "store/store_lmdb.h"
#include "store/writeback.h"
#include "tests/tap.h"

static uint64_t written; /* up to there */
static unsigned n_pieces, n_wrong;

int
sync_file_range(int fd, off64_t from, off64_t len, unsigned flags)
{
	n_pieces++;
	n_wrong += (uint64_t)from != written || len > LIMIT_WRITEBACK_MAX ||
	    flags != SYNC_FILE_RANGE_WRITE;
	written = (uint64_t)(from + len);
	return 0;
}

/* Returns the file's size. */
static uint64_t
put(struct store *s, const char *key, size_t len)
{
	static char value[LIMIT_FILE_MAX];
	struct store_txn *t = store_begin(s, STORE_WRITE);

	store_put(t, slice_str(key), slice_of(value, len));
	if (store_commit(t) != 0)
		bail_out("the store takes nothing");
	return lmdb_used_bytes(container_of(s, struct store_lmdb, base));
}

static void
tick_often(struct writeback *w)
{
	for (int i = 0; i < 10; i++) {
		writeback_tick(w);
		writeback_tick(w);
		uv_run(w->loop, UV_RUN_DEFAULT);
	}
}

static void
on_closed(void *closed)
{
	*(bool *)closed = true;
}

int
main(void)
{
	struct writeback w = {.loop = uv_default_loop()};
	char dir[] = "/tmp/govfs-writeback-XXXXXX";
	bool closed = false;
	uint64_t size;

	if (mkdtemp(dir) == NULL || store_open_lmdb(dir, LIMIT_TREE_BYTES, &w.store) != 0)
		bail_out("there is no store");
	written = put(w.store, "old", LIMIT_FILE_MAX);
	tick_often(&w);
	(void)put(w.store, "small", 256);
	tick_often(&w);
	is_int(n_pieces, 0, "what was there, and a small write, are left to the kernel");
	size = put(w.store, "large", LIMIT_FILE_MAX);
	tick_often(&w);
	ok(size - written < LIMIT_WRITEBACK_MIN, "what it has grown by is written");
	is_int(n_wrong, 0, "once, in small pieces, and without taking a disk's error");
	(void)put(w.store, "last", LIMIT_FILE_MAX);
	writeback_tick(&w);
	writeback_close(&w, on_closed, &closed);
	ok(!closed, "its end waits for a piece");
	uv_run(w.loop, UV_RUN_DEFAULT);
	n_pieces = 0;
	tick_often(&w);
	ok(closed && n_pieces == 0, "and for no other");
	store_close(w.store);
	(void)store_remove_lmdb(dir);
	return done_testing();
}

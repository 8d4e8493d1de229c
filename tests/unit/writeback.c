/*
 * writeback.c: which parts of a store's file the kernel is asked to write, and how fast.
 */
#include "config.h"

#include <sys/param.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/lull.h"
#include "store/store_lmdb.h"
#include "store/writeback.h"
#include "tests/tap.h"

#define MIB (1u << 20)

/* The disk, and what it was asked for. */
static struct disk {
	unsigned piece_ms; /* it takes so long */
	int start_errno, wait_errno;
	uint64_t from, to, largest;
	unsigned n_pieces, n_waits, n_wrong;
	uint64_t idle_since_ns, idle_ns; /* between pieces */
} disk;

static struct writeback w;
static struct store_lmdb *lmdb;

int
sync_file_range(int fd, off64_t from, off64_t len, unsigned flags)
{
	if (flags != SYNC_FILE_RANGE_WRITE) {
		disk.n_waits++;
		uv_sleep(disk.piece_ms);
		disk.idle_since_ns = clock_now_ns();
		errno = disk.wait_errno;
		return errno != 0 ? -1 : 0;
	}
	if (disk.n_pieces == 0)
		disk.from = disk.to = (uint64_t)from;
	else
		disk.idle_ns += clock_now_ns() - disk.idle_since_ns;
	disk.n_wrong += (uint64_t)from != disk.to || disk.n_waits != disk.n_pieces;
	disk.n_pieces++;
	disk.to = (uint64_t)(from + len);
	disk.largest = MAX(disk.largest, (uint64_t)len);
	errno = disk.start_errno;
	return errno != 0 ? -1 : 0;
}

/* So many values, in one commit; each time other ones.  Returns the file's size. */
static uint64_t
put(const char *stem, unsigned n, size_t len)
{
	static char value[MIB];
	struct store_txn *t = store_begin(w.store, STORE_WRITE);
	char key[64];

	value[0]++;
	while (n-- > 0) {
		snprintf(key, sizeof(key), "%s.%u", stem, n);
		store_put(t, slice_str(key), slice_of(value, len));
	}
	if (store_commit(t) != 0)
		bail_out("the store takes nothing");
	return lmdb_used_bytes(lmdb);
}

static void
tick_often(struct disk like)
{
	disk = like;
	for (int i = 0; i < 5; i++) {
		writeback_tick(&w);
		writeback_tick(&w);
		uv_run(w.loop, UV_RUN_DEFAULT);
	}
}

static bool
all_is_written(void)
{
	return disk.n_wrong == 0 && disk.from == 0 && disk.to == lmdb_used_bytes(lmdb);
}

static void
test_growth(void)
{
	uint64_t before = put("old", 2000, 1000), size;

	tick_often((struct disk){0});
	is_int(disk.n_pieces, 0, "what was there is left to the kernel");
	size = put("more", 2000, 1000);
	tick_often((struct disk){0});
	ok(disk.from == before && disk.to == size, "what the file has grown by is written");
	ok(disk.n_wrong == 0 && disk.largest <= LIMIT_WRITEBACK_PIECE,
	    "once, and a small piece at a time");
}

static void
test_pages_used_again(void)
{
	struct store_txn *reader;
	uint64_t size = 0;

	for (int i = 0; i < 10; i++)
		size = put("large", 4, MIB);
	tick_often((struct disk){0});
	ok(put("large", 1, MIB) == size, "a large value takes pages that were free");
	tick_often((struct disk){0});
	ok(all_is_written(), "it is written all the same, wherever they are");

	for (int i = 0; i < 100; i++)
		(void)put("small", 1, 256);
	tick_often((struct disk){0});
	is_int(disk.n_pieces, 0, "small ones, which take the same pages again and again, are not");
	reader = store_begin(w.store, STORE_READ);
	for (int i = 0; i < 20; i++)
		(void)put("small", 1, 256);
	ok(lmdb_used_bytes(lmdb) == size, "beside a reader they take other free ones");
	tick_often((struct disk){0});
	ok(all_is_written(), "and are written");
	store_abort(reader);
}

static void
test_pace(void)
{
	enum { PIECE_MS = 2 };

	(void)put("large", 1, MIB);
	tick_often((struct disk){.piece_ms = PIECE_MS});
	ok(disk.n_pieces > 1 && disk.idle_ns >= (disk.n_pieces - 1) * PIECE_MS * NS_PER_MS,
	    "after each piece the disk is left to the log for as long");
	for (int i = 0; i < 10; i++)
		(void)put("large", 4, MIB);
	tick_often((struct disk){0});
	ok(all_is_written() && disk.largest > LIMIT_WRITEBACK_PIECE &&
	    disk.largest <= LIMIT_WRITEBACK_PIECE_MAX, "who is far behind takes larger pieces");
}

static unsigned n_looks, n_late_looks; /* all; behind the first piece */

/* lull_await() is to look again. */
int
usleep(useconds_t us)
{
	n_looks++;
	n_late_looks += disk.n_pieces > 0;
	return nanosleep(&(const struct timespec){.tv_nsec = us * 1000L}, NULL);
}

static void
test_lull(void)
{
	(void)put("large", 1, MIB);
	is_int(n_looks, 0, "no piece has waited so far");
	lull_set(false);
	tick_often((struct disk){0});
	ok(n_looks > 0, "a piece waits for a large entry of the log");
	ok(all_is_written(), "but not for ever");
	ok(disk.n_pieces > 1 && n_late_looks == 0, "nor does the rest of the pass, then");

	for (int i = 0; i < 10; i++)
		(void)put("large", 4, MIB);
	n_looks = 0;
	lull_set(false);
	tick_often((struct disk){0});
	ok(all_is_written() && n_looks == 0, "who is far behind doesn't wait");
	lull_set(true);
}

static void
test_errors(void)
{
	(void)put("large", 1, MIB);
	tick_often((struct disk){.start_errno = ENOSYS});
	ok(disk.n_pieces == 1 && !lmdb->suspect, "a kernel that won't is no failed disk");
	(void)put("large", 1, MIB);
	tick_often((struct disk){.wait_errno = EIO});
	ok(disk.n_pieces == 1 && lmdb->suspect, "a piece that is lost has the store built anew");
}

static void
on_closed(void *closed)
{
	*(bool *)closed = true;
}

static void
test_end(void)
{
	bool closed = false;

	(void)put("large", 1, MIB);
	disk = (struct disk){.piece_ms = 200};
	writeback_tick(&w);
	writeback_close(&w, on_closed, &closed);
	ok(!closed, "its end waits for a piece");
	uv_run(w.loop, UV_RUN_DEFAULT);
	ok(closed && disk.to < lmdb_used_bytes(lmdb), "not for the whole pass");
	(void)put("large", 1, MIB);
	tick_often((struct disk){0});
	is_int(disk.n_pieces, 0, "and no other one begins");
}

int
main(void)
{
	char dir[] = "/tmp/govfs-writeback-XXXXXX";

	w.loop = uv_default_loop();
	if (mkdtemp(dir) == NULL || store_open_lmdb(dir, LIMIT_TREE_BYTES, &w.store) != 0)
		bail_out("there is no store");
	lmdb = container_of(w.store, struct store_lmdb, base);
	test_growth();
	test_pages_used_again();
	test_pace();
	test_lull();
	test_errors();
	test_end();
	store_close(w.store);
	(void)store_remove_lmdb(dir);
	return done_testing();
}

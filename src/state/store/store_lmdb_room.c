/*
 * store_lmdb_room.c: no commit finds the map or the disk full.
 *
 * What a transaction has applied is on other hosts already, and can't be refused.
 * So each write transaction begins with room in the map, which grows where it
 * must, and with blocks of the disk set aside behind the pages in use.  When those
 * can't be had, store_room_low() says so early enough.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "store/store_lmdb.h"

#define ROOM_RETRY_MS 100
/* LMDB has a table of its own for them; so mdb_stat(1) looks at it. */
#define FREE_PAGES ((MDB_dbi)0)

/*
 * Room in the map for twice what is in use, a transaction that copies all of
 * it, and for what one may bring.  LMDB can't move the map under a reader:
 * then the next transaction will.
 */
int
lmdb_room_map(struct store_lmdb *s)
{
	uint64_t need = 2 * lmdb_used_bytes(s) + s->ahead_bytes;
	uint64_t bytes = s->map_bytes;
	int rc;

	if (atomic_load(&s->home->n_users) > 1)
		return 0;
	lmdb_close_failed(s->home);
	if (need <= bytes)
		return 0;
	while (bytes < need)
		bytes *= 2;
	/* LMDB would be left without a map.  It says itself when this one is full. */
	if (!lmdb_room_addresses(bytes))
		return 0;
	lmdb_free_spare(s->home);
	rc = mdb_env_set_mapsize(s->home->env, bytes);
	if (rc == 0) {
		s->map_bytes = bytes;
		log_info("store: growing the database memory map to %llu MiB",
		    (unsigned long long)(bytes >> 20));
	}
	return rc;
}

/* As many again stay for a second store (replica/next.c), and all else: a process has
 * 2^38 of them on some machines, and fewer by RLIMIT_AS. */
bool
lmdb_room_addresses(uint64_t map_bytes)
{
	void *p;

	if (map_bytes <= LIMIT_STORE_ROOM)
		return true;
	p = mmap(NULL, 2 * map_bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
	    -1, 0);
	if (p == MAP_FAILED)
		return false;
	(void)munmap(p, 2 * map_bytes);
	return true;
}

/*
 * Blocks on the disk, too, behind the pages in use.  Half of them may be used
 * before more are asked for; a file system that can't set blocks aside is
 * believed to have some.
 */
bool
lmdb_room_reserve(struct store_lmdb *s, uint64_t buffered_bytes)
{
	const uint64_t used = lmdb_used_bytes(s) + buffered_bytes;
	const uint64_t ahead = MIN(LIMIT_STORE_ROOM + used, LIMIT_STORE_ROOM_MAX);
	int fd;

	if (used + ahead / 2 <= s->room_bytes)
		return true;
	if (mdb_env_get_fd(s->home->env, &fd) != 0)
		return false;
	if (fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)s->room_bytes,
		(off_t)(used + ahead - s->room_bytes)) != 0 && (errno == ENOSPC || errno == EDQUOT))
		return false;
	s->room_bytes = used + ahead;
	return true;
}

/* Only the pages in use decide that the disk is full.  The buffer's size is an estimate. */
void
lmdb_room_disk(struct store_lmdb *s)
{
	const bool was_low = s->room_low;

	if (was_low && clock_now_ns() < s->retry_ns)
		return;
	s->room_low = !lmdb_room_reserve(s, 0);
	if (!s->room_low)
		return;
	s->retry_ns = clock_now_ns() + ROOM_RETRY_MS * NS_PER_MS;
	if (!was_low)
		log_error("store: the disk is full; refusing writes until space is freed");
}

bool
lmdb_room_low(struct store *base)
{
	struct store_lmdb *s = container_of(base, struct store_lmdb, base);

	if (s->room_low)
		lmdb_room_disk(s);
	return s->room_low;
}

uint64_t
lmdb_used_bytes(struct store_lmdb *s)
{
	MDB_envinfo info;

	(void)mdb_env_info(s->home->env, &info);
	return (uint64_t)(info.me_last_pgno + 1) * s->page_bytes;
}

uint64_t
lmdb_free_bytes(struct store_lmdb *s)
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

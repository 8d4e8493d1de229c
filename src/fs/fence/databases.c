/*
 * databases.c: see databases.h.
 */
#include "config.h"

#include "fence/databases.h"

#include <string.h>

#include "base/text.h"
#include "tree/tree.h"

#define SQLITE_MAGIC "SQLite format 3"
enum { SQLITE_READ_VERSION_AT = 19, SQLITE_READ_VERSION_WAL = 2 };
/* LMDB's magic number follows a page header, whose size depends on version and word size. */
enum { LMDB_MAGIC_WITHIN = 32 };

bool
database_is_sqlite(struct store_txn *t, uint64_t ino)
{
	return slice_begins(tree_content(t, ino), SQLITE_MAGIC);
}

bool
database_is_in_wal_mode(struct store_txn *t, uint64_t ino)
{
	const struct slice content = tree_content(t, ino);

	return content.len > SQLITE_READ_VERSION_AT && slice_begins(content, SQLITE_MAGIC) &&
	    ((const uint8_t *)content.ptr)[SQLITE_READ_VERSION_AT] == SQLITE_READ_VERSION_WAL;
}

static bool
is_lmdb_data(struct store_txn *t, uint64_t ino)
{
	static const uint32_t magic = 0xbeefc0de;
	const struct slice content = tree_content(t, ino);

	return content.len >= LMDB_MAGIC_WITHIN &&
	    memmem(content.ptr, LMDB_MAGIC_WITHIN, &magic, sizeof(magic)) != NULL;
}

static uint64_t
find_name(struct store_txn *t, uint64_t dir, struct slice stem, const char *suffix)
{
	const size_t len = stem.len + strlen(suffix);
	char name[LIMIT_NAME + 1];

	if (len == 0 || len > LIMIT_NAME)
		return 0;
	memcpy(name, stem.ptr, stem.len);
	memcpy(name + stem.len, suffix, strlen(suffix) + 1);
	return tree_name_ino(t, dir, slice_of(name, len));
}

uint64_t
database_lock_file(struct store_txn *t, uint64_t ino)
{
	struct slice name;
	uint64_t dir, lock;

	if (!tree_backlink_next(t, ino, 0, SLICE_EMPTY, &dir, &name))
		return 0;
	if (text_ends(name, "-wal") || text_ends(name, "-shm"))
		return find_name(t, dir, slice_of(name.ptr, name.len - strlen("-wal")), "");
	lock = slice_eq(name, slice_str("data.mdb")) ?
	    tree_name_ino(t, dir, slice_str("lock.mdb")) : find_name(t, dir, name, "-lock");
	/* Scripts also name a lock file so. */
	return lock != 0 && is_lmdb_data(t, ino) ? lock : 0;
}

uint64_t
database_wal_index(struct store_txn *t, uint64_t ino)
{
	struct slice name;
	uint64_t dir;

	return tree_backlink_next(t, ino, 0, SLICE_EMPTY, &dir, &name) ?
	    find_name(t, dir, name, "-shm") : 0;
}

/*
 * databases.h: the files that make up a database of SQLite or LMDB.
 *
 * Both lock one file and write another.  locks/shared_memory.c recognizes their locks.
 */
#ifndef FENCE_DATABASES_H
#define FENCE_DATABASES_H

#include <stdbool.h>
#include <stdint.h>

struct store_txn;

bool database_is_sqlite(struct store_txn *, uint64_t ino);
bool database_is_in_wal_mode(struct store_txn *, uint64_t ino);
/* For SQLite's WAL and WAL index, the database.  For LMDB's data, the lock file.  Else 0. */
uint64_t database_lock_file(struct store_txn *, uint64_t ino);
uint64_t database_wal_index(struct store_txn *, uint64_t ino); /* of that database; or 0 */

#endif

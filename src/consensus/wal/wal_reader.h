/*
 * wal_reader.h: committed entries out of a log that another process is writing.
 *
 * The log alone doesn't say which entries stay.  So who reads names one that he knows to be
 * committed, with its term: where the log has that, all before it are the right ones
 * (raft thesis 3.5).  It costs the writer nothing but the disk's time.
 */
#ifndef WAL_WAL_READER_H
#define WAL_WAL_READER_H

#include "wal/wal.h"

struct wal_reader;

/* It begins with the entry behind that one.  -ENOENT: the log doesn't go back so far. */
int wal_reader_open(const char *dir, uint64_t after, struct wal_reader **ret);
void wal_reader_close(struct wal_reader *); /* NULL is fine */
/*
 * Entries up to that one may be had.  -EAGAIN: it isn't on the disk yet.  After any other
 * failure, here or below, the log has changed too much: another reader may do.
 */
int wal_reader_reach(struct wal_reader *, uint64_t index, uint64_t term);
/* 1: the next, borrowed until the next call; 0: that was all that has been reached. */
int wal_reader_next(struct wal_reader *, uint64_t *ret_index, struct wal_entry *ret);

#endif

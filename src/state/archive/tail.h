/*
 * tail.h: the file in which an observer keeps the committed entries after its checkpoint.
 *
 * It lies among the checkpoints, so a diverged host sets it aside with them.  A release that does
 * not know the file ignores it, except that its scrub deletes it.
 *
 *   file    block...
 *   block   "gtl1", u32 length of the records, u64 checksum of cluster ID and records, record...
 *   record  u64 previous index, u64 index, u64 term, u32 length, entry
 *
 * Each block is synced before the next is written, so a crash can tear only the last one.
 */
#ifndef ARCHIVE_TAIL_H
#define ARCHIVE_TAIL_H

#include "base/buf.h"

#define TAIL_FILE "tail"

enum { TAIL_BLOCK_BYTES = 512 << 10 }; /* at most, with the header */

struct tail_entry {
	uint64_t previous; /* not always index - 1: observers do not get Raft's own entries */
	uint64_t index, term;
	struct slice bytes;
};

enum tail_end {
	TAIL_INTACT,
	TAIL_TORN,    /* the last block is invalid, as after a crash */
	TAIL_DAMAGED, /* an earlier one is */
};

struct tail_summary {
	enum tail_end end;
	uint64_t bytes;		 /* of the valid blocks at the start of the file */
	uint64_t previous, last; /* the index before their entries, and their last; 0 without any */
};

typedef void tail_visit_fn(void *ctx, const struct tail_entry *);

/* Adds a record to a buffer with the limit TAIL_BLOCK_BYTES; buf_error() tells if it is full. */
void tail_encode(struct buf *block, const struct tail_entry *);
/* Waits for the disk.  Offset 0 replaces the file.  -ENOSPC also if the disk is nearly full. */
int tail_append(const char *state_dir, const uint8_t cluster[16], struct buf *block,
    uint64_t offset);
/* Visits the entries before the first invalid block; the function may be NULL.  Returns -ENOENT
 * without a file.  *ret is valid after an error too. */
int tail_read(const char *state_dir, const uint8_t cluster[16], tail_visit_fn *, void *ctx,
    struct tail_summary *ret);
/* Atomically erases the entries up to that index, and all from the first invalid block on. */
int tail_trim(const char *state_dir, const uint8_t cluster[16], uint64_t index);
void tail_remove(const char *state_dir);

#endif

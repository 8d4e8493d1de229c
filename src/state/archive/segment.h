/*
 * segment.h: the entries of a log from one to another, as they are kept outside.
 *
 *	format, level, after, last; then for each: index, term, length (32 bits), bytes
 *
 * It has all entries behind `after' up to `last' that have commands: so who has the tree
 * after any entry in between can go on with it.  Integers are little endian.
 */
#ifndef ARCHIVE_SEGMENT_H
#define ARCHIVE_SEGMENT_H

#include "base/buf.h"
#include "base/limits.h"
#include "base/reader.h"

/* It is full with LIMIT_SEGMENT, or with one entry more. */
enum { SEGMENT_FORMAT = 1, SEGMENT_MAX = LIMIT_SEGMENT + LIMIT_FRAME };

struct segment {
	uint32_t level;	      /* of the vocabulary, which its reader has to know (command.h) */
	uint64_t after, last;
	struct reader reader; /* of who reads it */
};

struct segment_entry {
	uint64_t index, term;
	struct slice bytes;
};

/* Its entries follow that. */
void segment_begin(struct buf *, const struct segment *);
void segment_add(struct buf *, const struct segment_entry *);

/* All of it is checked.  -EBADMSG; -EMEDIUMTYPE: it is a newer release's.  Bytes are
 * borrowed. */
int segment_open(struct slice, struct segment *ret);
bool segment_next(struct segment *, struct segment_entry *ret); /* false: that was all */

#endif

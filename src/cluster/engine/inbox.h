/*
 * inbox.h: what other hosts have forwarded to this one, the leader.
 *
 * Commands wait here, encoded and in the order in which they came, until the
 * log takes them or somebody else leads.
 */
#ifndef ENGINE_INBOX_H
#define ENGINE_INBOX_H

#include "base/buf.h"
#include "base/reader.h"

struct inbox {
	struct buf bytes; /* of each: u64 member, u32 length, the command */
	size_t taken;	  /* bytes of it that are done with */
	uint32_t n;	  /* commands behind those */
};

void inbox_init(struct inbox *);
void inbox_fini(struct inbox *);
/* False: it is full, or there is no memory. */
bool inbox_add(struct inbox *, uint64_t member, struct slice command);
size_t inbox_bytes(const struct inbox *);

/* All that wait, in order; they stay there. */
struct reader inbox_read(const struct inbox *);
/* False: that was the last one.  The command is borrowed from the inbox. */
bool inbox_next(struct reader *, uint64_t *ret_member, struct slice *ret);
/* The first n, up to where that reader is, are done with. */
void inbox_take(struct inbox *, uint32_t n, const struct reader *upto);
void inbox_clear(struct inbox *);

#endif

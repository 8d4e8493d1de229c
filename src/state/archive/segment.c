/*
 * segment.c: see segment.h.
 */
#include "config.h"

#include "archive/segment.h"

#include <errno.h>

#include "command/command.h"

void
segment_begin(struct buf *b, const struct segment *s)
{
	buf_u32(b, SEGMENT_FORMAT);
	buf_u32(b, s->level);
	buf_u64(b, s->after);
	buf_u64(b, s->last);
}

void
segment_add(struct buf *b, const struct segment_entry *e)
{
	buf_u64(b, e->index);
	buf_u64(b, e->term);
	buf_slice32(b, e->bytes);
}

int
segment_open(struct slice bytes, struct segment *ret)
{
	struct segment s, walk;
	struct segment_entry e;
	uint64_t index;
	uint32_t format;

	reader_init(&s.reader, bytes);
	format = reader_u32(&s.reader);
	s.level = reader_u32(&s.reader);
	index = s.after = reader_u64(&s.reader);
	s.last = reader_u64(&s.reader);
	if (format > SEGMENT_FORMAT || s.level > LEVEL_NEWEST)
		return -EMEDIUMTYPE;
	for (walk = s; segment_next(&walk, &e); index = e.index) {
		if (e.index <= index || entry_check(e.bytes) != 0)
			return -EBADMSG;
	}
	if (format != SEGMENT_FORMAT || !reader_done(&walk.reader) || index != s.last ||
	    s.last == s.after)
		return -EBADMSG;
	*ret = s;
	return 0;
}

bool
segment_next(struct segment *s, struct segment_entry *ret)
{
	if (reader_left(&s->reader) == 0)
		return false;
	ret->index = reader_u64(&s->reader);
	ret->term = reader_u64(&s->reader);
	ret->bytes = reader_slice32(&s->reader, LIMIT_FRAME);
	return reader_ok(&s->reader);
}

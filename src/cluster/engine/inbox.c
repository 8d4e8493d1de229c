/*
 * inbox.c: what other hosts have forwarded to this one, the leader.
 */
#include "config.h"

#include "engine/inbox.h"

#include <assert.h>

#include "base/limits.h"

/* An inbox that once held more gives its memory back. */
#define KEEP_BYTES (2u << 20)

void
inbox_init(struct inbox *in)
{
	*in = (struct inbox){0};
	buf_init(&in->bytes, LIMIT_INBOX);
}

void
inbox_fini(struct inbox *in)
{
	buf_fini(&in->bytes);
}

bool
inbox_add(struct inbox *in, uint64_t member, struct slice command)
{
	size_t len = in->bytes.len;

	if (len + command.len + 12 > LIMIT_INBOX)
		return false;
	buf_u64(&in->bytes, member);
	buf_slice32(&in->bytes, command);
	if (buf_error(&in->bytes) != 0) { /* no memory: as it was */
		in->bytes.error = 0;
		in->bytes.len = len;
		return false;
	}
	in->n++;
	return true;
}

size_t
inbox_bytes(const struct inbox *in)
{
	return in->bytes.len - in->taken;
}

struct reader
inbox_read(const struct inbox *in)
{
	struct reader r;

	reader_init(&r, slice_of(in->bytes.ptr + in->taken, inbox_bytes(in)));
	return r;
}

bool
inbox_next(struct reader *r, uint64_t *ret_member, struct slice *ret)
{
	if (reader_left(r) == 0)
		return false;
	*ret_member = reader_u64(r);
	*ret = reader_slice32(r, LIMIT_COMMAND);
	assert(reader_ok(r)); /* we have written it */
	return true;
}

void
inbox_take(struct inbox *in, uint32_t n, const struct reader *upto)
{
	assert(n <= in->n);
	in->n -= n;
	in->taken = in->bytes.len - reader_left(upto);
	if (in->n == 0)
		inbox_clear(in);
}

void
inbox_clear(struct inbox *in)
{
	buf_reuse(&in->bytes, KEEP_BYTES);
	in->taken = 0;
	in->n = 0;
}

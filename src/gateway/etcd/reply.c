/*
 * reply.c: building a response, and reading it out in pieces.
 */
#include "config.h"

#include "etcd/reply.h"

#include <sys/param.h>

struct splice {
	struct kv *kv;	 /* held until it has been read */
	uint32_t offset; /* in the reply's bytes */
	bool with_value;
};

void
reply_init(struct reply *r)
{
	*r = (struct reply){0};
	buf_init(&r->bytes, LIMIT_ETCD_RESPONSE_KEYS * (size_t)32);
	buf_init(&r->splices, LIMIT_ETCD_RESPONSE_KEYS * sizeof(struct splice));
}

static const struct splice *
next_splice(const struct reply *r)
{
	return r->read_splices < r->splices.len ? (void *)(r->splices.ptr + r->read_splices) : NULL;
}

void
reply_fini(struct reply *r)
{
	for (const struct splice *s; (s = next_splice(r)) != NULL; r->read_splices += sizeof(*s))
		kv_release(s->kv);
	buf_fini(&r->bytes);
	buf_fini(&r->splices);
}

void
reply_kv(struct reply *r, unsigned id, struct kv *kv, bool with_value)
{
	struct splice s = {.kv = kv, .with_value = with_value};
	size_t len = kv_head(kv, with_value).len + (with_value ? kv_value(kv).len : 0);

	proto_length(&r->bytes, id, len);
	s.offset = (uint32_t)r->bytes.len;
	buf_raw(&r->splices, &s, sizeof(s));
	if (buf_error(&r->splices) == 0)
		kv_hold(kv);
	r->spliced_len += len;
}

struct reply_mark
reply_begin(struct reply *r, unsigned id)
{
	size_t offset = proto_begin(&r->bytes, id);

	return (struct reply_mark){.offset = offset, .size = reply_size(r)};
}

void
reply_end(struct reply *r, struct reply_mark mark)
{
	proto_end(&r->bytes, mark.offset, reply_size(r) - mark.size);
}

size_t
reply_size(const struct reply *r)
{
	return r->bytes.len + r->spliced_len;
}

size_t
reply_memory(const struct reply *r)
{
	return sizeof(*r) + r->bytes.cap + r->splices.cap;
}

bool
reply_overflowed(const struct reply *r)
{
	return buf_error(&r->bytes) != 0 || buf_error(&r->splices) != 0 ||
	    reply_size(r) > LIMIT_ETCD_RESPONSE;
}

/* Returns true once *offset has reached the end of `from'. */
static bool
copy_part(struct slice from, size_t *offset, struct buf *out, size_t max)
{
	size_t len = MIN(from.len - *offset, max - out->len);

	if (from.len > 0)
		buf_raw(out, (const uint8_t *)from.ptr + *offset, len);
	*offset += len;
	return *offset == from.len;
}

bool
reply_read(struct reply *r, struct buf *out, size_t max)
{
	for (const struct splice *s; (s = next_splice(r)) != NULL; r->read_splices += sizeof(*s)) {
		if (!copy_part(slice_of(r->bytes.ptr, s->offset), &r->read_bytes, out, max) ||
		    !copy_part(kv_head(s->kv, s->with_value), &r->read_head, out, max) ||
		    (s->with_value && !copy_part(kv_value(s->kv), &r->read_value, out, max)))
			return false;
		kv_release(s->kv);
		r->read_head = r->read_value = 0;
	}
	return copy_part(buf_slice(&r->bytes), &r->read_bytes, out, max);
}

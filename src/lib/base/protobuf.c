/*
 * protobuf.c: see protobuf.h.
 */
#include "config.h"

#include "base/protobuf.h"

enum { WIRE_VARINT, WIRE_64BIT, WIRE_LENGTH_PREFIXED, WIRE_32BIT = 5 };

static bool
take_bytes(struct slice *input, uint64_t len, struct slice *ret)
{
	if (len > input->len)
		return false;
	*ret = slice_of(input->ptr, len);
	*input = slice_of((const uint8_t *)input->ptr + len, input->len - len);
	return true;
}

static bool
take_varint(struct slice *input, uint64_t *ret)
{
	const uint8_t *bytes = input->ptr;
	struct slice taken;

	*ret = 0;
	for (size_t i = 0; i < input->len && i < 10; i++) {
		*ret |= (uint64_t)(bytes[i] & 0x7f) << (7 * i);
		if (bytes[i] < 0x80)
			return take_bytes(input, i + 1, &taken);
	}
	return false;
}

bool
proto_next(struct slice *input, struct proto_field *ret)
{
	uint64_t tag, len;

	if (!take_varint(input, &tag) || tag > UINT32_MAX)
		return false;
	*ret = (struct proto_field){.id = (unsigned)(tag >> 3)};
	switch (tag & 7) {
	case WIRE_VARINT:
		return take_varint(input, &ret->number);
	case WIRE_64BIT:
		return take_bytes(input, 8, &ret->bytes);
	case WIRE_32BIT:
		return take_bytes(input, 4, &ret->bytes);
	case WIRE_LENGTH_PREFIXED:
		ret->has_bytes = true;
		return take_varint(input, &len) && take_bytes(input, len, &ret->bytes);
	default:
		return false;
	}
}

size_t
proto_varint_size(uint64_t value)
{
	return (size_t)(70 - __builtin_clzll(value | 1)) / 7;
}

static void
store_varint(uint8_t *to, size_t size, uint64_t value)
{
	for (; size > 1; size--, value >>= 7)
		*to++ = (uint8_t)(value | 0x80);
	*to = (uint8_t)value;
}

void
proto_varint(struct buf *out, uint64_t value)
{
	size_t size = proto_varint_size(value);
	uint8_t *to = buf_grow(out, size);

	if (to != NULL)
		store_varint(to, size, value);
}

void
proto_number(struct buf *out, unsigned id, int64_t value)
{
	if (value == 0)
		return;
	proto_varint(out, id << 3 | WIRE_VARINT);
	proto_varint(out, (uint64_t)value);
}

void
proto_bytes(struct buf *out, unsigned id, struct slice value)
{
	if (value.len == 0)
		return;
	proto_length(out, id, value.len);
	buf_raw(out, value.ptr, value.len);
}

void
proto_length(struct buf *out, unsigned id, size_t len)
{
	proto_varint(out, id << 3 | WIRE_LENGTH_PREFIXED);
	proto_varint(out, len);
}

size_t
proto_begin(struct buf *out, unsigned id)
{
	proto_length(out, id, UINT32_MAX);
	return out->len;
}

/* A varint may be padded with zero digits, so the content never has to move. */
void
proto_end(struct buf *out, size_t offset, size_t len)
{
	if (buf_error(out) == 0)
		store_varint(out->ptr + offset - PROTO_LENGTH_BYTES, PROTO_LENGTH_BYTES, len);
}

/*
 * proto.c: see proto.h.
 */
#include "config.h"

#include "etcd/proto.h"

#include <sys/types.h>

#include <errno.h>

static int
count_fields(const ProtobufCMessageDescriptor *type, struct slice input, unsigned depth,
    ssize_t *n_left)
{
	uint64_t seen = 0;
	int err = depth > PROTO_DEPTH_MAX ? -E2BIG : 0;

	while (err == 0 && input.len > 0) {
		const ProtobufCFieldDescriptor *field;
		struct proto_field f;
		uint64_t bit;

		if (!proto_next(&input, &f))
			return -EBADMSG;
		field = protobuf_c_message_descriptor_get_field(type, f.id);
		/* A packed list has up to one element per byte. */
		if (field != NULL && field->type == PROTOBUF_C_TYPE_ENUM)
			*n_left -= (ssize_t)f.bytes.len;
		if (--*n_left < 0)
			return -E2BIG;
		if (field == NULL || field->type != PROTOBUF_C_TYPE_MESSAGE)
			continue;
		/* No client sends a message in parts, and merging parts takes quadratic time. */
		bit = UINT64_C(1) << (field - type->fields);
		if (!f.has_bytes || ((seen & bit) && field->label != PROTOBUF_C_LABEL_REPEATED))
			return -EBADMSG;
		seen |= bit;
		err = count_fields(field->descriptor, f.bytes, depth + 1, n_left);
	}
	return err;
}

int
proto_check(const ProtobufCMessageDescriptor *type, struct slice message, size_t max_fields)
{
	ssize_t n_left = (ssize_t)max_fields;
	int err = count_fields(type, message, 1, &n_left);

	return err != 0 ? err : (int)((ssize_t)max_fields - n_left);
}

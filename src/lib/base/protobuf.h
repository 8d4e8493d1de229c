/*
 * protobuf.h: reading and writing single fields of gRPC messages.
 */
#ifndef BASE_PROTOBUF_H
#define BASE_PROTOBUF_H

#include "base/buf.h"

enum { PROTO_LENGTH_BYTES = 5 }; /* of a length that is filled in later */

struct proto_field {
	unsigned id;	    /* field number */
	bool has_bytes;	    /* it is length-delimited */
	uint64_t number;    /* the value of a varint */
	struct slice bytes; /* the value of any other field */
};

/* Takes the first field off the input.  Returns false at the end or at a malformed field. */
bool proto_next(struct slice *input, struct proto_field *ret);

size_t proto_varint_size(uint64_t);
void proto_varint(struct buf *, uint64_t);
void proto_number(struct buf *, unsigned id, int64_t);	   /* omits 0 */
void proto_bytes(struct buf *, unsigned id, struct slice); /* omits an empty value */
void proto_length(struct buf *, unsigned id, size_t len);  /* the content must follow */
/* Starts a field of unknown length, and returns the offset of its content for proto_end(). */
size_t proto_begin(struct buf *, unsigned id);
void proto_end(struct buf *, size_t offset, size_t len);

#endif

/*
 * proto.h: the protobuf wire format, where protobuf-c does not suffice.
 *
 * protobuf-c decodes requests, after proto_check() has bounded their depth and size.  Responses
 * with keys are encoded by hand, because stored versions are already encoded (mvcc.h).
 */
#ifndef ETCD_PROTO_H
#define ETCD_PROTO_H

#include <protobuf-c/protobuf-c.h>

#include "base/buf.h"
#include "base/protobuf.h"
#include "etcd/limits_etcd.h"

enum { PROTO_DEPTH_MAX = 2 * LIMIT_ETCD_DEPTH + 1 }; /* each Txn level is two messages */

/* Returns the number of fields, -EBADMSG, or -E2BIG for too many fields or levels. */
int proto_check(const ProtobufCMessageDescriptor *, struct slice message, size_t max_fields);

static inline struct slice
proto_slice(ProtobufCBinaryData bytes)
{
	return slice_of(bytes.data, bytes.len);
}

#endif

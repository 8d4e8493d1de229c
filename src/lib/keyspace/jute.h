/*
 * jute.h: ZooKeeper's encoding, and the numbers of its protocol.
 *
 * Big endian; a string or buffer is its length and bytes, and a list its count and items; a
 * length of -1 is null.  Errors are sticky, as in base/buf.h and base/reader.h.
 */
#ifndef KEYSPACE_JUTE_H
#define KEYSPACE_JUTE_H

#include <endian.h>

#include "base/buf.h"
#include "base/reader.h"

enum zk_op {
	OP_CLOSE_SESSION = -11,
	OP_ERROR = -1,
	OP_CREATE = 1,
	OP_DELETE,
	OP_EXISTS,
	OP_GET_DATA,
	OP_SET_DATA,
	OP_GET_ACL,
	OP_SET_ACL,
	OP_GET_CHILDREN,
	OP_SYNC,
	OP_PING = 11,
	OP_GET_CHILDREN2,
	OP_CHECK,
	OP_MULTI,
	OP_CREATE2,
	OP_RECONFIG,
	OP_CHECK_WATCHES,
	OP_REMOVE_WATCHES,
	OP_CREATE_CONTAINER,
	OP_CREATE_TTL = 21,
	OP_MULTI_READ,
	OP_AUTH = 100,
	OP_SET_WATCHES,
	OP_SASL,
	OP_GET_EPHEMERALS,
	OP_COUNT_CHILDREN,
	OP_SET_WATCHES2,
	OP_ADD_WATCH,
	OP_WHO_AM_I,
	OP_RAISE_STAT = 0x676f7601, /* ours, for gov import: a path, and the stat to raise it to */
};

enum zk_error {
	ZK_WAITS = 1, /* ours: there is no answer yet */
	ZK_OK = 0,
	ZK_SYSTEM_ERROR = -1,
	ZK_NOT_TRIED = -2, /* RuntimeInconsistency: behind the one of a multi that has failed */
	ZK_MARSHALLING = -5,
	ZK_UNIMPLEMENTED = -6,
	ZK_BAD_ARGUMENTS = -8,
	ZK_NO_NODE = -101,
	ZK_NO_AUTH = -102,
	ZK_BAD_VERSION = -103,
	ZK_NO_CHILDREN_FOR_EPHEMERALS = -108,
	ZK_NODE_EXISTS = -110,
	ZK_NOT_EMPTY = -111,
	ZK_INVALID_ACL = -114,
	ZK_AUTH_FAILED = -115,
	ZK_NOT_READ_ONLY = -119,
	ZK_NO_WATCHER = -121,
	ZK_RECONFIG_DISABLED = -123,
	ZK_LOGIN_REQUIRED = -124,
};

/* Ours: a node of this name and a number has its siblings' sequence go on behind that. */
#define ZK_PASS_SEQUENCE "govfs-sequence-"

/* Ours: a gateway that knows OP_RAISE_STAT appends its cluster ID to a sync of this path. */
#define ZK_PROBE "/zookeeper/govfs-probe"

enum { JUTE_STAT = 68 }; /* bytes */

static inline int32_t
jute_int(struct reader *r)
{
	return (int32_t)__builtin_bswap32(reader_u32(r));
}

static inline int64_t
jute_long(struct reader *r)
{
	return (int64_t)reader_be64(r);
}

/* Null has no pointer, and an empty one has. */
static inline struct slice
jute_bytes(struct reader *r)
{
	int32_t len = jute_int(r);

	if (len < -1)
		reader_fail(r);
	return len < 0 ? SLICE_EMPTY : len == 0 ? slice_str("") : reader_raw(r, (size_t)len);
}

struct jute_stat {
	uint64_t czxid, mzxid, pzxid, ctime_ms, mtime_ms, owner;
	uint32_t version, aversion;
	uint32_t next_number; /* of its sequential children */
};

static inline void
jute_stat(struct reader *r, struct jute_stat *ret)
{
	uint32_t cversion;

	ret->czxid = reader_be64(r);
	ret->mzxid = reader_be64(r);
	ret->ctime_ms = reader_be64(r);
	ret->mtime_ms = reader_be64(r);
	ret->version = (uint32_t)jute_int(r);
	cversion = (uint32_t)jute_int(r);
	ret->aversion = (uint32_t)jute_int(r);
	ret->owner = reader_be64(r);
	(void)jute_int(r);
	/* cversion counts both the creation and the deletion of a child. */
	ret->next_number = (uint32_t)(((uint64_t)cversion + (uint32_t)jute_int(r)) / 2);
	ret->pzxid = reader_be64(r);
}

static inline void
jute_put_int(struct buf *b, int32_t n)
{
	buf_u32(b, __builtin_bswap32((uint32_t)n));
}

static inline void
jute_put_long(struct buf *b, uint64_t n)
{
	buf_u64(b, __builtin_bswap64(n));
}

static inline void
jute_put_bytes(struct buf *b, struct slice s)
{
	jute_put_int(b, (int32_t)s.len);
	buf_raw(b, s.ptr, s.len);
}

/* In the place of one that was put there before. */
static inline void
jute_set_int(struct buf *b, size_t at, int32_t n)
{
	if (buf_error(b) == 0)
		buf_put_u32_at(b, at, __builtin_bswap32((uint32_t)n));
}

/* Before each part of a multi; OP_ERROR and `last': behind them. */
static inline void
jute_put_part(struct buf *b, enum zk_op op, bool last, int32_t err)
{
	jute_put_int(b, op);
	buf_u8(b, last);
	jute_put_int(b, err);
}

#endif

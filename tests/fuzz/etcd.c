/*
 * etcd.c: fuzzes the etcd gateway's parsers: protobuf, JSON and key paths.
 */
#include "config.h"

#include <assert.h>

#include "base/limits.h"
#include "command/deal.h"
#include "etcd/proto_json.h"
#include "etcd/validate.h"
#include "keyspace/keypath.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
decode_op(struct slice bytes)
{
	Etcd__RequestOp *op;

	if (proto_check(&etcd__request_op__descriptor, bytes, LIMIT_ETCD_FIELDS) < 0)
		return;
	op = etcd__request_op__unpack(NULL, bytes.len, bytes.ptr);
	if (op != NULL)
		(void)etcd_validate(op, LIMIT_ETCD_OPS);
	etcd__request_op__free_unpacked(op, NULL);
}

/* A key survives the round trip, and the guard for any of its prefixes covers its path. */
static void
map_key(struct slice key, struct buf *back)
{
	struct key_path file, guarded;

	if (!etcd_key_to_path(key, &file))
		return;
	assert(etcd_path_to_key(file.path, file.label, back) && slice_eq(buf_slice(back), key));
	for (size_t len = 0; len <= key.len; len += 1 + len / 4) {
		etcd_prefix_to_path_prefix(slice_of(key.ptr, len), &guarded);
		if (key_is_cut_in_prefix(file.path, guarded.path))
			continue; /* the guard matches these too */
		assert(guarded.path.len <= file.path.len &&
		    memcmp(guarded.bytes, file.bytes, guarded.path.len) == 0);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice input = slice_of(data, size), text = input;
	struct buf out;

	buf_init(&out, LIMIT_FILE_MAX);
	decode_op(input);
	if (proto_from_json(&etcd__request_op__descriptor, &text, LIMIT_ETCD_FIELDS, &out) == 0)
		decode_op(buf_slice(&out));
	(void)etcd_path_to_key(input, SLICE_EMPTY, &out);
	map_key(input, &out);
	buf_fini(&out);
	return 0;
}

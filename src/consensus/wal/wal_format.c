/*
 * wal_format.c: encoding and checking the log's bytes.
 */
#include "config.h"

#include "wal/wal_format.h"

#include <assert.h>
#include <xxhash.h>

#include "base/buf.h"
#include "base/reader.h"

#define HEADER_MAGIC 0x47535747u /* "GWSG" */
#define RECORD_MAGIC 0x43525747u /* "GWRC" */
#define SLOT_MAGIC 0x54565747u	 /* "GWVT" */
#define FORMAT_VERSION 1
#define HEADER_BYTES 64 /* under the checksum */
#define SLOT_BYTES 80	/* likewise */
#define LOGBASE_AT (SLOT_BYTES + 8 + 4)
#define LOGBASE_SUM (LOGBASE_AT + WAL_LOGBASE_BYTES + 4)
#define RECORD_SUMMED (WAL_RECORD_HEADER - 8)

static uint64_t logbase_sum(const uint8_t *block);
static bool record_begins(struct slice, uint64_t seq, size_t at);
static uint64_t record_sum(const uint8_t *, size_t size, uint64_t prev);

size_t
wal_record_size(size_t payload_len)
{
	return WAL_RECORD_HEADER + ((payload_len + 7) & ~(size_t)7);
}

void
wal_header_write(const struct wal_segment_header *h, uint8_t *block)
{
	struct buf b = {.ptr = block, .cap = WAL_BLOCK, .max = WAL_BLOCK};

	memset(block, 0, WAL_BLOCK);
	buf_u32(&b, HEADER_MAGIC);
	buf_u32(&b, FORMAT_VERSION);
	buf_u64(&b, h->seq);
	buf_u64(&b, h->first_index);
	buf_u64(&b, h->chain);
	buf_raw(&b, h->cluster, sizeof(h->cluster));
	buf_u64(&b, h->member);
	buf_u64(&b, 0);
	assert(b.len == HEADER_BYTES);
	buf_u64(&b, XXH3_64bits(block, HEADER_BYTES));
}

bool
wal_header_read(struct slice block, struct wal_segment_header *ret)
{
	struct wal_segment_header h;
	struct slice cluster;
	struct reader r;

	reader_init(&r, block);
	if (reader_u32(&r) != HEADER_MAGIC || reader_u32(&r) != FORMAT_VERSION)
		return false;
	h.seq = reader_u64(&r);
	h.first_index = reader_u64(&r);
	h.chain = reader_u64(&r);
	cluster = reader_raw(&r, sizeof(h.cluster));
	h.member = reader_u64(&r);
	reader_u64(&r);
	if (!reader_ok(&r) || h.seq == 0 || h.seq > UINT32_MAX ||
	    h.first_index == 0)
		return false;
	if (reader_u64(&r) != XXH3_64bits(block.ptr, HEADER_BYTES) ||
	    !reader_ok(&r))
		return false;
	memcpy(h.cluster, cluster.ptr, sizeof(h.cluster));
	*ret = h;
	return true;
}

void
wal_slot_write(const struct wal_slot *s, uint8_t *block)
{
	struct buf b = {.ptr = block, .cap = WAL_BLOCK, .max = WAL_BLOCK};

	memset(block, 0, WAL_BLOCK);
	buf_u32(&b, SLOT_MAGIC);
	buf_u32(&b, FORMAT_VERSION);
	buf_u64(&b, s->counter);
	buf_u64(&b, s->term);
	buf_u64(&b, s->vote);
	buf_u64(&b, s->durable);
	buf_u64(&b, s->commit);
	buf_u64(&b, s->first_seq);
	buf_raw(&b, s->cluster, sizeof(s->cluster));
	buf_u64(&b, s->member);
	assert(b.len == SLOT_BYTES && s->logbase_len <= WAL_LOGBASE_BYTES);
	buf_u64(&b, XXH3_64bits(block, SLOT_BYTES));
	/* Behind what the first release wrote, which looks no further. */
	buf_u32(&b, s->logbase_len);
	buf_raw(&b, s->logbase, s->logbase_len);
	b.len = LOGBASE_SUM;
	buf_u64(&b, logbase_sum(block));
}

static uint64_t
logbase_sum(const uint8_t *block)
{
	return XXH3_64bits_withSeed(block + SLOT_BYTES + 8,
	    LOGBASE_SUM - SLOT_BYTES - 8, 1);
}

bool
wal_slot_read(struct slice block, struct wal_slot *ret)
{
	struct wal_slot s;
	struct slice cluster, logbase;
	uint64_t sum;
	struct reader r;

	reader_init(&r, block);
	if (reader_u32(&r) != SLOT_MAGIC || reader_u32(&r) != FORMAT_VERSION)
		return false;
	s.counter = reader_u64(&r);
	s.term = reader_u64(&r);
	s.vote = reader_u64(&r);
	s.durable = reader_u64(&r);
	s.commit = reader_u64(&r);
	s.first_seq = reader_u64(&r);
	cluster = reader_raw(&r, sizeof(s.cluster));
	s.member = reader_u64(&r);
	if (!reader_ok(&r) ||
	    reader_u64(&r) != XXH3_64bits(block.ptr, SLOT_BYTES) ||
	    !reader_ok(&r))
		return false;
	memcpy(s.cluster, cluster.ptr, sizeof(s.cluster));
	/* The first release left zeros there. */
	s.logbase_len = reader_u32(&r);
	logbase = reader_raw(&r, LOGBASE_SUM - LOGBASE_AT);
	sum = reader_u64(&r);
	if (!reader_ok(&r) || s.logbase_len > WAL_LOGBASE_BYTES ||
	    ((s.logbase_len > 0 || sum != 0) && sum != logbase_sum(block.ptr)))
		return false;
	memcpy(s.logbase, logbase.ptr, s.logbase_len);
	*ret = s;
	return true;
}

uint64_t
wal_record_write(const struct wal_record *rec, uint8_t *out)
{
	size_t size = wal_record_size(rec->payload.len);
	struct buf b = {.ptr = out, .cap = size, .max = size};
	struct slice payload;
	uint64_t sum;

	assert(rec->payload.len <= UINT32_MAX / 2);
	buf_u32(&b, RECORD_MAGIC);
	buf_u32(&b, (uint32_t)rec->payload.len);
	buf_u64(&b, rec->pos);
	buf_u64(&b, rec->prev);
	buf_u64(&b, rec->durable);
	buf_u64(&b, rec->index);
	buf_u64(&b, rec->term);
	buf_u64(&b, rec->commit);
	buf_u64(&b, (uint64_t)rec->kind | (uint64_t)rec->type << 8);
	assert(b.len == RECORD_SUMMED);
	payload = slice_copy(out + WAL_RECORD_HEADER, rec->payload);
	memset(out + WAL_RECORD_HEADER + payload.len, 0,
	    size - WAL_RECORD_HEADER - payload.len);
	sum = record_sum(out, size, rec->prev);
	buf_u64(&b, sum);
	return sum;
}

/* Header and padded payload, all but the checksum itself. */
static uint64_t
record_sum(const uint8_t *p, size_t size, uint64_t prev)
{
	uint64_t sum = XXH3_64bits_withSeed(p, RECORD_SUMMED, prev);

	return XXH3_64bits_withSeed(p + WAL_RECORD_HEADER,
	    size - WAL_RECORD_HEADER, sum);
}

bool
wal_record_read(struct slice bytes, uint64_t seq, size_t offset,
    struct wal_record *ret)
{
	const uint8_t *p = (const uint8_t *)bytes.ptr + offset;
	struct wal_record rec;
	struct reader r;
	uint64_t kinds;
	size_t len, size;

	assert(offset <= bytes.len);
	reader_init(&r, slice_of(p, bytes.len - offset));
	if (reader_u32(&r) != RECORD_MAGIC)
		return false;
	len = reader_u32(&r);
	rec.pos = reader_u64(&r);
	size = wal_record_size(len);
	if (rec.pos != wal_pos(seq, offset) || size > bytes.len - offset)
		return false;
	rec.prev = reader_u64(&r);
	rec.durable = reader_u64(&r);
	rec.index = reader_u64(&r);
	rec.term = reader_u64(&r);
	rec.commit = reader_u64(&r);
	kinds = reader_u64(&r);
	rec.sum = reader_u64(&r);
	if (!reader_ok(&r) || rec.sum != record_sum(p, size, rec.prev))
		return false;
	rec.kind = (uint8_t)kinds;
	rec.type = (uint8_t)(kinds >> 8);
	rec.payload = slice_of(p + WAL_RECORD_HEADER, len);
	*ret = rec;
	return true;
}

uint64_t
wal_vouched(struct slice bytes, uint64_t seq, size_t offset, size_t *ret_end)
{
	struct wal_record rec;
	uint64_t vouched = 0;
	size_t at = offset;

	/* Damaged lengths make every place of a record possible. */
	while (at + WAL_RECORD_HEADER <= bytes.len) {
		if (!wal_record_read(bytes, seq, at, &rec)) {
			if (record_begins(bytes, seq, at))
				*ret_end = at + WAL_RECORD_HEADER;
			at += 8;
			continue;
		}
		if (rec.durable > vouched)
			vouched = rec.durable;
		at += wal_record_size(rec.payload.len);
		*ret_end = at;
	}
	return vouched;
}

/* One was begun here in this life of the segment, whole or not. */
static bool
record_begins(struct slice bytes, uint64_t seq, size_t at)
{
	struct reader r;

	reader_init(&r, slice_of((const uint8_t *)bytes.ptr + at,
	    bytes.len - at));
	if (reader_u32(&r) != RECORD_MAGIC)
		return false;
	reader_u32(&r);
	return reader_u64(&r) == wal_pos(seq, at);
}

/*
 * pack.c: the compressed records of one block of revisions.  See pack.h.
 *
 * Piece 0 of a block is its header.  The other pieces, joined and expanded, are the records in
 * order, each after its 16-bit length.  A piece fits in one page of LMDB, which therefore never
 * has to search for adjacent free pages.
 *
 * All constants here shape replicated state, so changing one needs a new feature level.
 */
#include "config.h"

#include "past/pack.h"

#include <sys/param.h>

#include <assert.h>
#include <stdlib.h>

#include "past/lz.h"

enum {
	PIECE_BYTES = 4000,
	RECORD_BYTES_MAX = 4096, /* larger records lose their contents one by one */
	RECORDS_MIN = 4,	 /* fewer are smaller as rows */
	LOOSE_REVISIONS = 256,	 /* the newest records are read and changed most */
	PLAIN_BYTES_MAX = PAST_BLOCK * (2 + RECORD_BYTES_MAX),
};

_Static_assert(PAST_BLOCK == 32, "a bit of a 32-bit mask for each revision");

struct pack_header {
	uint32_t present; /* records that exist; never 0 */
	uint32_t stored;  /* records in the pieces: the same, except before pack_purge() */
	uint32_t plain_len;
	uint8_t n_pieces;
};

static uint32_t
bit_of(uint64_t rev)
{
	return UINT32_C(1) << rev % PAST_BLOCK;
}

void
packing_get(struct store_txn *txn, struct packing *ret)
{
	struct reader r;

	*ret = (struct packing){.grouped_from = UINT64_MAX};
	if (!schema_get(txn, FAMILY_PACKING, 0, 0, &r))
		return;
	ret->next_block = reader_u64(&r);
	ret->grouped_from = reader_u64(&r);
}

static void
packing_put(struct store_txn *txn, const struct packing *state)
{
	uint8_t bytes[sizeof(*state)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, state->next_block);
	buf_u64(&b, state->grouped_from);
	schema_put(txn, FAMILY_PACKING, 0, 0, &b);
}

static bool
header_get(struct store_txn *txn, uint64_t block, struct pack_header *ret)
{
	struct reader r;

	if (!schema_get(txn, FAMILY_PACK, block, 0, &r))
		return false;
	ret->present = reader_u32(&r);
	ret->stored = reader_u32(&r);
	ret->plain_len = reader_u32(&r);
	ret->n_pieces = reader_u8(&r);
	return reader_done(&r) && (ret->present & ~ret->stored) == 0 && ret->plain_len > 0 &&
	    ret->plain_len <= PLAIN_BYTES_MAX;
}

static void
header_put(struct store_txn *txn, uint64_t block, const struct pack_header *h)
{
	uint8_t bytes[sizeof(*h)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u32(&b, h->present);
	buf_u32(&b, h->stored);
	buf_u32(&b, h->plain_len);
	buf_u8(&b, h->n_pieces);
	schema_put(txn, FAMILY_PACK, block, 0, &b);
}

/* ---- reading ---- */

static struct pack *
find_cached(struct store_txn *txn, uint64_t block)
{
	struct record_cache *cache = store_memo(txn);

	for (unsigned i = 0; cache != NULL && i < CACHED_PACKS; i++) {
		if (cache->packs[i].present != 0 && cache->packs[i].block == block)
			return &cache->packs[i];
	}
	return NULL;
}

static bool
expand_pieces(struct store_txn *txn, uint64_t block, const struct pack_header *h, struct buf *ret)
{
	struct reader piece;
	struct buf joined;
	bool valid;

	buf_init(&joined, SIZE_MAX);
	(void)buf_reserve(&joined, (size_t)h->n_pieces * PIECE_BYTES);
	for (unsigned i = 1; i <= h->n_pieces; i++) {
		if (schema_get(txn, FAMILY_PACK, block, i, &piece))
			buf_raw(&joined, piece.ptr, reader_left(&piece));
	}
	ret->max = PLAIN_BYTES_MAX;
	buf_reset(ret);
	if (buf_error(&joined) != 0 || !buf_reserve(ret, h->plain_len))
		abort(); /* see retention_alloc() */
	ret->len = h->plain_len;
	valid = lz_expand(buf_slice(&joined), ret->ptr, ret->len);
	buf_fini(&joined);
	return valid;
}

/* NULL: it is damaged, which the digest will show. */
static const struct pack *
load_pack(struct store_txn *txn, uint64_t block, const struct pack_header *h)
{
	struct pack *p = find_cached(txn, block);
	struct record_cache *cache;
	struct reader r;

	if (p != NULL)
		return p;
	cache = record_cache_of(txn);
	p = &cache->packs[cache->n_loaded++ % CACHED_PACKS];
	p->present = 0;
	if (!expand_pieces(txn, block, h, &p->plain))
		return NULL;
	reader_init(&r, buf_slice(&p->plain));
	for (unsigned i = 0; i < PAST_BLOCK; i++) {
		if ((h->stored & bit_of(i)) != 0)
			p->records[i] = reader_slice16(&r, RECORD_BYTES_MAX);
	}
	if (!reader_done(&r))
		return NULL;
	p->block = block;
	p->present = h->present;
	return p;
}

bool
pack_peek_cached(struct store_txn *txn, uint64_t rev, struct slice *ret)
{
	const struct pack *p = find_cached(txn, rev / PAST_BLOCK);

	if (p == NULL || (p->present & bit_of(rev)) == 0)
		return false;
	*ret = p->records[rev % PAST_BLOCK];
	return true;
}

bool
pack_peek(struct store_txn *txn, uint64_t rev, struct slice *ret)
{
	struct pack_header h;

	if (find_cached(txn, rev / PAST_BLOCK) == NULL && header_get(txn, rev / PAST_BLOCK, &h) &&
	    (h.present & bit_of(rev)) != 0)
		(void)load_pack(txn, rev / PAST_BLOCK, &h);
	return pack_peek_cached(txn, rev, ret);
}

uint64_t
pack_after_in_block(struct store_txn *txn, uint64_t rev)
{
	const uint64_t block = (rev + 1) / PAST_BLOCK;
	const struct pack *cached = find_cached(txn, block);
	struct pack_header h;

	assert(rev != UINT64_MAX);
	if (cached != NULL)
		h.present = cached->present;
	else if (!header_get(txn, block, &h))
		return 0;
	h.present &= ~(bit_of(rev + 1) - 1);
	return h.present == 0 ? 0 : block * PAST_BLOCK + (unsigned)__builtin_ctz(h.present);
}

uint64_t
pack_after(struct store_txn *txn, uint64_t rev)
{
	struct slice key, value;
	struct pack_header h;
	uint64_t found;
	struct key k;

	if (rev == UINT64_MAX)
		return 0;
	found = pack_after_in_block(txn, rev);
	if (found != 0)
		return found;
	for (uint64_t block = (rev + 1) / PAST_BLOCK + 1;
	    store_seek(txn, schema_prefix(&k, FAMILY_PACK, 2, block, 0), false, &key, &value) &&
	    schema_parse(key, FAMILY_PACK, &block, NULL, NULL) && header_get(txn, block, &h);
	    block++) {
		if (h.present != 0)
			return block * PAST_BLOCK + (unsigned)__builtin_ctz(h.present);
	}
	return 0;
}

uint64_t
pack_before(struct store_txn *txn, uint64_t rev)
{
	struct slice key, value;
	struct pack_header h;
	struct key k;

	for (uint64_t block = rev / PAST_BLOCK + 1;
	    store_seek_back(txn, schema_prefix(&k, FAMILY_PACK, 2, block, 0), &key, &value) &&
	    schema_parse(key, FAMILY_PACK, &block, NULL, NULL) && header_get(txn, block, &h);) {
		if (block == rev / PAST_BLOCK)
			h.present &= bit_of(rev) - 1;
		if (h.present != 0)
			return (block + 1) * PAST_BLOCK - 1 - (unsigned)__builtin_clz(h.present);
	}
	return 0;
}

/* ---- writing ---- */

/* Deletes the pieces, and drops the pack from the cache. */
static void
delete_pieces(struct store_txn *txn, uint64_t block, const struct pack_header *h)
{
	struct pack *cached = find_cached(txn, block);

	if (cached != NULL)
		cached->present = 0;
	for (unsigned i = 0; i <= h->n_pieces; i++)
		schema_del(txn, FAMILY_PACK, block, i);
}

/* The block has no pack.  Frees `plain'. */
static void
write_pack(struct store_txn *txn, uint64_t block, uint32_t present, struct buf *plain)
{
	struct pack_header h = {.present = present, .stored = present,
	    .plain_len = (uint32_t)plain->len};
	struct buf packed;
	struct key k;

	buf_init(&packed, SIZE_MAX);
	if (buf_error(plain) == 0)
		lz_compress(buf_slice(plain), &packed);
	if (buf_error(plain) != 0 || buf_error(&packed) != 0)
		abort(); /* see retention_alloc() */
	h.n_pieces = (uint8_t)howmany(packed.len, PIECE_BYTES);
	header_put(txn, block, &h);
	for (size_t i = 0; i < h.n_pieces; i++) {
		store_add(txn, schema_prefix(&k, FAMILY_PACK, 2, block, i + 1),
		    slice_of(packed.ptr + i * PIECE_BYTES,
		    MIN(packed.len - i * PIECE_BYTES, PIECE_BYTES)));
	}
	buf_fini(&packed);
	buf_fini(plain);
}

/* Eviction removes records one at a time, and mostly all of a pack: so only the header changes. */
bool
pack_remove(struct store_txn *txn, uint64_t rev)
{
	const uint64_t block = rev / PAST_BLOCK;
	struct pack *cached = find_cached(txn, block);
	struct pack_header h;

	if (!header_get(txn, block, &h) || (h.present & bit_of(rev)) == 0)
		return false;
	h.present &= ~bit_of(rev);
	if (cached != NULL)
		cached->present = h.present;
	if (h.present != 0)
		header_put(txn, block, &h);
	else
		delete_pieces(txn, block, &h);
	return true;
}

void
pack_purge(struct store_txn *txn, uint64_t block)
{
	const struct pack *p;
	struct pack_header h;
	struct buf plain;

	if (!header_get(txn, block, &h) || h.present == h.stored ||
	    (p = load_pack(txn, block, &h)) == NULL)
		return;
	buf_init(&plain, PLAIN_BYTES_MAX);
	for (unsigned i = 0; i < PAST_BLOCK; i++) {
		if ((h.present & bit_of(i)) != 0)
			buf_slice16(&plain, p->records[i]);
	}
	delete_pieces(txn, block, &h);
	write_pack(txn, block, h.present, &plain);
}

/* Under a version or size limit in gov.keep, each write would rewrite an older pack. */
static bool
is_counted(struct store_txn *txn, uint64_t rev, struct slice record)
{
	struct reader in, size;
	struct slice value;
	struct key k;
	uint64_t ino;

	if (store_first(txn, schema_prefix(&k, FAMILY_PAST_SIZE, 0, 0, 0)).len == 0)
		return false;
	reader_init(&in, record);
	reader_init(&in, reader_slice32(&in, UINT32_MAX));
	while (record_value_next(&in, &ino, &value)) {
		if (schema_get(txn, FAMILY_PAST_SIZE, ino, rev, &size))
			return true;
	}
	return false;
}

/* `first' is the block's first row. */
static void
pack_block(struct store_txn *txn, uint64_t first)
{
	const uint64_t block = first / PAST_BLOCK;
	uint64_t rev = first - 1;
	uint32_t present = 0;
	unsigned n = 0;
	struct slice record;
	struct buf plain;
	struct key k;

	buf_init(&plain, PLAIN_BYTES_MAX);
	while (record_row_next(txn, rev, &rev, &record) && rev / PAST_BLOCK == block) {
		if (record.len > RECORD_BYTES_MAX || is_counted(txn, rev, record))
			continue;
		buf_slice16(&plain, record);
		present |= bit_of(rev);
		n++;
	}
	if (n < RECORDS_MIN) {
		buf_fini(&plain);
		return;
	}
	for (rev = first; rev / PAST_BLOCK == block; rev++) {
		if ((present & bit_of(rev)) != 0)
			store_del(txn, record_key(&k, rev));
	}
	write_pack(txn, block, present, &plain);
}

static bool
is_due(uint64_t block, const struct tree_past *past)
{
	return block + 1 + LOOSE_REVISIONS / PAST_BLOCK <= past->newest / PAST_BLOCK;
}

void
pack_step(struct store_txn *txn, const struct tree_past *past)
{
	struct packing state;
	struct slice record;
	uint64_t first;

	packing_get(txn, &state);
	if (state.grouped_from == UINT64_MAX) {
		state.grouped_from = past->newest / PAST_BLOCK + 1;
		packing_put(txn, &state);
	}
	if (!is_due(state.next_block, past))
		return;
	if (!record_row_next(txn, MAX(state.next_block * PAST_BLOCK, 1) - 1, &first, &record))
		first = past->newest;
	state.next_block = first / PAST_BLOCK;
	if (is_due(state.next_block, past)) {
		pack_block(txn, first);
		state.next_block++;
	}
	packing_put(txn, &state);
}

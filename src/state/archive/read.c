/*
 * read.c: a stream that nobody vouches for becomes pairs again.
 */
#include "config.h"

#include "archive/archive.h"

#include <zstd.h>

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "archive/archive_format.h"
#include "base/reader.h"
#include "command/command.h"
#include "store/digest.h"
#include "tree/schema.h"

struct archive {
	int fd;
	bool owns_fd;
	const char *name;    /* borrowed */
	uint64_t offset;     /* of the next byte of fd */
	uint64_t block_at;   /* of the block that is being read */
	struct archive_header header;
	uint8_t *members;    /* header.members */
	uint8_t *packed, *pairs; /* buffers for a block */
	size_t packed_cap, pairs_cap;
	struct reader reader; /* what is left of pairs */
	uint32_t n_left;     /* pairs in it */
	struct digest_pair next[64]; /* out of it, with their hashes */
	unsigned n_next, at;
	uint64_t sum;	     /* of what was read last */
	uint8_t last[STORE_KEY_MAX]; /* key read last */
	size_t last_len;
	uint64_t n;	     /* pairs read */
	struct digest digest; /* over them */
	int error;	     /* sticky; 1: read to its end */
	char why[ARCHIVE_WHY_BYTES];
};

static int read_pairs(struct archive *);
static int read_header(struct archive *);
static bool has_marker(const struct archive_header *);
static int unwrap_header(struct archive *);
static int header_parse(struct archive *, const uint8_t *head,
    uint32_t *ret_members_len);
static int read_block(struct archive *);
static int block_parse(struct archive *, const struct archive_block *);
static int read_end(struct archive *, const struct archive_block *);
static int read_exactly(struct archive *, void *, size_t len);
static int make_room(struct archive *, uint8_t **, size_t *cap, size_t len);
static int fail_at(struct archive *, int err, uint64_t offset, const char *fmt,
    ...) __attribute__((format(printf, 4, 5)));

int
archive_open(int fd, const char *name, struct archive **ret)
{
	struct archive *a = calloc(1, sizeof(*a));
	int err;

	*ret = a;
	if (a == NULL)
		return -ENOMEM;
	a->fd = fd;
	a->name = name;
	err = digest_setup();
	return err != 0 ? fail_at(a, err, 0, "%s", strerror(-err)) :
	    read_header(a);
}

void
archive_close(struct archive *a)
{
	if (a == NULL)
		return;
	if (a->owns_fd)
		(void)close(a->fd);
	free(a->members);
	free(a->packed);
	free(a->pairs);
	free(a);
}

void
archive_take_fd(struct archive *a)
{
	a->owns_fd = true;
}

const struct archive_header *
archive_header(const struct archive *a)
{
	return &a->header;
}

const uint8_t *
archive_hash(const struct archive *a)
{
	return a->next[a->at - 1].hash;
}

const char *
archive_why(const struct archive *a)
{
	return a == NULL ? "out of memory" : a->why;
}

int
archive_verify(struct archive *a, struct archive_progress *progress)
{
	struct slice key, value;
	int more;

	while ((more = archive_next(a, &key, &value)) == 1) {
		atomic_fetch_add(&progress->n_keys, 1);
		if (atomic_load(&progress->stop))
			return -ECANCELED;
	}
	return more;
}

int
archive_next(struct archive *a, struct slice *ret_key, struct slice *ret_value)
{
	do {
		if (a->error == 0 && a->at == a->n_next)
			a->error = read_pairs(a);
		if (a->error != 0)
			return a->error == 1 ? 0 : a->error;
		*ret_key = a->next[a->at].key;
		*ret_value = a->next[a->at].value;
		a->at++;
	} while (a->header.is_wrapped && ret_key->len == 1 &&
	    *(const uint8_t *)ret_key->ptr == FAMILY_NODE);
	return 1;
}

/* Several at a time, of one block: so they are hashed faster. */
static int
read_pairs(struct archive *a)
{
	struct slice last = slice_of(a->last, a->last_len);
	int err = 0;

	while (err == 0 && a->n_left == 0)
		err = read_block(a);
	if (err != 0)
		return err;
	a->at = a->n_next = 0;
	while (a->n_left > 0 && a->n_next < sizeof(a->next) / sizeof(a->next[0])) {
		struct digest_pair *p = &a->next[a->n_next++];

		p->key = reader_slice16(&a->reader, STORE_KEY_MAX);
		p->value = reader_slice32(&a->reader, ARCHIVE_VALUE_MAX);
		if (!reader_ok(&a->reader) || p->key.len == 0 ||
		    *(const uint8_t *)p->key.ptr < STORE_REPLICATED ||
		    slice_cmp(p->key, last) <= 0 ||
		    (--a->n_left == 0 && !reader_done(&a->reader)))
			return fail_at(a, -EUCLEAN, a->block_at,
			    "the checkpoint is damaged: a block contains invalid keys or values");
		last = p->key;
	}
	memcpy(a->last, last.ptr, last.len);
	a->last_len = last.len;
	digest_hash_many(a->next, a->n_next);
	for (unsigned i = 0; i < a->n_next; i++)
		digest_add(&a->digest, a->next[i].hash);
	a->n += a->n_next;
	return 0;
}

static int
read_header(struct archive *a)
{
	uint8_t head[ARCHIVE_HEADER_LEN + LIMIT_ARCHIVE_MEMBERS + 8];
	uint32_t members_len = 0;
	struct reader r;
	int err;

	err = read_exactly(a, head, ARCHIVE_HEADER_LEN);
	if (err == 0)
		err = header_parse(a, head, &members_len);
	if (err == 0)
		err = read_exactly(a, head + ARCHIVE_HEADER_LEN, members_len + 8);
	if (err != 0)
		return err;
	a->sum = archive_sum(0, slice_of(head, ARCHIVE_HEADER_LEN + members_len),
	    SLICE_EMPTY);
	reader_init(&r, slice_of(head + ARCHIVE_HEADER_LEN + members_len, 8));
	if (reader_u64(&r) != a->sum)
		return fail_at(a, -EUCLEAN, 0, "the header is damaged");
	a->members = malloc(members_len + 1);
	if (a->members == NULL)
		return fail_at(a, -ENOMEM, 0, "out of memory");
	memcpy(a->members, head + ARCHIVE_HEADER_LEN, members_len);
	a->header.members = slice_of(a->members, members_len);
	a->header.is_wrapped = members_len >= ARCHIVE_WRAPPED_LEN && has_marker(&a->header);
	return a->header.is_wrapped ? unwrap_header(a) : 0;
}

static bool
has_marker(const struct archive_header *h)
{
	static const char *const markers[] = ARCHIVE_WRAPPED_MARKERS;

	for (size_t i = 0; i < sizeof markers / sizeof *markers; i++)
		if (memcmp(h->cluster, markers[i], sizeof(h->cluster)) == 0)
			return true;
	return false;
}

static int
unwrap_header(struct archive *a)
{
	struct archive_header *h = &a->header;
	struct reader r;

	reader_init(&r, h->members);
	(void)slice_copy(h->cluster, reader_raw(&r, sizeof(h->cluster)));
	h->level = reader_u32(&r);
	h->members = reader_raw(&r, reader_left(&r));
	if (h->level > LEVEL_NEWEST)
		return fail_at(a, -EMEDIUMTYPE, ARCHIVE_HEADER_LEN, "written at feature level %u; "
		    "this version supports levels up to %u", h->level, LEVEL_NEWEST);
	return 0;
}

/* The sum is behind the members: what is said here of their length, or of a newer
 * format, is believed no further than to end it. */
static int
header_parse(struct archive *a, const uint8_t *head, uint32_t *ret_members_len)
{
	struct archive_header *h = &a->header;
	uint32_t format, members_len, layout;
	struct reader r;

	if (memcmp(head, ARCHIVE_MAGIC, ARCHIVE_MAGIC_LEN) != 0)
		return fail_at(a, -EMEDIUMTYPE, 0, "not a govfs checkpoint");
	reader_init(&r, slice_of(head + ARCHIVE_MAGIC_LEN,
	    ARCHIVE_HEADER_LEN - ARCHIVE_MAGIC_LEN));
	format = reader_u32(&r);
	members_len = reader_u32(&r);
	layout = reader_u32(&r);
	h->level = reader_u32(&r);
	memcpy(h->cluster, reader_raw(&r, sizeof(h->cluster)).ptr,
	    sizeof(h->cluster));
	h->index = reader_u64(&r);
	h->term = reader_u64(&r);
	h->rev = reader_u64(&r);
	h->time_ns = reader_u64(&r);
	if (format != ARCHIVE_FORMAT || layout != STORE_LAYOUT ||
	    h->level > LEVEL_NEWEST)
		return fail_at(a, -EMEDIUMTYPE, ARCHIVE_MAGIC_LEN, "written by another version of "
		    "govfs (format %u, layout %u, feature level %u), or the header is damaged; "
		    "this version supports format %u, layout %u and levels up to %u",
		    format, layout, h->level, ARCHIVE_FORMAT, STORE_LAYOUT, LEVEL_NEWEST);
	if (members_len > LIMIT_ARCHIVE_MEMBERS)
		return fail_at(a, -EUCLEAN, 0, "the header is damaged");
	*ret_members_len = members_len;
	return 0;
}

static int
read_block(struct archive *a)
{
	uint8_t head[ARCHIVE_BLOCK_LEN];
	struct archive_block b;
	int err;

	a->block_at = a->offset;
	err = read_exactly(a, head, sizeof(head));
	if (err != 0)
		return err;
	if (!archive_block_head(head, &b))
		return fail_at(a, -EUCLEAN, a->block_at, "this block is damaged");
	err = make_room(a, &a->packed, &a->packed_cap, b.packed_len);
	if (err == 0)
		err = read_exactly(a, a->packed, b.packed_len);
	if (err != 0)
		return err;
	a->sum = archive_sum(a->sum, slice_of(head, ARCHIVE_SUMMED_LEN),
	    slice_of(a->packed, b.packed_len));
	if (a->sum != b.sum)
		return fail_at(a, -EUCLEAN, a->block_at, "this block is damaged");
	return block_parse(a, &b);
}

bool
archive_block_head(const uint8_t bytes[ARCHIVE_BLOCK_LEN],
    struct archive_block *ret)
{
	struct reader r;

	reader_init(&r, slice_of(bytes, ARCHIVE_BLOCK_LEN));
	ret->kind = reader_u32(&r);
	ret->n = reader_u32(&r);
	ret->len = reader_u32(&r);
	ret->packed_len = reader_u32(&r);
	ret->sum = reader_u64(&r);
	return ret->len != 0 && ret->len <= ARCHIVE_BLOCK_MAX &&
	    ret->packed_len != 0 &&
	    ret->packed_len <= ZSTD_compressBound(ARCHIVE_BLOCK_MAX);
}

static int
block_parse(struct archive *a, const struct archive_block *b)
{
	size_t n;
	int err;

	if (b->kind == ARCHIVE_END)
		return read_end(a, b);
	if (b->kind != ARCHIVE_PAIRS || b->n == 0)
		return fail_at(a, -EUCLEAN, a->block_at, "invalid block header");
	err = make_room(a, &a->pairs, &a->pairs_cap, b->len);
	if (err != 0)
		return err;
	n = ZSTD_decompress(a->pairs, b->len, a->packed, b->packed_len);
	if (ZSTD_isError(n) || n != b->len)
		return fail_at(a, -EUCLEAN, a->block_at,
		    "the checkpoint is damaged: a block does not decompress to its recorded size");
	reader_init(&a->reader, slice_of(a->pairs, b->len));
	a->n_left = b->n;
	return 0;
}

/* What all of it must have come to; and nothing may follow. */
static int
read_end(struct archive *a, const struct archive_block *b)
{
	struct reader r;
	uint8_t more;
	ssize_t n;

	reader_init(&r, slice_of(a->packed, b->packed_len));
	if (b->packed_len != ARCHIVE_END_LEN || reader_u64(&r) != a->n ||
	    memcmp(reader_raw(&r, STORE_DIGEST_LEN).ptr, a->digest.bytes,
		STORE_DIGEST_LEN) != 0)
		return fail_at(a, -EUCLEAN, a->block_at,
		    "the checkpoint is damaged: its keys and values do not match the recorded "
		    "digest");
	while ((n = read(a->fd, &more, 1)) < 0 && errno == EINTR)
		;
	if (n != 0)
		return fail_at(a, n < 0 ? -errno : -EUCLEAN, a->offset,
		    "the checkpoint is damaged: unexpected data after the end marker");
	return 1;
}

static int
read_exactly(struct archive *a, void *to, size_t len)
{
	uint8_t *ptr = to;

	while (len > 0) {
		ssize_t n = read(a->fd, ptr, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return fail_at(a, -errno, a->offset, "%s",
			    strerror(errno));
		if (n == 0)
			return fail_at(a, -EUCLEAN, a->offset,
			    "unexpected end of file");
		ptr += n;
		len -= (size_t)n;
		a->offset += (uint64_t)n;
	}
	return 0;
}

static int
make_room(struct archive *a, uint8_t **ptr, size_t *cap, size_t len)
{
	uint8_t *more;

	if (len <= *cap)
		return 0;
	more = realloc(*ptr, len);
	if (more == NULL)
		return fail_at(a, -ENOMEM, a->offset, "out of memory");
	*ptr = more;
	*cap = len;
	return 0;
}

static int
fail_at(struct archive *a, int err, uint64_t offset, const char *fmt, ...)
{
	va_list ap;
	int n;

	n = snprintf(a->why, sizeof(a->why), "%.300s: offset %" PRIu64 ": ",
	    a->name, offset);
	va_start(ap, fmt);
	vsnprintf(a->why + n, sizeof(a->why) - (size_t)n, fmt, ap);
	va_end(ap);
	a->error = err;
	return err;
}

/*
 * part.c: block by block, as far as an archive has come.
 */
#include "config.h"

#include "archive/part.h"

#include <errno.h>
#include <stdlib.h>

#include "archive/archive_format.h"
#include "base/fullio.h"
#include "base/reader.h"

static int look_at_header(int fd, uint64_t size, struct archive_part *);
static int look_at_block(int fd, uint64_t size, struct archive_part *);

int
archive_part_look(int fd, uint64_t size, struct archive_part *part)
{
	int more = 1;

	while (more == 1)
		more = part->good == 0 ? look_at_header(fd, size, part) :
		    look_at_block(fd, size, part);
	return more;
}

/* 1: what is next is there, and right; 0: it isn't there yet; or an error. */
static int
look_at_header(int fd, uint64_t size, struct archive_part *part)
{
	uint8_t head[ARCHIVE_HEADER_LEN + LIMIT_ARCHIVE_MEMBERS + 8];
	struct reader r;
	size_t len;
	int err;

	if (size < ARCHIVE_HEADER_LEN)
		return 0;
	err = full_pread(fd, head, ARCHIVE_HEADER_LEN, 0);
	if (err != 0)
		return err;
	reader_init(&r, slice_of(head + ARCHIVE_MAGIC_LEN, 8));
	(void)reader_u32(&r);
	len = ARCHIVE_HEADER_LEN + (size_t)reader_u32(&r);
	if (memcmp(head, ARCHIVE_MAGIC, ARCHIVE_MAGIC_LEN) != 0 ||
	    len > ARCHIVE_HEADER_LEN + LIMIT_ARCHIVE_MEMBERS)
		return -EUCLEAN;
	if (size < len + 8)
		return 0;
	err = full_pread(fd, head, len + 8, 0);
	if (err != 0)
		return err;
	part->sum = archive_sum(0, slice_of(head, len), SLICE_EMPTY);
	reader_init(&r, slice_of(head + len, 8));
	if (reader_u64(&r) != part->sum)
		return -EUCLEAN;
	reader_init(&r, slice_of(head + ARCHIVE_INDEX_AT, 8));
	part->index = reader_u64(&r);
	part->good = len + 8;
	return 1;
}

static int
look_at_block(int fd, uint64_t size, struct archive_part *part)
{
	uint8_t head[ARCHIVE_BLOCK_LEN], *packed;
	struct archive_block b;
	uint64_t sum;
	int err;

	if (size - part->good < sizeof(head))
		return 0;
	err = full_pread(fd, head, sizeof(head), part->good);
	if (err != 0)
		return err;
	if (!archive_block_head(head, &b))
		return -EUCLEAN;
	if (size - part->good - sizeof(head) < b.packed_len)
		return 0;
	packed = malloc(b.packed_len);
	if (packed == NULL)
		return -ENOMEM;
	err = full_pread(fd, packed, b.packed_len, part->good + sizeof(head));
	sum = archive_sum(part->sum, slice_of(head, ARCHIVE_SUMMED_LEN),
	    slice_of(packed, b.packed_len));
	free(packed);
	if (err != 0 || sum != b.sum)
		return err != 0 ? err : -EUCLEAN;
	part->sum = sum;
	part->good += sizeof(head) + b.packed_len;
	return 1;
}

/*
 * tail.c: see tail.h.
 */
#include "config.h"

#include "archive/tail.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "archive/archive_format.h"
#include "archive/checkpoints.h"
#include "base/fullio.h"
#include "base/reader.h"

#define TRIMMED_FILE TAIL_FILE ".new"

enum { MAGIC = 0x316c7467, HEADER_BYTES = 16, RECORD_HEADER_BYTES = 28 };

struct trim {
	const uint8_t *cluster;
	uint64_t index; /* the last to be erased */
	int fd, err;	/* of the new file; the error is sticky */
	struct buf block;
	uint64_t offset; /* of that block */
};

static uint64_t
checksum(const uint8_t cluster[16], struct slice records)
{
	return archive_sum(0, slice_of(cluster, 16), records);
}

/* ---- writing ---- */

void
tail_encode(struct buf *block, const struct tail_entry *e)
{
	assert(block->max == TAIL_BLOCK_BYTES && e->previous < e->index);
	if (block->len == 0)
		(void)buf_grow(block, HEADER_BYTES);
	buf_u64(block, e->previous);
	buf_u64(block, e->index);
	buf_u64(block, e->term);
	buf_slice32(block, e->bytes);
}

static int
write_block(int fd, const uint8_t cluster[16], struct buf *block, uint64_t offset)
{
	uint64_t sum;

	if (buf_error(block) != 0)
		return buf_error(block);
	assert(block->len > HEADER_BYTES);
	sum = checksum(cluster, slice_of(block->ptr + HEADER_BYTES, block->len - HEADER_BYTES));
	buf_put_u32_at(block, 0, MAGIC);
	buf_put_u32_at(block, 4, (uint32_t)(block->len - HEADER_BYTES));
	buf_put_u32_at(block, 8, (uint32_t)sum);
	buf_put_u32_at(block, 12, (uint32_t)(sum >> 32));
	return full_pwrite(fd, block->ptr, block->len, offset);
}

int
tail_append(const char *state_dir, const uint8_t cluster[16], struct buf *block, uint64_t offset)
{
	const int dir_fd = checkpoints_open_dir(state_dir);
	const int flags = O_WRONLY | O_CLOEXEC | (offset == 0 ? O_CREAT | O_TRUNC : 0);
	int fd, err;

	if (dir_fd < 0)
		return dir_fd;
	fd = openat(dir_fd, TAIL_FILE, flags, 0600);
	err = fd < 0 ? -errno : 0;
	/* Old blocks must not reappear after a torn new one, and the name must be durable. */
	if (err == 0 && offset == 0 && (fsync(fd) != 0 || fsync(dir_fd) != 0))
		err = -errno;
	if (err == 0)
		err = write_block(fd, cluster, block, offset);
	if (err == 0)
		err = checkpoints_wait_for_disk(fd);
	if (fd >= 0)
		(void)close(fd);
	(void)close(dir_fd);
	return err;
}

/* ---- reading ---- */

static struct slice
bytes_from(struct slice bytes, size_t offset)
{
	assert(offset <= bytes.len);
	return slice_of((const uint8_t *)bytes.ptr + offset, bytes.len - offset);
}

/* Do these bytes begin with a block whose checksum is right? */
static bool
decode_block(const uint8_t cluster[16], struct slice bytes, struct slice *ret_records)
{
	struct reader r;
	uint32_t len;
	uint64_t sum;

	reader_init(&r, bytes);
	if (reader_u32(&r) != MAGIC)
		return false;
	len = reader_u32(&r);
	sum = reader_u64(&r);
	*ret_records = reader_raw(&r, len);
	return reader_ok(&r) && sum == checksum(cluster, *ret_records);
}

static bool
contains_block(const uint8_t cluster[16], struct slice bytes)
{
	struct slice records;

	for (size_t at = 0; at < bytes.len; at++) {
		if (decode_block(cluster, bytes_from(bytes, at), &records))
			return true;
	}
	return false;
}

static bool
visit_records(struct slice records, tail_visit_fn *visit, void *ctx, struct tail_summary *found)
{
	struct tail_entry e;
	struct reader r;

	for (reader_init(&r, records); reader_left(&r) > 0;) {
		e.previous = reader_u64(&r);
		e.index = reader_u64(&r);
		e.term = reader_u64(&r);
		e.bytes = reader_slice32(&r, TAIL_BLOCK_BYTES);
		if (!reader_ok(&r) || e.index <= e.previous)
			return false;
		if (found->last == 0)
			found->previous = e.previous;
		else if (e.previous != found->last)
			return false;
		found->last = e.index;
		if (visit != NULL)
			visit(ctx, &e);
	}
	return true;
}

/* Each read starts at a block, and is long enough for the largest. */
static int
read_blocks(int fd, const uint8_t cluster[16], tail_visit_fn *visit, void *ctx,
    struct tail_summary *found)
{
	struct slice rest = SLICE_EMPTY, records;
	uint8_t *window;
	struct stat st;
	int err = 0;

	if (fstat(fd, &st) != 0)
		return -errno;
	if ((window = malloc(TAIL_BLOCK_BYTES)) == NULL)
		return -ENOMEM;
	while (err == 0 && found->end == TAIL_INTACT && found->bytes < (uint64_t)st.st_size) {
		const uint64_t left = (uint64_t)st.st_size - found->bytes;

		if (decode_block(cluster, rest, &records)) {
			const size_t len = HEADER_BYTES + records.len;

			if (visit_records(records, visit, ctx, found))
				found->bytes += len;
			else
				found->end = TAIL_DAMAGED;
			rest = bytes_from(rest, len);
		} else if (rest.ptr != window) {
			rest = slice_of(window, MIN(left, TAIL_BLOCK_BYTES));
			err = full_pread(fd, window, rest.len, found->bytes);
		} else if (left > TAIL_BLOCK_BYTES || contains_block(cluster, rest)) {
			found->end = TAIL_DAMAGED;
		} else {
			found->end = TAIL_TORN;
		}
	}
	free(window);
	return err;
}

int
tail_read(const char *state_dir, const uint8_t cluster[16], tail_visit_fn *visit, void *ctx,
    struct tail_summary *ret)
{
	const int dir_fd = checkpoints_open_dir(state_dir);
	int fd, err;

	*ret = (struct tail_summary){.end = TAIL_INTACT};
	if (dir_fd < 0)
		return dir_fd;
	fd = openat(dir_fd, TAIL_FILE, O_RDONLY | O_CLOEXEC);
	err = fd < 0 ? -errno : read_blocks(fd, cluster, visit, ctx, ret);
	if (fd >= 0)
		(void)close(fd);
	(void)close(dir_fd);
	return err;
}

/* ---- erasing ---- */

static void
flush_trimmed(struct trim *t)
{
	if (t->err == 0 && (t->block.len > 0 || buf_error(&t->block) != 0))
		t->err = write_block(t->fd, t->cluster, &t->block, t->offset);
	t->offset += t->block.len;
	buf_reset(&t->block);
}

static void
copy_if_later(void *trim, const struct tail_entry *e)
{
	struct trim *t = trim;

	if (e->index <= t->index)
		return;
	if (t->block.len + RECORD_HEADER_BYTES + e->bytes.len > TAIL_BLOCK_BYTES)
		flush_trimmed(t);
	tail_encode(&t->block, e);
}

static int
write_trimmed(const char *state_dir, int dir_fd, struct trim *t)
{
	struct tail_summary found;
	int err;

	t->fd = openat(dir_fd, TRIMMED_FILE, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (t->fd < 0)
		return -errno;
	buf_init(&t->block, TAIL_BLOCK_BYTES);
	err = tail_read(state_dir, t->cluster, copy_if_later, t, &found);
	flush_trimmed(t);
	if (t->err == 0 && fsync(t->fd) != 0)
		t->err = -errno;
	buf_fini(&t->block);
	(void)close(t->fd);
	return err != 0 ? err : t->err;
}

int
tail_trim(const char *state_dir, const uint8_t cluster[16], uint64_t index)
{
	const int dir_fd = checkpoints_open_dir(state_dir);
	struct trim t = {.cluster = cluster, .index = index};
	int err;

	if (dir_fd < 0)
		return dir_fd;
	err = write_trimmed(state_dir, dir_fd, &t);
	if (err == 0 &&
	    (renameat(dir_fd, TRIMMED_FILE, dir_fd, TAIL_FILE) != 0 || fsync(dir_fd) != 0))
		err = -errno;
	if (err != 0)
		(void)unlinkat(dir_fd, TRIMMED_FILE, 0);
	(void)close(dir_fd);
	return err == -ENOENT ? 0 : err;
}

void
tail_remove(const char *state_dir)
{
	const int dir_fd = checkpoints_open_dir(state_dir);

	if (dir_fd < 0)
		return;
	(void)unlinkat(dir_fd, TAIL_FILE, 0);
	(void)close(dir_fd);
}

/*
 * checkpoint.c: fuzzes checkpoints, archived log segments and packed history.
 *
 * Checksums and compression would hide a checkpoint's content from the fuzzer, so this file adds
 * them.  The input is the header, the members (u16 length), and blocks: the kind (u8), the number
 * of pairs (u8) and the content (u16 length).
 */
#include "config.h"

#include <zstd.h>

#include "archive/archive_format.h"
#include "archive/segment.h"
#include "past/lz.h"
#include "tests/fuzz/input.h"

static uint64_t
add_block(struct buf *file, struct reader *r, uint64_t sum)
{
	static uint8_t packed[ZSTD_COMPRESSBOUND(UINT16_MAX)];
	const uint8_t kind = reader_u8(r), n_pairs = reader_u8(r);
	const struct slice content = reader_slice16(r, UINT16_MAX);
	const struct slice stored = kind == ARCHIVE_END ? content :
	    slice_of(packed, ZSTD_compress(packed, sizeof(packed), content.ptr, content.len, 1));
	const size_t start = file->len;

	buf_u32(file, kind);
	buf_u32(file, n_pairs);
	buf_u32(file, (uint32_t)content.len);
	buf_u32(file, (uint32_t)stored.len);
	sum = archive_sum(sum, slice_of(file->ptr + start, ARCHIVE_SUMMED_LEN), stored);
	buf_u64(file, sum);
	buf_raw(file, stored.ptr, stored.len);
	return sum;
}

static void
build_checkpoint(struct slice input, struct buf *ret)
{
	struct slice header, members;
	struct reader r;
	uint64_t sum;

	reader_init(&r, input);
	header = reader_raw(&r, ARCHIVE_HEADER_LEN);
	members = reader_slice16(&r, UINT16_MAX);
	buf_raw(ret, header.ptr, header.len);
	buf_raw(ret, members.ptr, members.len);
	sum = archive_sum(0, buf_slice(ret), SLICE_EMPTY);
	buf_u64(ret, sum);
	while (reader_ok(&r) && reader_left(&r) > 0)
		sum = add_block(ret, &r, sum);
}

/* The store relies on ascending keys, and its local keys must be out of reach. */
static void
read_checkpoint(struct slice file)
{
	const int fd = input_file(file);
	uint8_t bytes[STORE_KEY_MAX];
	struct slice key, value, previous = SLICE_EMPTY;
	struct archive *archive;
	int status = archive_open(fd, "input", &archive);

	while (status >= 0 && (status = archive_next(archive, &key, &value)) == 1) {
		assert(slice_cmp(previous, key) < 0);
		previous = slice_copy(bytes, key);
		assert(bytes[0] >= STORE_REPLICATED);
	}
	assert(status == 0 || archive_why(archive)[0] != '\0');
	archive_close(archive);
	close(fd);
}

static void
read_segment(struct slice input)
{
	struct segment segment;
	struct segment_entry entry;

	if (segment_open(input, &segment) != 0)
		return;
	for (uint64_t index = segment.after; segment_next(&segment, &entry); index = entry.index)
		assert(entry.index > index && entry.index <= segment.last);
}

static void
pack_history(struct slice plain)
{
	uint8_t *expanded = malloc(plain.len);
	struct buf packed;

	buf_init(&packed, SIZE_MAX);
	(void)lz_expand(plain, expanded, plain.len);
	lz_compress(plain, &packed);
	assert(lz_expand(buf_slice(&packed), expanded, plain.len));
	assert(slice_eq(slice_of(expanded, plain.len), plain));
	buf_fini(&packed);
	free(expanded);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice input = slice_of(data, size);
	struct buf file;

	buf_init(&file, SIZE_MAX);
	build_checkpoint(input, &file);
	read_checkpoint(buf_slice(&file));
	buf_fini(&file);
	read_segment(input);
	if (size > 0)
		pack_history(input);
	return 0;
}

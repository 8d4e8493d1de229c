/*
 * tail.c: the tail file after a tear or damage at each byte, and after trimming.
 */
#include "config.h"

#include <sys/resource.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "archive/tail.h"
#include "base/fullio.h"
#include "tests/tap.h"

/* Indexes are even, as if Raft had an entry of its own between any two. */
enum { BLOCKS = 4, PER_BLOCK = 3, STEP = 2, BLOCK_STEP = PER_BLOCK * STEP };
enum { LAST = BLOCKS * BLOCK_STEP, SMALL_BYTES = 20, LARGE_BYTES = 130 << 10 };

static const uint8_t cluster[16] = {1};
static const char path[] = "checkpoints/" TAIL_FILE;
static uint8_t content[LARGE_BYTES];

static void
check_entry(void *ctx, const struct tail_entry *e)
{
	memset(content, 'A' + (int)e->index, e->bytes.len);
	assert(e->previous + STEP == e->index && e->term == 7);
	assert(slice_eq(e->bytes, slice_of(content, e->bytes.len)));
}

static bool
reads_as(enum tail_end end, uint64_t previous, uint64_t last)
{
	struct tail_summary s;

	if (tail_read(".", cluster, check_entry, NULL, &s) != 0)
		return false;
	return s.end == end && s.previous == previous && s.last == last;
}

/* Returns the block's length, or -errno. */
static ssize_t
append(uint64_t index, size_t entry_len, uint64_t offset)
{
	struct buf block;
	ssize_t result;

	buf_init(&block, TAIL_BLOCK_BYTES);
	for (unsigned i = 0; i < PER_BLOCK; i++, index += STEP) {
		memset(content, 'A' + (int)index + STEP, entry_len);
		tail_encode(&block,
		    &(struct tail_entry){index, index + STEP, 7, slice_of(content, entry_len)});
	}
	result = tail_append(".", cluster, &block, offset);
	result = result != 0 ? result : (ssize_t)block.len;
	buf_fini(&block);
	return result;
}

/* Returns the length of each block. */
static size_t
make_file(size_t entry_len)
{
	ssize_t len = 0;

	for (uint64_t i = 0; i < BLOCKS; i++) {
		len = append(i * BLOCK_STEP, entry_len, i * (size_t)len);
		assert(len > 0);
	}
	return (size_t)len;
}

static void
flip(size_t at)
{
	const int fd = open(path, O_RDWR);
	uint8_t byte;

	assert(full_pread(fd, &byte, 1, at) == 0);
	byte ^= 0x10;
	assert(full_pwrite(fd, &byte, 1, at) == 0 && close(fd) == 0);
}

static void
test_each_byte(void)
{
	const size_t len = make_file(SMALL_BYTES);
	bool damaged = true, torn = true;

	for (size_t at = 0; at < BLOCKS * len; at++) {
		flip(at);
		damaged &= reads_as(at / len < BLOCKS - 1 ? TAIL_DAMAGED : TAIL_TORN, 0,
		    at / len * BLOCK_STEP);
		flip(at);
	}
	ok(damaged, "a flipped bit at any byte ends the file before its block");
	for (size_t at = BLOCKS * len; at-- > 0;) {
		assert(truncate(path, (off_t)at) == 0);
		torn &= reads_as(at % len == 0 ? TAIL_INTACT : TAIL_TORN, 0, at / len * BLOCK_STEP);
		assert(truncate(path, (off_t)at + 4096) == 0);
		torn &= reads_as(TAIL_TORN, 0, at / len * BLOCK_STEP);
	}
	ok(torn, "so does a tear at any byte, also with zeros after it");
}

static void
test_foreign_blocks(void)
{
	const size_t len = make_file(SMALL_BYTES);
	struct tail_summary s;

	ok(tail_read(".", (const uint8_t[16]){2}, NULL, NULL, &s) == 0 && s.last == 0,
	    "another cluster finds no entries");
	assert(append(LAST + STEP, SMALL_BYTES, BLOCKS * len) > 0);
	ok(reads_as(TAIL_DAMAGED, 0, LAST), "no entry after a gap is used");
	tail_remove(".");
	ok(append(LAST, SMALL_BYTES, len) == -ENOENT, "an append notices a deleted file");
	ok(tail_trim(".", cluster, 0) == 0 && access(path, F_OK) != 0, "trimming creates no file");
}

static void
test_trim(void)
{
	struct rlimit unlimited;
	struct stat st;
	bool trims = true;
	int err;

	(void)make_file(LARGE_BYTES);
	(void)signal(SIGXFSZ, SIG_IGN);
	assert(getrlimit(RLIMIT_FSIZE, &unlimited) == 0);
	assert(setrlimit(RLIMIT_FSIZE, &(struct rlimit){600 << 10, unlimited.rlim_max}) == 0);
	err = tail_trim(".", cluster, STEP);
	assert(setrlimit(RLIMIT_FSIZE, &unlimited) == 0);
	ok(err == -EFBIG && reads_as(TAIL_INTACT, 0, LAST), "a failed trim changes nothing");
	for (uint64_t index = 0; index < LAST; index += UINT64_C(2) * STEP)
		trims &= tail_trim(".", cluster, index) == 0 && reads_as(TAIL_INTACT, index, LAST);
	ok(trims, "trimming keeps exactly the later entries");
	assert(stat(path, &st) == 0 && truncate(path, st.st_size - 1) == 0);
	ok(tail_trim(".", cluster, 0) == 0 && stat(path, &st) == 0 && st.st_size == 0,
	    "and erases a torn block");
}

int
main(void)
{
	char dir[] = "/tmp/govtest.tail.XXXXXX";

	assert(mkdtemp(dir) != NULL && chdir(dir) == 0 && mkdir("checkpoints", 0700) == 0);
	test_each_byte();
	test_foreign_blocks();
	test_trim();
	tail_remove(".");
	ok(rmdir("checkpoints") == 0 && rmdir(dir) == 0, "no other file is left");
	return done_testing();
}

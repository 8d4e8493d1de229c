/*
 * archive.c: a tree becomes a stream, and the stream that tree, or nothing.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/random.h"
#include "tests/tap.h"
#include "archive/archive_format.h"
#include "archive/part.h"
#include "base/clock.h"
#include "base/lull.h"
#include "base/reader.h"
#include "store/store_internal.h"
#include "tests/fake/store_mem.h"
#include "tree/schema.h"
#include "tree/tree.h"

#define MAP_BYTES (UINT64_C(1) << 30)
#define ENTRY 4711

static char top[] = "/tmp/govfs-archive-XXXXXX";

static const char *
path_of(const char *name)
{
	static char path[128];

	snprintf(path, sizeof(path), "%s/%s", top, name);
	return path;
}

static struct store *
mem_open(void)
{
	struct store *s;

	if (store_open_mem(&s) != 0)
		bail_out("store_open_mem");
	return s;
}

static struct store *
disk_open(void)
{
	struct store *s;
	int err = store_open_lmdb(path_of("store"), MAP_BYTES, &s);

	if (err != 0)
		bail_out("store_open_lmdb: %s", strerror(-err));
	return s;
}

/* Keys in all families, values of all sizes up to len_max. */
static void
fill(struct store *s, unsigned n, uint32_t len_max)
{
	static uint8_t bytes[LIMIT_FILE_MAX];
	struct store_txn *txn = store_begin(s, STORE_WRITE);
	const struct tree_applied applied = {.index = ENTRY, .term = 3};
	const struct tree_meta meta = {.rev = 99, .time_ns = 5, .level = 2};
	struct key k;

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = i % 5 == 0 ? (uint8_t)(i * 2654435761u >> 13) : 'x';
	tree_meta_put(txn, &meta);
	tree_applied_put(txn, &applied);
	for (unsigned i = 0; i < n; i++) {
		enum family f = FAMILY_NODE + i % 7;
		char name[24];

		snprintf(name, sizeof(name), "%x", i * 2654435761u);
		store_put(txn, schema_key(&k, f, i, i / 2, slice_str(name)),
		    slice_of(bytes + i % 100, i * 7919u % (len_max + 1)));
	}
	if (store_commit(txn) != 0)
		bail_out("the store takes nothing");
}

static bool
same(struct store *a, struct store *b)
{
	struct store_txn *x = store_begin(a, STORE_READ);
	struct store_txn *y = store_begin(b, STORE_READ);
	uint8_t kept[2][STORE_DIGEST_LEN], anew[STORE_DIGEST_LEN];

	store_digest(x, kept[0]);
	store_digest(y, kept[1]);
	store_digest_scan(y, anew);
	store_abort(x);
	store_abort(y);
	return memcmp(kept[0], kept[1], sizeof(anew)) == 0 &&
	    memcmp(kept[1], anew, sizeof(anew)) == 0;
}

static int
write_to(struct store *s, const char *name, struct archive_header *h)
{
	struct archive_progress progress = {0};
	struct store_txn *txn = store_begin(s, STORE_READ);
	int fd = open(path_of(name), O_RDWR | O_CREAT | O_TRUNC, 0600);
	struct stat st;
	int err = archive_write(txn, h, fd, &progress);

	store_abort(txn);
	fstat(fd, &st);
	if (err == 0 && (uint64_t)st.st_size != progress.file_bytes)
		fail("the bytes written are counted");
	close(fd);
	return err;
}

/* What is wrong with these bytes; *ret_why is static. */
static int
verify(const uint8_t *bytes, size_t len, const char **ret_why)
{
	static char why[ARCHIVE_WHY_BYTES];
	struct archive_progress progress = {0};
	struct archive *a;
	static int fd = -1;
	int err;

	if (fd < 0)
		fd = open(path_of("bad"), O_RDWR | O_CREAT, 0600);
	if (ftruncate(fd, 0) != 0 ||
	    pwrite(fd, bytes, len, 0) != (ssize_t)len ||
	    lseek(fd, 0, SEEK_SET) != 0)
		bail_out("no file to try");
	err = archive_open(fd, "tree", &a);
	if (err == 0)
		err = archive_verify(a, &progress);
	snprintf(why, sizeof(why), "%s", archive_why(a));
	archive_close(a);
	if (ret_why != NULL)
		*ret_why = why;
	return err;
}

static uint8_t *
read_file(const char *name, size_t *ret_len)
{
	int fd = open(path_of(name), O_RDONLY);
	struct stat st;
	uint8_t *bytes;

	if (fd < 0 || fstat(fd, &st) != 0)
		bail_out("%s: %s", name, strerror(errno));
	bytes = malloc((size_t)st.st_size + 1);
	if (read(fd, bytes, (size_t)st.st_size) != st.st_size)
		bail_out("%s: short", name);
	close(fd);
	*ret_len = (size_t)st.st_size;
	return bytes;
}

static int
load_from(const char *name, struct store *s, struct archive_header *ret)
{
	struct archive_progress progress = {0};
	int fd = open(path_of(name), O_RDONLY), err;
	struct archive *a;

	err = archive_open(fd, name, &a);
	if (err == 0) {
		*ret = *archive_header(a);
		ret->members = SLICE_EMPTY;
		err = archive_load(a, s, &progress);
	}
	if (err != 0)
		diag("%s", archive_why(a));
	archive_close(a);
	close(fd);
	return err;
}

static uint64_t
applied_in(struct store *s)
{
	struct store_txn *txn = store_begin(s, STORE_READ);
	struct tree_applied applied;

	tree_applied_get(txn, &applied);
	store_abort(txn);
	return applied.index;
}

static void
test_there_and_back(void)
{
	struct archive_header h = {.cluster = "one",
	    .members = slice_str("a, b and c")}, got;
	struct store *from = mem_open(), *to = disk_open();

	fill(from, 3000, 2000);
	fill(from, 10, LIMIT_FILE_MAX);
	is_int(write_to(from, "tree", &h), 0, "a tree is written");
	is_int(h.index, ENTRY, "its writer is told up to which entry");
	is_int(load_from("tree", to, &got), 0, "and read");
	ok(same(from, to), "it is the same tree, and the digest is right");
	ok(got.index == ENTRY && got.term == 3 && got.rev == 99 &&
	    got.time_ns == 5 && got.level == 2 &&
	    memcmp(got.cluster, h.cluster, sizeof(h.cluster)) == 0,
	    "the header says what it is");
	is_int(applied_in(to), ENTRY, "the log is read on behind it");
	store_close(to);
	to = disk_open();
	ok(same(from, to), "it is still there when it is opened again");
	store_close(to);
	store_close(from);
}

static void *
pipe_writer(void *arg)
{
	struct archive_header h = {0};
	struct archive_progress progress = {0};
	struct store *s = mem_open();
	struct store_txn *txn;
	intptr_t err;

	fill(s, 5000, 500);
	txn = store_begin(s, STORE_READ);
	err = archive_write(txn, &h, *(int *)arg, &progress);
	store_abort(txn);
	store_close(s);
	close(*(int *)arg);
	return (void *)err;
}

static void
test_pipe(void)
{
	struct archive_progress progress = {0};
	struct archive *a;
	int fds[2];
	pthread_t thread;
	void *err;

	if (pipe(fds) != 0 ||
	    pthread_create(&thread, NULL, pipe_writer, &fds[1]) != 0)
		bail_out("no pipe");
	ok(archive_open(fds[0], "pipe", &a) == 0 &&
	    archive_verify(a, &progress) == 0, "it may come through a pipe");
	is_int(progress.n_keys, 5001, "its keys are counted");
	archive_close(a);
	pthread_join(thread, &err);
	ok(err == NULL, "which a thread has written");
	close(fds[0]);
}

/* Where a block begins, as the next one's end; 0: there is none at `at`. */
static size_t
block_end(const uint8_t *bytes, size_t len, size_t at)
{
	struct reader r;

	if (at + ARCHIVE_BLOCK_LEN > len)
		return 0;
	reader_init(&r, slice_of(bytes + at + 12, 4));
	return at + ARCHIVE_BLOCK_LEN + reader_u32(&r);
}

static void
test_cut(void)
{
	struct archive_header h = {0};
	struct store *s = mem_open();
	size_t len, at = ARCHIVE_HEADER_LEN + 8;
	unsigned n = 0, noticed = 0;
	const char *why;
	uint8_t *bytes;

	fill(s, 3000, 2000);
	if (write_to(s, "tree", &h) != 0)
		bail_out("no archive");
	bytes = read_file("tree", &len);
	is_int(verify(bytes, len, NULL), 0, "a whole archive is one");
	while (at != 0 && at < len) {
		for (int off = -1; off <= 1; off++, n++)
			noticed += verify(bytes, at + (size_t)off, &why) ==
			    -EUCLEAN && strncmp(why, "tree: offset ", 13) == 0;
		at = block_end(bytes, len, at);
	}
	ok(n > 30, "it has many blocks");
	is_int(noticed, n, "one that ends at a block's border is none");
	ok(strstr(why, "unexpected end of file") != NULL,
	    "that is said: %s", why);
	bytes[len] = 0;
	is_int(verify(bytes, len + 1, &why), -EUCLEAN,
	    "nor is one with more behind it");
	free(bytes);
	store_close(s);
}

static void
test_bits(void)
{
	struct archive_header h = {.members = slice_str("abc")};
	struct store *s = mem_open();
	unsigned noticed = 0;
	uint8_t *bytes;
	size_t len;

	fill(s, 40, 30);
	if (write_to(s, "tree", &h) != 0)
		bail_out("no archive");
	bytes = read_file("tree", &len);
	for (size_t bit = 0; bit < 8 * len; bit++) {
		bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
		if (verify(bytes, len, NULL) < 0)
			noticed++;
		else
			diag("bit %zu", bit);
		bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	is_int(noticed, 8 * len, "each bit that is another one is noticed");
	free(bytes);
	store_close(s);
}

/* Whoever makes up bytes can make up their sums as well. */
static void
resum(uint8_t *bytes, size_t len)
{
	size_t at = ARCHIVE_HEADER_LEN + 8, end;
	struct buf b = {.ptr = bytes + at - 8, .cap = 8, .max = 8};
	uint64_t sum = archive_sum(0, slice_of(bytes, ARCHIVE_HEADER_LEN),
	    SLICE_EMPTY);

	buf_u64(&b, sum);
	for (; (end = block_end(bytes, len, at)) != 0 && end <= len; at = end) {
		b = (struct buf){.ptr = bytes + at + ARCHIVE_SUMMED_LEN,
		    .cap = 8, .max = 8};
		sum = archive_sum(sum, slice_of(bytes + at, ARCHIVE_SUMMED_LEN),
		    slice_of(bytes + at + ARCHIVE_BLOCK_LEN,
			end - at - ARCHIVE_BLOCK_LEN));
		buf_u64(&b, sum);
	}
}

static void
test_hostile(void)
{
	enum { N = 20000 };
	struct archive_header h = {0};
	struct store *s = mem_open();
	struct random random = {.state = 7};
	unsigned refused = 0, same_ones = 0;
	uint8_t *bytes, *bad;
	size_t len;

	fill(s, 60, 40);
	if (write_to(s, "tree", &h) != 0)
		bail_out("no archive");
	bytes = read_file("tree", &len);
	bad = malloc(len);
	for (unsigned i = 0; i < N; i++) {
		memcpy(bad, bytes, len);
		for (unsigned n = random_below(&random, 3) + 1; n > 0; n--)
			bad[random_below(&random, (uint32_t)len)] =
			    (uint8_t)random_below(&random, 256);
		resum(bad, len);
		if (memcmp(bad, bytes, len) == 0 || verify(bad, len, NULL) == 0)
			same_ones++; /* what only the header says */
		else
			refused++;
	}
	ok(refused > N * 3 / 4, "made up with right sums it is refused still "
	    "(%u of %u, seed 7)", refused, N);
	ok(same_ones < N / 4, "but for a header that says something else");
	free(bad);
	free(bytes);
	store_close(s);
}

static struct archive_progress *resting;
static unsigned n_sleeps;

/* At its third sleep somebody begins to wait for the writer. */
int
usleep(useconds_t us)
{
	if (++n_sleeps == 3 && resting != NULL)
		atomic_store(&resting->rests, false);
	return nanosleep(&(const struct timespec){.tv_nsec = us * 1000L}, NULL);
}

static void
test_rests(void)
{
	struct archive_header h = {0};
	struct archive_progress progress = {.rests = true};
	struct store *from = mem_open();
	struct store_txn *txn;
	int fd = open("/dev/null", O_WRONLY);

	is_int(n_sleeps, 0, "no writer has rested so far");
	resting = &progress;
	fill(from, 5000, 2000);
	txn = store_begin(from, STORE_READ);
	is_int(archive_write(txn, &h, fd, &progress), 0, "one that rests comes to its end");
	is_int(n_sleeps, 3, "and rests no more when it is told so");
	lull_set(false);
	ok(archive_write(txn, &h, fd, &progress) == 0 && n_sleeps == 3,
	    "nor does it wait for a large entry then");
	lull_set(true);
	store_abort(txn);
	store_close(from);
	close(fd);
}

static void
test_lull(void)
{
	struct archive_header h = {0};
	struct archive_progress progress = {.rests = true};
	struct store *from = mem_open();
	struct store_txn *txn;
	int fd = open("/dev/null", O_WRONLY);
	uint64_t began_ns;

	resting = NULL;
	fill(from, 10, 10);
	txn = store_begin(from, STORE_READ);
	lull_set(false);
	began_ns = clock_now_ns();
	is_int(archive_write(txn, &h, fd, &progress), 0, "a writer ends without a lull, too");
	ok(clock_now_ns() - began_ns >= LIMIT_LULL_MS * NS_PER_MS, "but has waited for one");
	lull_set(true);
	store_abort(txn);
	store_close(from);
	close(fd);
}

static void
test_failures(void)
{
	struct archive_header h = {0}, got;
	struct archive_progress progress = {.stop = true};
	struct store *from = mem_open(), *to;
	struct store_txn *txn;
	struct stat st;
	int fd;

	fill(from, 20000, 2000);
	txn = store_begin(from, STORE_READ);
	fd = open("/dev/full", O_WRONLY);
	is_int(archive_write(txn, &h, fd, &progress), -ENOSPC,
	    "a full disk is an error");
	close(fd);
	fd = open("/dev/null", O_WRONLY);
	is_int(archive_write(txn, &h, fd, &progress), -ECANCELED,
	    "who has called it off gets his way");
	close(fd);
	store_abort(txn);

	if (write_to(from, "tree", &h) != 0 ||
	    stat(path_of("tree"), &st) != 0 ||
	    truncate(path_of("tree"), st.st_size / 10 * 9) != 0)
		bail_out("no archive");
	(void)unlink(path_of("store/data.mdb"));
	to = disk_open();
	is_int(load_from("tree", to, &got), -EUCLEAN,
	    "half of an archive is not loaded");
	store_close(to);
	to = disk_open();
	is_int(applied_in(to), 0, "nor found in the store the next time");
	store_close(to);

	/* Past the digest: what a bad disk or bad memory does. */
	txn = store_begin(from, STORE_WRITE);
	if (from->ops->put(txn, slice_str("\x22"), slice_str("?"),
	    SLICE_EMPTY) != 0 || store_commit(txn) != 0)
		bail_out("no damage");
	is_int(write_to(from, "tree", &h), -EUCLEAN,
	    "a damaged store makes no archive");
	store_close(from);
}

/* What has come of it is known to be right, or not, as soon as it is there. */
static void
test_parts(void)
{
	struct archive_part part = {0}, bad;
	struct archive_header h = {0};
	struct store *from = mem_open();
	bool right = true, found = true;
	size_t len, n_blocks = 0, end = 0;
	uint8_t *bytes;
	int fd;

	fill(from, 5000, 2000);
	if (write_to(from, "tree", &h) != 0)
		bail_out("no archive");
	store_close(from);
	bytes = read_file("tree", &len);
	fd = open(path_of("part"), O_RDWR | O_CREAT | O_TRUNC, 0600);
	while (end < len) {
		size_t more = len - end < 4096 ? len - end : 4096;
		uint64_t before = part.good;

		if (pwrite(fd, bytes + end, more, (off_t)end) != (ssize_t)more)
			bail_out("no file to try");
		end += more;
		right = right && archive_part_look(fd, end, &part) == 0 &&
		    part.good >= before && part.good <= end;
		n_blocks += part.good > before;
		if (part.good == end)
			continue;
		/* The same with a bit that is wrong, in what is looked at next. */
		bad = part;
		bytes[part.good + 20] ^= 4;
		if (pwrite(fd, bytes, len, 0) != (ssize_t)len)
			bail_out("no file to try");
		found = found && archive_part_look(fd, len, &bad) == -EUCLEAN &&
		    bad.good == part.good;
		bytes[part.good + 20] ^= 4;
		if (pwrite(fd, bytes, len, 0) != (ssize_t)len)
			bail_out("no file to try");
	}
	ok(right && part.good == len && part.index == ENTRY && n_blocks > 5,
	    "each block of one that comes in pieces is right when it is there");
	ok(found, "or damaged, and the one before is not");
	free(bytes);
	close(fd);
}

int
main(void)
{
	char clean[64];

	if (mkdtemp(top) == NULL)
		bail_out("mkdtemp: %s", strerror(errno));
	test_there_and_back();
	test_pipe();
	test_cut();
	test_bits();
	test_hostile();
	test_rests();
	test_lull();
	test_failures();
	test_parts();
	snprintf(clean, sizeof(clean), "rm -rf %s", top);
	if (system(clean) != 0)
		diag("%s is left", top);
	return done_testing();
}

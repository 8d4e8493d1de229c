/*
 * rot.c: bits of a store's file that have flipped.
 *
 * Each is found when the store is opened, or nobody will ever notice: then all that is
 * there is found and is what it was, and what is written from then on is, too.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/random.h"
#include "tests/tap.h"
#include "base/clock.h"
#include "store/audit.h"
#include "store/store_internal.h"
#include "tests/fake/store_mem.h"

#define MAP_BYTES (UINT64_C(1) << 30)

enum { KEYS = 900, VALUE_MAX = 9000 };

static char dir[] = "/tmp/govfs-rot-XXXXXX";
static struct random rng;

static const char *
file_of(const char *name)
{
	static char path[128];

	snprintf(path, sizeof(path), "%s/db/%s", dir, name);
	return path;
}

static struct store *
open_lmdb(void)
{
	struct store *s = NULL;
	int err = store_open_lmdb(file_of(""), MAP_BYTES, &s);

	if (err != 0)
		bail_out("store_open_lmdb: %s", strerror(-err));
	return s;
}

static void
remove_store(void)
{
	static const char *const names[] = {"data.mdb", "lock.mdb", "stamp", "lock", ""};

	for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		(void)remove(file_of(names[i]));
}

/* Long keys, so that a small file has branches on branches. */
static struct slice
some_key(uint8_t ret[STORE_KEY_MAX])
{
	unsigned n = random_below(&rng, KEYS);

	memset(ret, 'k', STORE_KEY_MAX);
	ret[0] = n < 3 ? 1 : 0x20 + n % 4;
	ret[1] = (uint8_t)(n / 250);
	ret[2] = (uint8_t)(1 + n % 250);
	return slice_of(ret, n % 3 == 0 ? 3 : 3 + n % (STORE_KEY_MAX - 3));
}

/* The same in both. */
static void
write_some(struct store *a, struct store *b, unsigned n, bool grows)
{
	static uint8_t bytes[VALUE_MAX];
	struct store_txn *ta = store_begin(a, STORE_WRITE), *tb = store_begin(b, STORE_WRITE);
	uint8_t key_bytes[STORE_KEY_MAX];
	struct slice key, value;

	while (n-- > 0) {
		key = some_key(key_bytes);
		if ((random_below(&rng, 3) != 0) == grows) {
			value = slice_of(bytes, random_below(&rng, random_below(&rng, 20) ?
			    300 : VALUE_MAX));
			memset(bytes, (int)random_below(&rng, 256), value.len);
			store_put(ta, key, value);
			store_put(tb, key, value);
		} else {
			store_del(ta, key);
			store_del(tb, key);
		}
	}
	if (store_commit(ta) != 0 || store_commit(tb) != 0)
		bail_out("commit");
}

/* What a walk finds, and what a search for each key does. */
static bool
same(struct store *a, struct store *b)
{
	struct store_txn *ta = store_begin(a, STORE_READ), *tb = store_begin(b, STORE_READ);
	struct slice ka = SLICE_EMPTY, kb = SLICE_EMPTY, va, vb;
	bool after = false, more = true, good = true;

	while (good && more) {
		more = store_seek(tb, kb, after, &kb, &vb);
		good = store_seek(ta, ka, after, &ka, &va) == more &&
		    (!more || (slice_eq(ka, kb) && slice_eq(va, vb) &&
			store_get(ta, kb, &va) && slice_eq(va, vb)));
		after = true;
	}
	store_abort(ta);
	store_abort(tb);
	return good;
}

static int
audit(struct store *s)
{
	struct audit *a = audit_begin(s);
	int err = audit_run(a);

	audit_end(a);
	return err;
}

static void
test_sound(struct store *lmdb, struct store *mem)
{
	int err = 0, turn;

	/* It grows and shrinks, and ends with few free pages. */
	for (turn = 0; err == 0 && turn < 130; turn++) {
		write_some(lmdb, mem, random_below(&rng, 60), turn % 50 < 30);
		err = audit(lmdb);
	}
	is_int(err, 0, "a store is sound after each of %d changes", turn);
	ok(same(lmdb, mem), "(and as it should be)");
	is_int(audit(mem), 0, "a store in memory can be looked at, too");
}

/* Others write meanwhile. */
static void
test_old(struct store *lmdb, struct store *mem)
{
	struct audit *old = audit_begin(lmdb);

	for (int turn = 0; turn < 5; turn++)
		write_some(lmdb, mem, 30, true);
	is_int(audit_run(old), 0, "what an old reader sees is sound");
	audit_end(old);
	old = audit_begin(lmdb);
	audit_stop(old);
	is_int(audit_run(old), -ECANCELED, "O9: a restart doesn't wait until all is read");
	audit_end(old);
}

/* It changes this host's own keys, and leaves the digest of them that it doesn't know. */
static void
test_older(struct store *s)
{
	struct slice key = store_digest_keys[DIGEST_OWN], kept;
	struct store_txn *t = store_begin(s, STORE_WRITE);
	uint8_t bytes[2 * STORE_DIGEST_LEN];

	store_put(t, slice_str("\1own"), slice_str("old"));
	store_put(t, slice_str("replicated"), slice_str("old"));
	(void)store_commit(t);
	t = store_begin(s, STORE_WRITE);
	if (s->ops->get(t, key, &kept) != 0 || kept.len != sizeof(bytes))
		bail_out("there is no such digest");
	memcpy(bytes, kept.ptr, sizeof(bytes));
	store_put(t, slice_str("\1own"), slice_str("new"));
	store_put(t, slice_str("replicated"), slice_str("new"));
	(void)store_commit(t);
	t = store_begin(s, STORE_WRITE);
	(void)s->ops->put(t, key, slice_of(bytes, sizeof(bytes)), SLICE_EMPTY);
	(void)store_commit(t);
	is_int(audit(s), 0, "a store that an older release has written to is sound");
	t = store_begin(s, STORE_WRITE);
	store_del(t, slice_str("replicated"));
	store_del(t, slice_str("\1own"));
	(void)store_commit(t);
	is_int(audit(s), 0, "and when it is written to again");
	t = store_begin(s, STORE_WRITE);
	(void)s->ops->del(t, key);
	(void)s->ops->del(t, store_digest_keys[DIGEST_REPLICATED]);
	(void)s->ops->put(t, slice_str("\1own"), slice_str("old"), SLICE_EMPTY);
	(void)store_commit(t);
	is_int(audit(s), 0, "so is one that has nothing else yet");
	t = store_begin(s, STORE_WRITE);
	store_del(t, slice_str("\1own"));
	(void)store_commit(t);
}

/* In a process of its own: LMDB may die of it. */
static bool
is_harmless(struct store *mem, const uint8_t *bytes, size_t len)
{
	int fd, status = -1;
	pid_t pid = fork();
	struct store *s;
	bool good;

	if (pid != 0)
		return waitpid(pid, &status, 0) == pid && status == 0;
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
	fd = open(file_of("data.mdb"), O_WRONLY | O_TRUNC);
	if (write(fd, bytes, len) != (ssize_t)len)
		_exit(1);
	(void)close(fd);
	s = open_lmdb();
	good = same(s, mem);
	for (int turn = 0; good && turn < 6; turn++) {
		write_some(s, mem, 60, turn < 3);
		good = same(s, mem) && audit(s) == 0;
	}
	store_close(s);
	_exit(good ? 0 : 1);
}

/* Anywhere, and as often in the first bytes of a page, which all others hang on. */
static void
test_flips(struct store *mem, unsigned n_flips)
{
	int fd = open(file_of("data.mdb"), O_RDWR), dir_fd = open(file_of(""), O_PATH);
	unsigned n_found = 0, n_harmless = 0, n_harmful = 0;
	struct stat st;
	uint8_t *bytes;
	bool looked;
	size_t at;

	if (fd < 0 || fstat(fd, &st) != 0 || (bytes = malloc((size_t)st.st_size)) == NULL ||
	    pread(fd, bytes, (size_t)st.st_size, 0) != st.st_size)
		bail_out("%s: %s", file_of("data.mdb"), strerror(errno));
	for (unsigned i = 0; i < n_flips; i++) {
		uint8_t bit = (uint8_t)(1 << random_below(&rng, 8));

		at = random_below(&rng, (unsigned)st.st_size);
		if (i % 2 == 0)
			at = at / 4096 * 4096 + at % 64;
		bytes[at] ^= bit;
		if (pwrite(fd, &bytes[at], 1, (off_t)at) != 1)
			bail_out("pwrite: %s", strerror(errno));
		if (audit_file(dir_fd, &looked) != 0) {
			n_found++;
		} else if (is_harmless(mem, bytes, (size_t)st.st_size)) {
			n_harmless++;
		} else {
			n_harmful++;
			diag("bit %#x of byte %zu: page %zu, %zu", bit, at, at / 4096,
			    at % 4096);
		}
		bytes[at] ^= bit;
		if (pwrite(fd, bytes, (size_t)st.st_size, 0) != st.st_size)
			bail_out("pwrite: %s", strerror(errno));
	}
	is_int(n_harmful, 0, "of %u flipped bits %u were found, and %u are harmless", n_flips,
	    n_found, n_harmless);
	ok(n_found > n_flips / 10, "(and many matter)");
	free(bytes);
	(void)close(fd);
	(void)close(dir_fd);
}

int
main(int argc, char **argv)
{
	const char *given = getenv("GOVFS_SEED");
	uint64_t seed = given ? strtoull(given, NULL, 0) : default_seed();
	struct store *lmdb, *mem;

	random_init(&rng, seed);
	diag("GOVFS_SEED=0x%llx", (unsigned long long)seed);
	if (mkdtemp(dir) == NULL || store_open_mem(&mem) != 0)
		bail_out("%s: %s", dir, strerror(errno));
	lmdb = open_lmdb();
	is_int(audit(lmdb), 0, "an empty store is sound");
	test_older(lmdb);
	test_old(lmdb, mem);
	test_sound(lmdb, mem);
	store_close(lmdb);
	test_flips(mem, argc > 1 ? (unsigned)atoi(argv[1]) : 200);
	store_close(mem);
	remove_store();
	ok(rmdir(dir) == 0, "nothing is left over");
	return done_testing();
}

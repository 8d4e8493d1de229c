/*
 * backup.c: a tree becomes a tar file and comes back; a damaged one is told from a
 * whole one, wherever the damage is; tar(1) reads it without a word.
 */
#include "config.h"

#include <sys/stat.h>
#include <sys/xattr.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "backup/dump.h"
#include "backup/extract.h"
#include "backup/file.h"
#include "backup/import.h"
#include "backup/load.h"
#include "tests/fake/store_mem.h"
#include "tests/random.h"
#include "tests/tap.h"
#include "tree/tree.h"

#define BIG (1u << 20)
#define MTIME UINT64_C(1700000000123456789)

static struct store *store;
static struct store_txn *txn;
static char dir[] = "/tmp/govbackup.XXXXXX";
static struct buf made; /* the backup */

/* ---- a tree ---- */

static uint64_t n_inos = 1;

static uint64_t
node(uint64_t above, const char *name, uint32_t mode, struct slice content)
{
	struct attr a = {.ino = ++n_inos, .mode = mode, .nlink = 1,
	    .uid = 12, .gid = 3000000000, .size = content.len, .rev = 2,
	    .attr_rev = 2, .atime_ns = MTIME, .mtime_ns = MTIME};

	tree_node_put(txn, &a);
	tree_name_put(txn, above, slice_str(name),
	    &(struct tree_name){a.ino, 2});
	if (!S_ISDIR(mode))
		tree_content_put(txn, a.ino, content);
	return a.ino;
}

static void
link_to(uint64_t ino, uint64_t above, const char *name)
{
	struct attr a;

	assert(tree_node_get(txn, ino, &a));
	a.nlink++;
	tree_node_put(txn, &a);
	tree_name_put(txn, above, slice_str(name), &(struct tree_name){ino, 2});
}

static void
live(uint64_t ino, enum life_kind kind, uint64_t ttl_ms, uint64_t session)
{
	tree_life_put(txn, ino, &(struct tree_life){.kind = kind,
	    .ttl_ms = ttl_ms, .session = session, .host = session});
}

static void
make_tree(void)
{
	static char big[BIG], name[LIMIT_NAME + 1];
	uint64_t d, e, f, g;

	for (size_t i = 0; i < sizeof(big); i++)
		big[i] = (char)(i * i >> 7);
	memset(name, 'n', LIMIT_NAME);
	assert(store_open_mem(&store) == 0);
	txn = store_begin(store, STORE_WRITE);
	tree_meta_put(txn, &(struct tree_meta){.rev = 9, .n_inodes = 30});
	tree_node_put(txn, &(struct attr){.ino = TREE_ROOT, .nlink = 2,
	    .mode = S_IFDIR | 0755, .mtime_ns = MTIME, .atime_ns = MTIME});
	d = node(TREE_ROOT, "config", S_IFDIR | 02750, SLICE_EMPTY);
	f = node(d, "a", S_IFREG | 0640, slice_str("hello\n"));
	tree_xattr_put(txn, f, slice_str("user.a=b%c"), slice_of("\0\n=", 3));
	tree_xattr_put(txn, f, slice_str("user.k"), slice_str("v"));
	node(d, "big", S_IFREG | 0400, slice_of(big, BIG));
	node(d, "empty", S_IFREG | 04755, SLICE_EMPTY);
	node(d, "odd\xff\n=%\\ name", S_IFREG | 0644, slice_str("odd"));
	node(d, "\xc3\xa4", S_IFREG | 0644, slice_str("utf-8"));
	node(d, "-x", S_IFLNK | 0777, slice_str("../a\xfe where/no one is"));
	link_to(f, d, "z");
	link_to(f, TREE_ROOT, "again");
	for (e = d, g = 0; g < 12; g++)
		e = node(e, name, S_IFDIR | 0755, SLICE_EMPTY);
	node(e, "deep", S_IFREG | 0644, slice_str("deep"));
	/* Lifetimes: of the place, one's own, and of what is true now alone. */
	e = node(TREE_ROOT, "status", S_IFDIR | 0755, SLICE_EMPTY);
	live(e, LIFE_TTL, 10000, 0);
	live(node(e, "same", S_IFREG | 0644, SLICE_EMPTY), LIFE_TTL, 10000, 0);
	live(node(e, "longer", S_IFREG | 0644, SLICE_EMPTY), LIFE_TTL, 86400000, 0);
	node(e, "stays", S_IFREG | 0644, SLICE_EMPTY);
	live(node(e, "open", S_IFREG | 0644, SLICE_EMPTY), LIFE_OPEN, 0, 77);
	e = node(TREE_ROOT, "locks", S_IFDIR | 0755, SLICE_EMPTY);
	live(e, LIFE_SESSION, 0, 0);
	g = node(e, "lock.d", S_IFDIR | 0755, SLICE_EMPTY);
	live(g, LIFE_SESSION, 0, 77);
	node(g, "in-it", S_IFREG | 0644, SLICE_EMPTY);
	f = node(e, "file", S_IFREG | 0644, slice_str("to lock"));
	link_to(f, e, "claim");
	tree_name_life_put(txn, e, slice_str("claim"), 77);
	e = node(TREE_ROOT, "nodes", S_IFDIR | 0755, SLICE_EMPTY);
	node(node(e, "h1", S_IFDIR | 0755, SLICE_EMPTY), "state",
	    S_IFREG | 0644, slice_str("online\n"));
	assert(store_commit(txn) == 0);
}

/* In parts as small as they come: where one ends must not matter. */
static void
make_backup(struct buf *to, size_t part)
{
	const struct dump_conf conf = {.cluster = {0xab}, .now_ns = MTIME};
	struct dump *d;
	int more;

	buf_init(to, 64u << 20);
	assert(dump_open(store, &conf, &d) == 0);
	while ((more = dump_more(d, to, part)) == 1)
		continue;
	assert(more == 0);
	dump_close(d);
}

/* ---- reading it ---- */

struct memory {
	struct slice left;
};

static ssize_t
read_memory(void *memory, void *to, size_t len)
{
	struct memory *m = memory;

	if (len > m->left.len)
		len = m->left.len;
	if (len != 0)
		memcpy(to, m->left.ptr, len);
	m->left = slice_of((const char *)m->left.ptr + len, m->left.len - len);
	return len;
}

/* 0, or what is wrong; why lives until the next call. */
static int
check(struct slice bytes, const char **ret_why)
{
	static char why[256];
	struct memory m = {bytes};
	struct load *l = load_open(read_memory, &m);
	struct load_entry e;
	int err;

	while ((err = load_next(l, &e)) == 1)
		continue;
	snprintf(why, sizeof(why), "%s", load_why(l));
	*ret_why = why;
	load_close(l);
	return err;
}

static bool
has(const char *path, struct load_entry *ret, struct load *l)
{
	int more;

	while ((more = load_next(l, ret)) == 1)
		if (slice_eq(ret->pax.path, slice_str(path)))
			return true;
	return false;
}

static const char *
lifetime_of(const char *path)
{
	static char text[64];
	struct memory m = {buf_slice(&made)};
	struct load *l = load_open(read_memory, &m);
	struct load_entry e;
	char name[LIMIT_XATTR_NAME + 1];
	struct slice value;

	snprintf(text, sizeof(text), "absent");
	if (has(path, &e, l)) {
		snprintf(text, sizeof(text), "as its place");
		while (load_xattr(&e.xattrs, name, &value))
			if (strcmp(name, "gov.lifetime") == 0)
				snprintf(text, sizeof(text), "%.*s",
				    (int)value.len, (const char *)value.ptr);
	}
	load_close(l);
	return text;
}

static void
test_format(void)
{
	struct buf other;
	const char *why;

	make_backup(&made, 1);
	make_backup(&other, SIZE_MAX / 2);
	ok(slice_eq(buf_slice(&made), buf_slice(&other)),
	    "one revision is one file, whatever parts it is made in");
	buf_fini(&other);
	ok(check(buf_slice(&made), &why) == 0, "it is whole");
	is_str(why, "", "and nothing is said");
	is_str(lifetime_of("status"), "ttl=10s", "a directory's lifetime");
	is_str(lifetime_of("status/same"), "as its place", "is its files' too");
	is_str(lifetime_of("status/longer"), "ttl=86400s",
	    "but for those with one of their own");
	is_str(lifetime_of("status/stays"), "forever", "or none");
	is_str(lifetime_of("locks"), "session", "or a session's");
	is_str(lifetime_of("status/open"), "absent",
	    "what stands for a descriptor isn't in it");
	is_str(lifetime_of("locks/lock.d"), "absent", "nor what is a lock");
	is_str(lifetime_of("locks/lock.d/in-it"), "absent", "with what is in it");
	is_str(lifetime_of("locks/claim"), "absent", "nor a name that is one");
	is_str(lifetime_of("locks/file"), "forever",
	    "but the file that had it is, and says that it is none");
	is_str(lifetime_of("nodes"), "absent", "nor what hosts say of themselves");
}

static void
test_damage(void)
{
	struct slice all = buf_slice(&made);
	unsigned n_flips = 0, n_missed = 0, n_cuts = 0, n_long = 0;
	const char *why;

	/* Every byte of the end, and some of the rest. */
	for (size_t i = 0; i < all.len;
	    i += i + 8192 < all.len ? 5003 : 1, n_flips++) {
		made.ptr[i] ^= 1 << i % 8;
		if (check(all, &why) != -EBADMSG || strstr(why, "backup") == NULL) {
			n_missed++;
			diag("missed: a bit of byte %zu of %zu", i, all.len);
		}
		made.ptr[i] ^= 1 << i % 8;
	}
	is_int(n_missed, 0, "a flipped bit is noticed, %u times", n_flips);
	for (size_t i = 0; i < all.len; i += i + 4096 < all.len ? 7001 : 1)
		n_cuts += check(slice_of(all.ptr, i), &why) == 0;
	is_int(n_cuts, 0, "and so is a cut end");
	(void)buf_grow(&made, 9000);
	n_long = check(buf_slice(&made), &why) == 0;
	made.ptr[made.len - 1] = 1;
	n_long += check(buf_slice(&made), &why) != 0;
	made.len = all.len;
	is_int(n_long, 2, "zeros behind it are a tape's, anything else is not");
	is_int(check(slice_str("#!/bin/sh\n"), &why), -EBADMSG,
	    "another file is refused");
	(void)check(slice_of("", 0), &why);
	is_str(why, "the backup is empty", "an empty one, too, with a sentence");
}

/* ---- files ---- */

static const char *
in_dir(const char *name)
{
	static char path[4][200];
	static int n;

	n = (n + 1) % 4;
	snprintf(path[n], sizeof(path[n]), "%s/%s", dir, name);
	return path[n];
}

static bool
runs(const char *fmt, ...)
{
	char command[1000];
	va_list ap;
	int status;

	va_start(ap, fmt);
	vsnprintf(command, sizeof(command), fmt, ap);
	va_end(ap);
	status = system(command);
	if (status != 0)
		diag("%d: %s", status, command);
	return status == 0;
}

static bool
write_file(const char *path, bool compress)
{
	struct outfile *f;

	return outfile_open(path, compress, &f) == 0 &&
	    outfile_write(f, made.ptr, made.len) == 0 &&
	    outfile_commit(f) == 0;
}

static void
test_files(void)
{
	const char *names[] = {"b.tar", "b.tar.zst"};
	struct load_entry e;
	struct outfile *f;
	struct infile *in;
	struct load *l;
	struct stat st;
	int err;

	for (int i = 0; i < 2; i++) {
		ok(write_file(in_dir(names[i]), i == 1), "%s is written", names[i]);
		assert(infile_open(in_dir(names[i]), &in) == 0);
		l = load_open(infile_read, in);
		while ((err = load_next(l, &e)) == 1)
			continue;
		is_int(err, 0, "and read");
		load_close(l);
		infile_close(in);
	}
	ok(stat(in_dir("b.tar"), &st) == 0 && (st.st_mode & 0777) == 0600,
	    "it is for nobody else");
	assert(outfile_open(in_dir("b.tar"), false, &f) == 0 &&
	    outfile_write(f, "half", 4) == 0);
	outfile_abort(f);
	ok(stat(in_dir("b.tar"), &st) == 0 && (size_t)st.st_size == made.len,
	    "one that fails leaves the old one");
	ok(runs("test \"$(ls -A %s)\" = 'b.tar\nb.tar.zst'", dir),
	    "and nothing else");
	ok(runs("zstd -qt %s", in_dir("b.tar.zst")), "zstd(1) finds it sound");
}

/* Into a directory of the disk, which has no lifetimes. */
static void
test_extract(void)
{
	struct memory m = {buf_slice(&made)};
	struct load *l = load_open(read_memory, &m);
	struct load_entry e;
	struct extract *x;
	int fd, err, done = 0;

	assert(mkdir(in_dir("ours"), 0700) == 0);
	fd = open(in_dir("ours"), O_RDONLY | O_DIRECTORY);
	x = extract_open(fd);
	while ((err = load_next(l, &e)) == 1 && done == 0) {
		if (!slice_eq(e.pax.path, slice_str("status")) &&
		    !slice_eq(e.pax.path, slice_str("locks")) &&
		    memmem(e.pax.path.ptr, e.pax.path.len, "status/", 7) == NULL &&
		    memmem(e.pax.path.ptr, e.pax.path.len, "locks/", 6) == NULL)
			done = extract_put(x, &e, e.pax.path, e.pax.link);
	}
	if (done == 0)
		done = extract_finish(x);
	if (!ok(err == 0 && done == 0, "what it holds can be files again"))
		diag("%s", extract_why(x));
	extract_close(x);
	load_close(l);
	close(fd);
	ok(runs("cd %s && mkdir theirs && tar --xattrs -C theirs -xpf b.tar.zst "
	    "> said 2>&1 && test ! -s said || { cat %s/said; false; }", dir, dir),
	    "GNU tar reads it, and has nothing to say");
	ok(runs("cd %s && rm -r theirs/status theirs/locks && "
	    "touch -r ours theirs && "
	    "for d in ours theirs; do (cd $d && find . -printf "
	    "'%%p %%y %%m %%U %%G %%s %%n %%l %%T@\\n' | sort; "
	    "find . -print0 | sort -z | xargs -0 getfattr -hd -m -; "
	    "find . -type f -exec sha256sum {} + | sort) > $d.list; done; "
	    "diff -a ours.list theirs.list && test $(wc -l < ours.list) -gt 40",
	    dir), "and both come to the same");
}

/* A tree without lifetimes: on a disk, too, it can be imported. */
static void
test_import(void)
{
	struct store *whole = store;
	uint64_t d;

	buf_fini(&made);
	assert(store_open_mem(&store) == 0);
	txn = store_begin(store, STORE_WRITE);
	tree_meta_put(txn, &(struct tree_meta){.rev = 9, .n_inodes = 5});
	tree_node_put(txn, &(struct attr){.ino = TREE_ROOT, .nlink = 2,
	    .mode = S_IFDIR | 0755, .mtime_ns = MTIME, .atime_ns = MTIME});
	d = node(TREE_ROOT, "config", S_IFDIR | 0755, SLICE_EMPTY);
	d = node(d, "app", S_IFDIR | 0755, SLICE_EMPTY);
	node(d, "file", S_IFREG | 0644, slice_str("x"));
	node(d, "empty", S_IFDIR | 0755, SLICE_EMPTY);
	assert(store_commit(txn) == 0);
	make_backup(&made, 1u << 20);
	assert(write_file(in_dir("i.tar"), false) && mkdir(in_dir("root"), 0755) == 0);

	ok(import_tree(in_dir("i.tar"), in_dir("root")) == 0 &&
	    runs("test -f %s/root/config/app/file", dir), "a backup becomes a new tree");
	(void)runs("(cd %s/root && find . -mindepth 1 -printf '%%p %%y %%T@\n' | sort) > %s/once",
	    dir, dir);
	ok(import_tree(in_dir("i.tar"), in_dir("root")) == 0 &&
	    runs("(cd %s/root && find . -mindepth 1 -printf '%%p %%y %%T@\n' | sort) | "
	    "diff %s/once -", dir, dir), "and is the same when that is done again");
	store_close(store);
	store = whole;
}

/* A header as its writer meant it, whatever that was. */
static void
sum_up(uint8_t *block)
{
	unsigned sum = 0;
	char text[8];

	memset(block + 148, ' ', 8);
	for (int i = 0; i < PAX_BLOCK; i++)
		sum += block[i];
	snprintf(text, sizeof(text), "%06o", sum & 0777777);
	memcpy(block + 148, text, 7);
}

/* Mostly lengths, numbers and types go wrong; reading on must end, and not here. */
static void
test_mutants(void)
{
	struct random r = {getpid()};
	uint8_t *copy = malloc(made.len), *block;
	size_t near = 40 * PAX_BLOCK, len;
	unsigned n_whole = 0;
	const char *why;

	diag("seed %llu", (unsigned long long)r.state);
	for (int i = 0; i < 3000; i++) {
		len = i % 8 == 0 ? made.len : near;
		memcpy(copy, made.ptr, len);
		block = copy + random_below(&r, near / PAX_BLOCK) * PAX_BLOCK;
		for (int n = random_below(&r, 4); n >= 0; n--)
			block[random_below(&r, PAX_BLOCK)] = random_below(&r, 2) ?
			    '0' + random_below(&r, 10) : random_below(&r, 256);
		if (memcmp(block + 257, "ustar", 6) == 0)
			sum_up(block);
		n_whole += check(slice_of(copy, len), &why) == 0 &&
		    memcmp(copy, made.ptr, len) != 0;
	}
	is_int(n_whole, 0, "3000 that somebody has changed are all refused");
	free(copy);
}

/* An archive may say anything: nothing is made outside of where it is unpacked. */
static void
test_hostile(void)
{
	static const char *const paths[] = {"../x", "/etc/x", "a/../../x", "a//x",
		"./x"};
	struct load_entry link = {.pax = {.type = PAX_SYMLINK,
	    .link = slice_str(dir)}};
	struct load_entry file = {.pax = {.type = PAX_FILE, .mode = 0600}};
	struct load_entry again = {.pax = {.type = PAX_LINK}};
	struct extract *x;
	struct buf b;
	const char *why;
	unsigned n = 0;
	int fd;

	for (int i = 0; i < 5; i++) {
		struct pax p = {.type = PAX_FILE, .path = slice_str(paths[i])};

		buf_init(&b, 1 << 20);
		buf_raw(&b, made.ptr, 2 * PAX_BLOCK); /* its head */
		(void)pax_header(&b, &p, SLICE_EMPTY);
		n += check(buf_slice(&b), &why) == -EBADMSG &&
		    strstr(why, "damaged") != NULL;
		buf_fini(&b);
	}
	is_int(n, 5, "a path that leads out is none");
	assert(mkdir(in_dir("new"), 0700) == 0);
	fd = open(in_dir("new"), O_RDONLY | O_DIRECTORY);
	x = extract_open(fd);
	link.pax.uid = file.pax.uid = geteuid();
	link.pax.gid = file.pax.gid = getegid();
	assert(extract_put(x, &link, slice_str("out"), SLICE_EMPTY) == 0);
	is_int(extract_put(x, &file, slice_str("out/f"), SLICE_EMPTY), -ENOENT,
	    "a symbolic link is no directory to put a file in");
	is_int(extract_put(x, &again, slice_str("f"), slice_str("out/b.tar")),
	    -ENOTDIR, "nor to take one from");
	assert(extract_put(x, &file, slice_str("out"), SLICE_EMPTY) == 0);
	is_int(extract_finish(x), -ELOOP, "nor is it written through");
	extract_close(x);
	close(fd);
}

/* Two runs of gov backup --keep 1 have both written their files before either deletes any. */
static void
test_simultaneous_rotations(void)
{
	char first[sizeof(dir) + FILE_NAME_BYTES], second[sizeof(first)];

	(void)snprintf(first, sizeof(first), "%s/govfs-20270101-000001.tar", dir);
	(void)snprintf(second, sizeof(second), "%s/govfs-20270101-000002.tar", dir);
	ok(runs("touch %s && touch %s", first, second), "there are two new backups");
	is_int(file_rotate(first, 1), 0, "the first run rotates");
	is_int(access(second, F_OK), 0, "and leaves the later backup");
	is_int(file_rotate(second, 1), 0, "the second run rotates");
	is_int(access(first, F_OK), -1, "and deletes the earlier backup");
	is_int(file_rotate(first, 1), 0, "a run whose backup is already replaced does not fail");
	is_int(access(second, F_OK), 0, "and deletes nothing");
}

int
main(void)
{
	assert(mkdtemp(dir) != NULL);
	make_tree();
	test_format();
	test_damage();
	test_files();
	test_simultaneous_rotations();
	if (geteuid() == 0)
		test_extract();
	test_mutants();
	test_hostile();
	if (geteuid() == 0)
		test_import();
	store_close(store);
	buf_fini(&made);
	(void)runs("rm -rf %s", dir);
	return done_testing();
}

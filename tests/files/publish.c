/*
 * publish.c: every read is one whole version, never older than the last.
 *
 * One process publishes versions of two files, in one of the ways in which
 * people do that; others, on the mounts of several hosts, read them in every way
 * that the kernel has.  What is read checks itself: a version is one word again
 * and again, which also says how long it is.  `prog` is a program, this one, and
 * has its version inside.
 *
 * publish HOW SECONDS DIR...   the same directory on the mounts of several hosts;
 * the writer is of the first.  SOURCE is a directory elsewhere, for its own files.
 *
 * READ in the environment names the ways to read, all if there is none.
 * NO_SHARED_MAP leaves out shared mappings.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/random.h"

enum {
	HOSTS = 8,
	READERS = 2,	  /* on each */
	MOST = 1 << 20,	  /* bytes of a version */
	ROOM = 2 * MOST,
	KEPT = 40,	  /* versions for whom a link has led there */
	SHOWN = 3,	  /* faults of each way that are described */
	PROG_WORDS = 4096,
	WAYS = 16,	  /* to read, at most */
};

enum file { DATA, PROG, FILES };
static const char *const files[] = {"data", "prog"};

enum fault { FAILED, EMPTY, CUT, TORN, OLD, FAULTS };
static const char *const faults[] = {"failed", "empty", "cut", "torn or padded",
	"older than the last"};

static struct shared {
	volatile uint64_t newest[HOSTS][FILES]; /* read to its end there */
	volatile uint64_t published;
	volatile uint64_t n_reads[WAYS], n_faults[WAYS][FAULTS], n_shown[WAYS];
	volatile bool stop;
} *shared;

/* The program's own version, patched in what is published. */
static const volatile struct {
	char magic[16];
	uint64_t words[PROG_WORDS];
} inside = {.magic = "\1 the version \2", .words = {1}};

static struct random rng;
static char *room;   /* ROOM bytes, for what is read */
static char out[256]; /* a file outside of the tree, this process's own */
static char copy[256]; /* and one inside */

static uint64_t
now_ms(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

/* ---- contents ---- */

static uint64_t
word(uint64_t version)
{
	return version << 32 | (uint32_t)((version * 2654435761u) ^ 0x5bd1e995);
}

static size_t
size_of(uint64_t version)
{
	static const size_t sizes[] = {8, 5000, 100, 1 << 16, 4096, 12288, 200,
	    300000, 40, 8192, MOST, 20000};

	size_t size = sizes[version % (sizeof sizes / sizeof *sizes)] +
	    version % 7 * 8;

	return size > MOST ? MOST : size;
}

static size_t
make_data(uint64_t version, char *to)
{
	uint64_t w = word(version);
	size_t size = size_of(version);

	for (size_t i = 0; i < size; i += sizeof w)
		memcpy(to + i, &w, sizeof w);
	return size;
}

static size_t
make_prog(uint64_t version, char *to)
{
	static char *program;
	static size_t size;
	uint64_t w = word(version);
	char *at;
	int fd;

	if (program == NULL) {
		program = malloc(ROOM);
		fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
		size = (size_t)read(fd, program, ROOM);
		close(fd);
	}
	memcpy(to, program, size);
	at = memmem(to, size, (const char *)inside.magic, sizeof inside.magic);
	for (size_t i = 0; at != NULL && i < PROG_WORDS; i++)
		memcpy(at + sizeof inside.magic + i * sizeof w, &w, sizeof w);
	return size;
}

/* What a program says that is asked for its version: 0 if it is none. */
static uint64_t
own_version(void)
{
	for (size_t i = 1; i < PROG_WORDS; i++)
		if (inside.words[i] != inside.words[0])
			return 0;
	return inside.words[0] == word(inside.words[0] >> 32)
	    ? inside.words[0] >> 32
	    : 0;
}

/* ---- publishing ---- */

static void
must(bool good, const char *what)
{
	if (good)
		return;
	printf("# the writer: %s: %s\n", what, strerror(errno));
	shared->stop = true;
	_exit(2);
}

static void
put(const char *path, int flags, const char *bytes, size_t size)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0755);

	/* It runs, as on any disk. */
	while (fd < 0 && errno == ETXTBSY && !shared->stop)
		fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0755);
	if (fd < 0 && errno == ETXTBSY)
		return;
	must(fd >= 0, path);
	must(write(fd, bytes, size) == (ssize_t)size, "write");
	must(close(fd) == 0, "close");
}

static void
run(const char *fmt, uint64_t version)
{
	char line[1024];

	snprintf(line, sizeof line, fmt, (unsigned long long)version);
	must(system(line) == 0, line);
}

/* Both files of a version below some directory. */
static void
put_all(const char *dir, int flags, uint64_t version)
{
	char path[64];

	for (enum file f = 0; f < FILES; f++) {
		snprintf(path, sizeof path, "%s/%s", dir, files[f]);
		put(path, flags, room, f == DATA ? make_data(version, room)
						 : make_prog(version, room));
	}
}

static void
by_rename(uint64_t version)
{
	put_all("new", O_TRUNC, version);
	must(rename("new/data", "data") == 0, "rename");
	must(rename("new/prog", "prog") == 0, "rename");
}

static void
in_place(uint64_t version)
{
	put_all(".", O_TRUNC, version);
}

static void
by_removal(uint64_t version)
{
	for (enum file f = 0; f < FILES; f++)
		must(unlink(files[f]) == 0 || errno == ENOENT, "unlink");
	put_all(".", 0, version);
}

/* Files with a version in their name, and a link to the newest. */
static void
by_link(uint64_t version)
{
	char name[64], old[64];

	for (enum file f = 0; f < FILES; f++) {
		snprintf(name, sizeof name, "%s.%llu", files[f],
		    (unsigned long long)version);
		put(name, 0, room, f == DATA ? make_data(version, room)
					     : make_prog(version, room));
		must(symlink(name, "new/link") == 0, "symlink");
		must(rename("new/link", files[f]) == 0, "rename a link");
		snprintf(old, sizeof old, "%s.%llu", files[f],
		    (unsigned long long)version - KEPT);
		if (version > KEPT)
			must(unlink(old) == 0, "unlink an old one");
	}
}

static void
by_hard_link(uint64_t version)
{
	char name[64];

	put_all("new", O_TRUNC, version);
	for (enum file f = 0; f < FILES; f++) {
		snprintf(name, sizeof name, "new/%s", files[f]);
		must(link(name, "new/link") == 0, "link");
		must(rename("new/link", files[f]) == 0, "rename");
		must(unlink(name) == 0, "unlink");
	}
}

/* A directory for each version, and a link to the newest. */
static void
by_directory(uint64_t version)
{
	char dir[64];

	snprintf(dir, sizeof dir, "rel.%llu", (unsigned long long)version);
	must(mkdir(dir, 0755) == 0, "mkdir");
	put_all(dir, 0, version);
	must(symlink(dir, "new/link") == 0, "symlink");
	must(rename("new/link", "current") == 0, "rename a link");
	if (version > KEPT)
		run("rm -r rel.%llu", version - KEPT);
}

static void
by_exchange(uint64_t version)
{
	if (version == 1) {
		must(mkdir("current", 0755) == 0, "mkdir");
		put_all("current", 0, version);
		return;
	}
	put_all("new", O_TRUNC, version);
	must(renameat2(AT_FDCWD, "new", AT_FDCWD, "current", RENAME_EXCHANGE) ==
	    0, "exchange");
}

static void
by_rsync(uint64_t version)
{
	char here[512];

	must(getcwd(here, sizeof here) != NULL, "getcwd");
	must(chdir(getenv("SOURCE")) == 0, "chdir");
	put_all(".", O_TRUNC, version);
	must(chdir(here) == 0, "chdir");
	run("rsync -rpI \"$SOURCE\"/data \"$SOURCE\"/prog .", version);
}

static void
by_git(uint64_t version)
{
	char here[512];

	must(getcwd(here, sizeof here) != NULL, "getcwd");
	must(chdir(getenv("SOURCE")) == 0, "chdir");
	if (version == 1)
		run("git init -q", version);
	put_all(".", O_TRUNC, version);
	run("git add data prog && git -c user.name=a -c user.email=a commit -qm %llu",
	    version);
	must(chdir(here) == 0, "chdir");
	run("git --git-dir=\"$SOURCE\"/.git --work-tree=. checkout -qf "
	    "master 2>/dev/null || git --git-dir=\"$SOURCE\"/.git "
	    "--work-tree=. checkout -qf .", version);
}

static const struct how {
	const char *name;
	void (*publish)(uint64_t version);
	const char *below; /* where readers find the files */
	bool absent;	   /* at times, or empty, on any file system */
	bool writes;	   /* files that somebody may run: ETXTBSY; and on its
			    * own host the kernel changes size and pages of what
			    * it writes at once, as on any file system */
} hows[] = {
	{"rename", by_rename, ".", false, false},
	{"in-place", in_place, ".", false, true},
	{"unlink", by_removal, ".", true, true},
	{"symlink", by_link, ".", false, false},
	{"hard-link", by_hard_link, ".", false, false},
	{"directory", by_directory, "current", false, false},
	{"exchange", by_exchange, "current", false, true},
	{"rsync", by_rsync, ".", false, false},
	{"git", by_git, ".", true, true},
	{NULL, NULL, NULL, false, false},
};

/* ---- reading: each has the length, or a negative errno ---- */

static ssize_t
all_of(int fd, size_t part)
{
	size_t size = 0;
	ssize_t n;

	while ((n = read(fd, room + size, part < ROOM - size ? part
							     : ROOM - size)) > 0)
		size += (size_t)n;
	return n < 0 ? -errno : (ssize_t)size;
}

static ssize_t
by_read(int fd)
{
	return all_of(fd, random_u64(&rng) % 2 ? ROOM : 4096);
}

/* As tar, rsync and wc do. */
static ssize_t
by_size(int fd)
{
	struct stat st;
	ssize_t n;

	if (fstat(fd, &st) != 0)
		return -errno;
	n = pread(fd, room, (size_t)st.st_size, 0);
	return n < 0 ? -errno : n;
}

static ssize_t
by_stdio(int fd)
{
	FILE *f = fdopen(dup(fd), "r");
	size_t n = fread(room, 1, ROOM, f);
	bool failed = ferror(f) != 0;

	fclose(f);
	return failed ? -EIO : (ssize_t)n;
}

static sigjmp_buf beyond; /* what is mapped has ended */

static void
on_bus(int signal)
{
	siglongjmp(beyond, 1);
}

static ssize_t
taken(const void *from, ssize_t size)
{
	if (sigsetjmp(beyond, 1) != 0)
		return -EFAULT;
	memcpy(room, from, (size_t)size);
	return size;
}

static ssize_t
mapped(int fd, int flags)
{
	struct stat st;
	ssize_t n;
	void *p;

	if (fstat(fd, &st) != 0)
		return -errno;
	if (st.st_size == 0)
		return 0;
	p = mmap(NULL, (size_t)st.st_size, PROT_READ, flags, fd, 0);
	if (p == MAP_FAILED)
		return -errno;
	n = taken(p, st.st_size);
	munmap(p, (size_t)st.st_size);
	return n;
}

static ssize_t
by_private_map(int fd)
{
	return mapped(fd, MAP_PRIVATE);
}

static ssize_t
by_shared_map(int fd)
{
	return mapped(fd, MAP_SHARED);
}

static ssize_t
from_file(int fd)
{
	ssize_t n = lseek(fd, 0, SEEK_SET) != 0 ? -errno : all_of(fd, ROOM);

	close(fd);
	return n;
}

/* As the dynamic linker and file(1) do: what the head says decides.  Without one they have
 * read the file to its end. */
static ssize_t
by_head_and_map(int fd)
{
	char head[64];
	ssize_t n = read(fd, head, sizeof head);

	return n < 0 ? -errno : n == 0 ? 0 : mapped(fd, MAP_PRIVATE);
}

/* As Python's shutil does. */
static ssize_t
by_sendfile(int fd)
{
	int to = open(out, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	ssize_t n;

	while ((n = sendfile(to, fd, NULL, 1 << 23)) > 0)
		;
	if (n == 0)
		return from_file(to);
	n = -errno;
	close(to);
	return n;
}

static ssize_t
by_splice(int fd)
{
	ssize_t n, size = 0, got;
	int p[2];

	if (pipe2(p, O_CLOEXEC) != 0)
		return -errno;
	while ((n = splice(fd, NULL, p[1], NULL, 65536, 0)) > 0)
		for (; n > 0; n -= got, size += got) {
			got = read(p[0], room + size, (size_t)n);
			if (got <= 0)
				break;
		}
	if (n < 0)
		size = -errno;
	close(p[0]);
	close(p[1]);
	return size;
}

/* As cp(1) and Go's io.Copy do: where nothing comes of it, they read. */
static ssize_t
by_copy(int fd)
{
	int to = open(copy, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	ssize_t n, size = 0;

	if (to < 0)
		return -errno;
	while ((n = copy_file_range(fd, NULL, to, NULL, ROOM, 0)) > 0)
		size += n;
	if (size > 0 && n == 0)
		return from_file(to);
	close(to);
	return size == 0 ? all_of(fd, ROOM) : -errno;
}

static int
spawn(const char *const argv[], int output)
{
	posix_spawn_file_actions_t actions;
	int status, err;
	pid_t pid;

	posix_spawn_file_actions_init(&actions);
	if (output >= 0)
		posix_spawn_file_actions_adddup2(&actions, output, 1);
	err = posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)argv,
	    environ);
	posix_spawn_file_actions_destroy(&actions);
	if (err != 0)
		return -err;
	if (waitpid(pid, &status, 0) != pid)
		return -errno;
	return status;
}

static char path[64]; /* of what is being read */

static ssize_t
copied(const char *to)
{
	const char *const argv[] = {"cp", path, to, NULL};
	int status = 1, fd;

	/* It skips a file that is replaced after its first look. */
	for (int i = 0; i < 10 && status != 0; i++)
		status = spawn(argv, -1);
	if (status != 0)
		return status < 0 ? status : -ECHILD;
	fd = open(to, O_RDONLY | O_CLOEXEC);
	return fd < 0 ? -errno : from_file(fd);
}

static ssize_t
by_cp(int fd)
{
	return copied(copy);
}

static ssize_t
by_cp_out(int fd)
{
	return copied(out);
}

/* Runs it: room begins with its version. */
static ssize_t
by_exec(int fd)
{
	const char *const argv[] = {path, "version", NULL};
	int p[2], status;
	ssize_t n;

	if (pipe2(p, O_CLOEXEC) != 0)
		return -errno;
	status = spawn(argv, p[1]);
	close(p[1]);
	n = read(p[0], room, sizeof(uint64_t));
	close(p[0]);
	if (status != 0)
		return status < 0 ? status : -ECHILD;
	return n;
}

static const struct way {
	const char *name;
	ssize_t (*read)(int fd);
	unsigned one_in;	/* the costly ones are rarer */
	bool by_inode;		/* not by the open file */
	bool adds;		/* to the tree: at most once for each version */
} ways[] = {
	{"read", by_read, 1}, {"fstat", by_size, 1, true}, {"stdio", by_stdio, 1},
	{"private-map", by_private_map, 1, true},
	{"shared-map", by_shared_map, 1, true},
	{"head-and-map", by_head_and_map, 1, true}, {"sendfile", by_sendfile, 1, true},
	{"splice", by_splice, 1, true}, {"copy-file-range", by_copy, 8, true, true},
	{"cp", by_cp, 16, true, true}, {"cp-out", by_cp_out, 16, true},
	{"exec", by_exec, 4, true},
	{NULL, NULL, 0, false},
};

/* ---- readers ---- */

static bool
wanted(const struct way *way)
{
	const char *names = getenv("READ"), *at;
	size_t len = strlen(way->name);

	if (way->read == by_shared_map && getenv("NO_SHARED_MAP") != NULL)
		return false;
	if (names == NULL || *names == '\0')
		return true;
	for (at = names; (at = strstr(at, way->name)) != NULL; at += len)
		if ((at == names || at[-1] == ' ') &&
		    (at[len] == ' ' || at[len] == '\0'))
			return true;
	return false;
}

/* The version of what has been read; 0 and what is wrong. */
static uint64_t
judge(enum file file, bool ran, size_t size, enum fault *ret)
{
	static char *right;
	uint64_t version, w;
	size_t n;

	if (right == NULL)
		right = malloc(ROOM);
	*ret = EMPTY;
	if (size < sizeof w)
		return 0;
	if (file == DATA) {
		memcpy(&w, room, sizeof w);
		version = w >> 32;
		n = make_data(version, right);
	} else if (ran) {
		memcpy(&version, room, sizeof version);
		*ret = TORN;
		return version;
	} else {
		const char *at = memmem(room, size, (const char *)inside.magic,
		    sizeof inside.magic);

		*ret = CUT;
		if (at == NULL || at + sizeof inside.magic + 8 > room + size)
			return 0;
		memcpy(&w, at + sizeof inside.magic, sizeof w);
		version = w >> 32;
		n = make_prog(version, right);
	}
	*ret = size < n && memcmp(room, right, size) == 0 ? CUT : TORN;
	return size == n && memcmp(room, right, n) == 0 ? version : 0;
}

static void
report(enum fault fault, const char *host, const struct way *way,
    const char *detail)
{
	shared->n_faults[way - ways][fault]++;
	if (shared->n_shown[way - ways]++ < SHOWN)
		printf("# %s: %s by %s: %s %s\n", host, path, way->name,
		    faults[fault], detail);
}

/* A directory may change places while a path is walked, on any file system: then
 * what is being staged is read, before its time. */
static bool
is_in_place(int fd)
{
	struct stat st, there;

	return fd >= 0 && fstat(fd, &st) == 0 && stat(path, &there) == 0 &&
	    st.st_ino == there.st_ino;
}

static void
read_once(const struct how *how, int host, const char *name,
    const struct way *way, enum file file)
{
	uint64_t least = shared->newest[host][file], version;
	char detail[128];
	enum fault fault;
	ssize_t n;
	int fd = -1;
	bool counts;

	snprintf(path, sizeof path, "%s/%s", how->below, files[file]);
	if (way->read != by_exec && way->read != by_cp && way->read != by_cp_out)
		fd = open(path, O_RDONLY | O_CLOEXEC);
	else
		errno = 0;
	n = fd < 0 && errno != 0 ? -errno : way->read(fd);
	counts = how->publish != by_exchange || is_in_place(fd);
	if (fd >= 0)
		close(fd);
	shared->n_reads[way - ways]++;
	if (n == -ETXTBSY && how->writes)
		return;
	if (how->absent && (n == -ENOENT || n == 0 || n == -ECHILD ||
	    n == -ENOEXEC || n == -EACCES))
		return;
	if (n < 0) {
		report(FAILED, name, way, strerror((int)-n));
		return;
	}
	version = judge(file, way->read == by_exec, (size_t)n, &fault);
	if (version == 0) {
		snprintf(detail, sizeof detail, "%zd bytes, begins as %llu, %zu "
		    "bytes; %llu was read", n,
		    n < 8 ? 0ull : (unsigned long long)(*(uint64_t *)room >> 32),
		    n < 8 ? 0 : size_of(*(uint64_t *)room >> 32),
		    (unsigned long long)least);
		report(fault, name, way, detail);
	} else if (version < least && !(how->writes && file == PROG)) {
		/* (A file that runs stays as it is for as long.) */
		snprintf(detail, sizeof detail, "%llu after %llu",
		    (unsigned long long)version, (unsigned long long)least);
		report(OLD, name, way, detail);
	} else if (counts) {
		while (shared->newest[host][file] < version)
			shared->newest[host][file] = version;
	}
}

/* So that the host knows that there are such programs. */
static void
map_once(const struct how *how)
{
	int fd;

	snprintf(path, sizeof path, "%s/prog", how->below);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0)
		by_private_map(fd);
	close(fd);
}

static void
reader(const struct how *how, int host, const char *dir, int i)
{
	unsigned turn = 0;

	if (chdir(dir) != 0)
		_exit(2);
	signal(SIGBUS, on_bus);
	snprintf(out, sizeof out, "%s/out.%d.%d", getenv("SOURCE"), host, i);
	snprintf(copy, sizeof copy, "copy.%d.%d", host, i);
	random_init(&rng, (uint64_t)(host * 100 + i));
	map_once(how);
	while (!shared->stop) {
		for (const struct way *w = ways; w->name != NULL; w++, turn++) {
			enum file file = w->read == by_exec ? PROG : DATA;

			if (!wanted(w) || random_u64(&rng) % w->one_in != 0 ||
			    (host == 0 && w->by_inode && how->writes) ||
			    (w->adds &&
				shared->n_reads[w - ways] > shared->published))
				continue;
			if (turn % 8 == 0)
				file = PROG;
			read_once(how, host, dir, w, file);
		}
	}
	_exit(0);
}

/*
 * At first as fast as it goes, and then ever slower: what was ever written is in the
 * memory of all hosts, and a long run has room for 10,000 versions or so.
 */
static void
pause_between(uint64_t run_ms)
{
	usleep((useconds_t)(random_u64(&rng) % (3000 + run_ms / 2)));
}

static uint64_t
count_reads(void)
{
	uint64_t n = 0;

	for (const struct way *w = ways; w->name != NULL; w++)
		n += shared->n_reads[w - ways];
	return n;
}

/* A busy machine takes longer than SECONDS to get this far. */
static bool
has_enough_samples(void)
{
	return shared->published >= 3 && count_reads() >= 10;
}

static void
writer(const struct how *how, uint64_t run_ms)
{
	uint64_t version = 1, begin_ms = now_ms();

	while ((now_ms() - begin_ms < run_ms || !has_enough_samples()) && !shared->stop) {
		how->publish(++version);
		/* Whoever reads on this host from now on sees it. */
		for (enum file f = 0; f < FILES; f++)
			while (shared->newest[0][f] < version)
				shared->newest[0][f] = version;
		shared->published = version;
		pause_between(now_ms() - begin_ms);
	}
	shared->stop = true;
	_exit(0);
}

static pid_t
child(void)
{
	pid_t pid;

	fflush(stdout);
	pid = fork();
	if (pid == 0)
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	return pid;
}

static bool
all_there(const struct how *how, char **dirs, int n)
{
	char at[512];

	for (int i = 0; i < n; i++)
		for (enum file f = 0; f < FILES; f++) {
			snprintf(at, sizeof at, "%s/%s/%s", dirs[i], how->below,
			    files[f]);
			for (int ms = 0; access(at, X_OK) != 0; ms++) {
				if (ms == 60000)
					return false;
				usleep(1000);
			}
		}
	return true;
}

static int
sum_up(const struct how *how)
{
	uint64_t n, n_faults = 0;

	printf("# %s: %llu versions, %llu reads\n", how->name,
	    (unsigned long long)shared->published, (unsigned long long)count_reads());
	for (const struct way *w = ways; w->name != NULL; w++)
		for (enum fault f = 0; f < FAULTS; f++) {
			n = shared->n_faults[w - ways][f];
			n_faults += n;
			if (n > 0)
				printf("# %llu of %llu by %s: %s\n",
				    (unsigned long long)n, (unsigned long long)
				    shared->n_reads[w - ways], w->name,
				    faults[f]);
		}
	return n_faults > 0 || !has_enough_samples();
}

int
main(int argc, char **argv)
{
	const struct how *how = hows;
	uint64_t version;
	int status, failed = 0;

	if (argc == 2 && strcmp(argv[1], "version") == 0) {
		version = own_version();
		return write(1, &version, sizeof version) < 0;
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	while (argc >= 4 && how->name != NULL && strcmp(how->name, argv[1]) != 0)
		how++;
	if (argc < 4 || argc - 3 > HOSTS || how->name == NULL ||
	    getenv("SOURCE") == NULL) {
		fprintf(stderr, "SOURCE=TMP publish HOW SECONDS DIR...\n");
		return 2;
	}
	room = malloc(ROOM);
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED || chdir(argv[3]) != 0)
		return 2;
	if (child() == 0) {
		must(mkdir("new", 0755) == 0, "mkdir");
		how->publish(1);
		_exit(0);
	}
	if (wait(&status) < 0 || status != 0 ||
	    !all_there(how, argv + 3, argc - 3)) {
		printf("# the first version does not appear everywhere\n");
		return 2;
	}
	for (int host = 0; host < argc - 3; host++)
		for (int i = 0; i < READERS; i++)
			if (child() == 0)
				reader(how, host, argv[3 + host], i);
	if (child() == 0)
		writer(how, strtoull(argv[2], NULL, 10) * 1000);
	while (wait(&status) > 0)
		if (status != 0) {
			printf("# a process ended with %x\n", status);
			shared->stop = true;
			failed = 1;
		}
	return sum_up(how) | failed;
}

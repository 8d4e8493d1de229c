/*
 * file.c: zstd frames, and names that are taken last.
 */
#include "config.h"

#include "backup/file.h"

#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <zstd.h>

#include "base/durable.h"
#include "base/fullio.h"
#include "base/sha256.h"

/*
 * A temporary file is named TEMP_PREFIX, a scope and six random characters.  Its writer holds a
 * lock on it, so a file of our own scope without a lock is abandoned.
 */
#define TEMP_PREFIX ".govfs-partial-"
enum { TEMP_TRIES = 3, SCOPE_CHARS = 12 };

/* What a pipe holds; zstd likes twice that. */
enum { PIECE = 1 << 16 };

struct infile {
	int fd;
	off_t at, size;
	ZSTD_DStream *zstd; /* NULL: it is not compressed */
	ZSTD_inBuffer in;
	bool open_frame; /* more has to come */
	char buf[PIECE];
};

struct outfile {
	int fd;
	char *path, *temp; /* temp NULL: it is written as it is */
	ZSTD_CStream *zstd; /* NULL: as it comes */
	char buf[PIECE];
};

static ssize_t read_more(struct infile *);
static int compress_some(struct outfile *, const void *, size_t len,
    ZSTD_EndDirective);
static int open_special(const char *path, int *ret_fd);
static int make_temp_file(struct outfile *, const char *path);

int
infile_open(const char *path, struct infile **ret)
{
	static const unsigned char zstd_magic[4] = {0x28, 0xb5, 0x2f, 0xfd};
	struct infile *f = calloc(1, sizeof(*f));
	struct stat st;
	ssize_t n;

	if (f == NULL)
		return -ENOMEM;
	f->fd = strcmp(path, "-") == 0 ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3) :
	    open(path, O_RDONLY | O_CLOEXEC);
	n = f->fd == -1 ? -errno : 0;
	if (n == 0 && fstat(f->fd, &st) == 0 && S_ISREG(st.st_mode))
		f->size = st.st_size;
	/* Enough to know it by, from a pipe, too. */
	f->in.src = f->buf;
	while (n >= 0 && f->in.size < sizeof(zstd_magic) && (n = read_more(f)) > 0)
		continue;
	if (n >= 0 && f->in.size >= sizeof(zstd_magic) &&
	    memcmp(f->buf, zstd_magic, sizeof(zstd_magic)) == 0 &&
	    (f->zstd = ZSTD_createDStream()) == NULL)
		n = -ENOMEM;
	if (n < 0) {
		infile_close(f);
		return n;
	}
	*ret = f;
	return 0;
}

/* Behind what is there. */
static ssize_t
read_more(struct infile *f)
{
	ssize_t n;

	do
		n = read(f->fd, f->buf + f->in.size, sizeof(f->buf) - f->in.size);
	while (n == -1 && errno == EINTR);
	if (n == -1)
		return -errno;
	f->in.size += n;
	f->at += n;
	return n;
}

ssize_t
infile_read(void *infile, void *buf, size_t len)
{
	struct infile *f = infile;
	ZSTD_outBuffer out = {buf, len, 0};
	size_t left;
	ssize_t n;

	while (out.pos == 0) {
		if (f->in.pos == f->in.size) {
			f->in.pos = f->in.size = 0;
			n = read_more(f);
			/* What zstd still has may need no more bytes. */
			if (n < 0 || (n == 0 && !f->open_frame))
				return n;
		}
		if (f->zstd == NULL) {
			left = f->in.size - f->in.pos;
			out.pos = left < len ? left : len;
			memcpy(buf, f->buf + f->in.pos, out.pos);
			f->in.pos += out.pos;
			continue;
		}
		n = f->in.size - f->in.pos;
		left = ZSTD_decompressStream(f->zstd, &out, &f->in);
		if (ZSTD_isError(left))
			return -EBADMSG;
		f->open_frame = left != 0;
		if (n == 0 && out.pos == 0)
			return 0;
	}
	return out.pos;
}

off_t
infile_at(const struct infile *f, off_t *ret_size)
{
	*ret_size = f->size;
	return f->at;
}

void
infile_close(struct infile *f)
{
	if (f == NULL)
		return;
	if (f->fd != -1)
		close(f->fd);
	ZSTD_freeDStream(f->zstd);
	free(f);
}

/* ---- writing ---- */

bool
outfile_is_stdout(const char *path)
{
	struct stat named, out;

	if (strcmp(path, "-") == 0)
		return true;
	/* A regular file that is named directly is still replaced atomically, by a private one. */
	if (lstat(path, &named) != 0 || S_ISREG(named.st_mode))
		return false;
	if (stat(path, &named) != 0 || fstat(STDOUT_FILENO, &out) != 0)
		return false;
	return named.st_dev == out.st_dev && named.st_ino == out.st_ino;
}

int
outfile_open(const char *path, bool compress, struct outfile **ret)
{
	struct outfile *f = calloc(1, sizeof(*f));
	int err;

	if (f == NULL)
		return -ENOMEM;
	f->fd = -1;
	if (outfile_is_stdout(path)) {
		f->fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
		err = f->fd == -1 ? -errno : 0;
	} else {
		err = open_special(path, &f->fd);
		if (err == 0 && f->fd == -1)
			err = make_temp_file(f, path);
	}
	if (err == 0 && compress) {
		f->zstd = ZSTD_createCStream();
		if (f->zstd == NULL)
			err = -ENOMEM;
		else
			ZSTD_CCtx_setParameter(f->zstd, ZSTD_c_checksumFlag, 1);
	}
	if (err != 0) {
		outfile_abort(f);
		return err;
	}
	*ret = f;
	return 0;
}

/* Others may put a pipe where a backup is expected, and read all of the tree.  One without a
 * name was handed to us. */
static bool
is_trap(int fd, const struct stat *st)
{
	struct statfs fs;

	return S_ISFIFO(st->st_mode) && st->st_uid != 0 && st->st_uid != geteuid() &&
	    (fstatfs(fd, &fs) == -1 || fs.f_type != PIPEFS_MAGIC);
}

bool
outfile_takes_back(const struct outfile *f)
{
	return f->temp != NULL;
}

const char *
outfile_why(int err)
{
	return err == -EPIPE ? "refusing to write the backup to a pipe that another user owns" :
	    strerror(-err);
}

/* What is there and no regular file.  Looked at first, and then opened by its number: by its
 * name it may be another thing by then.  *ret_fd stays -1 where there is no such thing. */
static int
open_special(const char *path, int *ret_fd)
{
	int fd = open(path, O_PATH | O_CLOEXEC), err = 0;
	char link[32];
	struct stat st;

	if (fd == -1)
		return errno == ENOENT ? 0 : -errno;
	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (fstat(fd, &st) == -1)
		err = -errno;
	else if (is_trap(fd, &st))
		err = -EPIPE;
	else if (!S_ISREG(st.st_mode) && (*ret_fd = open(link, O_WRONLY | O_CLOEXEC)) == -1)
		err = -errno;
	close(fd);
	return err;
}

/*
 * Names the programs that are sure to see our locks in `dir'.  Without a block device, locks may
 * be local to one mount on one running kernel, for example with sshfs, or NFS with nolock.
 */
static bool
find_lock_scope(int dir, char ret[SCOPE_CHARS + 1])
{
	char boot[64] = "", mount[96], hash[SHA256_TEXT_BYTES];
	struct stat st;

	if (fstat(dir, &st) != 0)
		return false;
	if (major(st.st_dev) != 0) {
		snprintf(ret, SCOPE_CHARS + 1, "disk");
		return true;
	}
	if (full_load(AT_FDCWD, "/proc/sys/kernel/random/boot_id", boot, sizeof(boot) - 1) <= 0)
		return false;
	snprintf(mount, sizeof(mount), "%s %u", boot, minor(st.st_dev));
	snprintf(ret, SCOPE_CHARS + 1, "%.*s", SCOPE_CHARS, sha256_text(slice_str(mount), hash));
	return true;
}

static int
is_temp_name(const struct dirent *d)
{
	return fnmatch(TEMP_PREFIX "*", d->d_name, 0) == 0;
}

static void
remove_if_abandoned(int dir, const char *name)
{
	struct stat st;
	int fd;

	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISREG(st.st_mode) ||
	    st.st_uid != geteuid())
		return;
	fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd == -1)
		return;
	if (flock(fd, LOCK_SH | LOCK_NB) == 0)
		(void)unlinkat(dir, name, 0);
	close(fd);
}

static void
remove_abandoned_files(int dir, const char *scope)
{
	char pattern[sizeof(TEMP_PREFIX "-??????") + SCOPE_CHARS];
	struct dirent **list = NULL;
	const int n = scandirat(dir, ".", &list, is_temp_name, NULL);

	snprintf(pattern, sizeof(pattern), TEMP_PREFIX "%s-??????", scope);
	for (int i = 0; i < n; i++) {
		if (fnmatch(pattern, list[i]->d_name, 0) == 0)
			remove_if_abandoned(dir, list[i]->d_name);
		free(list[i]);
	}
	free(list);
}

/* If the scope is unknown, ret_scope is empty, and no backup removes the file. */
static void
prepare_directory(const char *path, size_t dir_len, char ret_scope[SCOPE_CHARS + 1])
{
	char *name = dir_len > 0 ? strndup(path, dir_len) : strdup(".");
	const int dir = name != NULL ? open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

	free(name);
	ret_scope[0] = '\0';
	if (dir == -1)
		return;
	if (find_lock_scope(dir, ret_scope))
		remove_abandoned_files(dir, ret_scope);
	close(dir);
}

/* -EAGAIN: another backup has removed the file before it was locked. */
static int
open_locked_temp(char *temp)
{
	struct stat st;
	int fd;

	memset(temp + strlen(temp) - 6, 'X', 6);
	fd = mkostemp(temp, O_CLOEXEC);
	if (fd == -1)
		return -errno;
	/* Where flock() fails, no backup removes another one's file. */
	if (flock(fd, LOCK_EX) != 0 || fstat(fd, &st) != 0 || st.st_nlink > 0)
		return fd;
	close(fd);
	return -EAGAIN;
}

/* Beside it, since only there can it be renamed. */
static int
make_temp_file(struct outfile *f, const char *path)
{
	const size_t dir_len = (size_t)(basename(path) - path);
	char scope[SCOPE_CHARS + 1];
	int fd = -EAGAIN;

	prepare_directory(path, dir_len, scope);
	f->path = strdup(path);
	if (f->path == NULL ||
	    asprintf(&f->temp, "%.*s" TEMP_PREFIX "%s-XXXXXX", (int)dir_len, path, scope) == -1) {
		f->temp = NULL;
		return -ENOMEM;
	}
	for (int i = 0; i < TEMP_TRIES && fd == -EAGAIN; i++)
		fd = open_locked_temp(f->temp);
	if (fd >= 0) {
		f->fd = fd;
		return 0;
	}
	free(f->temp);
	f->temp = NULL;
	return fd;
}

int
outfile_write(struct outfile *f, const void *bytes, size_t len)
{
	return f->zstd == NULL ? full_write(f->fd, bytes, len) :
	    compress_some(f, bytes, len, ZSTD_e_continue);
}

static int
compress_some(struct outfile *f, const void *bytes, size_t len,
    ZSTD_EndDirective end)
{
	ZSTD_inBuffer in = {bytes, len, 0};
	ZSTD_outBuffer out;
	size_t left;
	int err;

	do {
		out = (ZSTD_outBuffer){f->buf, sizeof(f->buf), 0};
		left = ZSTD_compressStream2(f->zstd, &out, &in, end);
		if (ZSTD_isError(left))
			return -ENOMEM;
		err = full_write(f->fd, f->buf, out.pos);
	} while (err == 0 && (end == ZSTD_e_end ? left != 0 : in.pos < in.size));
	return err;
}

int
outfile_commit(struct outfile *f)
{
	int err = 0;

	if (f->zstd != NULL)
		err = compress_some(f, NULL, 0, ZSTD_e_end);
	if (err == 0 && f->temp != NULL && fsync(f->fd) == -1)
		err = -errno;
	/* Closing a duplicate reports late write errors, and keeps the lock until the rename. */
	if (err == 0 && close(dup(f->fd)) == -1)
		err = -errno;
	if (err == 0 && f->temp != NULL) {
		if (rename(f->temp, f->path) == -1) {
			err = -errno;
		} else {
			free(f->temp);
			f->temp = NULL;
			err = durable_sync_parent(f->path);
		}
	}
	outfile_abort(f);
	return err;
}

void
outfile_abort(struct outfile *f)
{
	if (f == NULL)
		return;
	if (f->fd != -1)
		close(f->fd);
	if (f->temp != NULL)
		unlink(f->temp);
	ZSTD_freeCStream(f->zstd);
	free(f->temp);
	free(f->path);
	free(f);
}

int
outfile_copy(int from, const char *path)
{
	struct outfile *f = NULL;
	char buf[PIECE];
	ssize_t n = 0;
	int err = outfile_open(path, false, &f);

	while (err == 0 && (n = read(from, buf, sizeof(buf))) > 0)
		err = outfile_write(f, buf, (size_t)n);
	if (err == 0 && n == -1)
		err = -errno;
	if (err == 0)
		return outfile_commit(f);
	outfile_abort(f);
	return err;
}

/* ---- a directory of them ---- */

#define D "[0-9]"
static const char name_pattern[] =
    "govfs-" D D D D D D D D "-" D D D D D D ".*";
#undef D

void
file_name(time_t when, const char *suffix, char ret[FILE_NAME_BYTES])
{
	struct tm tm = {0};
	size_t len;

	(void)gmtime_r(&when, &tm);
	len = strftime(ret, FILE_NAME_BYTES, "govfs-%Y%m%d-%H%M%S", &tm);
	(void)snprintf(ret + len, FILE_NAME_BYTES - len, "%s", suffix);
}

static int
is_backup_name(const struct dirent *d)
{
	return fnmatch(name_pattern, d->d_name, 0) == 0;
}

/* A simultaneous run may have finished later, and the two must not delete each other's files. */
static bool
was_written_later(const struct stat *a, const char *a_name, const struct stat *b,
    const char *b_name)
{
	if (a->st_ctim.tv_sec != b->st_ctim.tv_sec)
		return a->st_ctim.tv_sec > b->st_ctim.tv_sec;
	if (a->st_ctim.tv_nsec != b->st_ctim.tv_nsec)
		return a->st_ctim.tv_nsec > b->st_ctim.tv_nsec;
	return strcmp(a_name, b_name) > 0;
}

/* Where others may write, too, they can make files with names of the future: those neither
 * count nor go. */
static bool
is_our_backup(int dir, const char *name, const struct stat *newest, const char *newest_name)
{
	struct stat st;

	return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode) &&
	    st.st_uid == newest->st_uid && st.st_ino != newest->st_ino &&
	    !was_written_later(&st, name, newest, newest_name);
}

int
file_rotate(const char *newest, unsigned long keep)
{
	const char *name = strrchr(newest, '/') + 1;
	char *path = strndup(newest, (size_t)(name - newest));
	int dir = path != NULL ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	struct dirent **list = NULL;
	unsigned long n_kept = 1;
	int n = -1, err = 0;
	struct stat st;

	free(path);
	if (dir == -1 || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == -1 ||
	    (n = scandirat(dir, ".", &list, is_backup_name, alphasort)) == -1)
		err = dir != -1 && errno == ENOENT ? 0 : -errno; /* a later run has replaced it */
	for (int i = n - 1; i >= 0; i--) {
		if (err == 0 && strcmp(strchr(list[i]->d_name, '.'), strchr(name, '.')) == 0 &&
		    is_our_backup(dir, list[i]->d_name, &st, name) && ++n_kept > keep &&
		    unlinkat(dir, list[i]->d_name, 0) == -1 && errno != ENOENT)
			err = -errno;
		free(list[i]);
	}
	free(list);
	if (dir != -1)
		close(dir);
	return err;
}

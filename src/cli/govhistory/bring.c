/*
 * bring.c: a directory, a tar file or a patch becomes a draft.
 *
 * The tree has links that others have made, and so may the source have, to any file of this
 * host.  None is followed: a link is one of the things that come, or that go.
 */
#include "config.h"

#include "govhistory/draft.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/beneath.h"
#include "base/fullio.h"
#include "base/limits.h"

/* A walk through a directory that is to come, beside what is there. */
struct tree_copy {
	bool counts; /* it changes nothing: is it too much? */
	unsigned n;  /* files that change, as far as it knows */
	uint64_t bytes; /* in them */
	unsigned n_brought;
	char path[PATH_MAX]; /* of the name at hand, for messages */
};

/* Instead of a directory's descriptor: the tree has none there. */
enum { NOTHING = INT_MIN };

static bool walk_dir(struct tree_copy *, int from, int to);

int
bring_too_many(const char *what)
{
	return gov_fail("%s: the change exceeds %u files or %u MiB, the limit for one commit; "
	    "split it, or use cp(1), which is not atomic", what, LIMIT_BATCHED,
	    LIMIT_FILE_MAX >> 20);
}

/* ---- directories ---- */

static bool
refuse_source(const struct tree_copy *c, const char *why)
{
	gov_fail("%s: nothing was changed: %s", c->path, why);
	return false;
}

/* As cp(1) makes it for who doesn't ask for more: owner and mode are ours. */
static int
put_copy(int dir, const char *name, mode_t type, bool there, struct slice content)
{
	const int how = O_WRONLY | O_NOFOLLOW | O_CLOEXEC;
	char target[PATH_MAX];
	int fd, err;

	if (S_ISLNK(type)) {
		snprintf(target, sizeof(target), "%.*s", (int)content.len,
		    (const char *)content.ptr);
		return symlinkat(target, dir, name) == -1 ? -errno : 0;
	}
	fd = openat(dir, name, there ? how | O_TRUNC : how | O_CREAT | O_EXCL, 0666);
	if (fd == -1)
		return -errno;
	err = full_write(fd, content.ptr, content.len);
	return close(fd) == -1 && err == 0 ? -errno : err;
}

/* A file or a link; what differs takes the place of what was there. */
static int
bring_name(struct tree_copy *c, int from, int to, const char *name)
{
	struct stat new, old = {0};
	struct buf is, was;
	bool same_type;
	int err;

	buf_init(&is, LIMIT_FILE_MAX);
	buf_init(&was, LIMIT_FILE_MAX);
	err = beneath_read(from, name, &new, &is);
	(void)beneath_read(to, name, &old, &was);
	same_type = (new.st_mode & S_IFMT) == (old.st_mode & S_IFMT);
	if (err == 0 && (!same_type || !slice_eq(buf_slice(&is), buf_slice(&was)))) {
		c->n++;
		if (old.st_mode != 0 && (!same_type || S_ISLNK(old.st_mode)) &&
		    unlinkat(to, name, 0) == -1)
			err = -errno;
		if (err == 0)
			err = put_copy(to, name, new.st_mode, same_type, buf_slice(&is));
	}
	buf_fini(&is);
	buf_fini(&was);
	return err;
}

static bool
bring_dir(struct tree_copy *c, int from, int to, const char *name, bool there)
{
	int fd, below = NOTHING;
	bool good;

	if (!there && !c->counts && mkdirat(to, name, 0777) == -1)
		return refuse_source(c, strerror(errno));
	fd = beneath_open(from, name, O_RDONLY | O_DIRECTORY);
	if (there || !c->counts)
		below = beneath_open(to, name, O_RDONLY | O_DIRECTORY);
	if (fd < 0 || (below < 0 && below != NOTHING))
		good = refuse_source(c, strerror(fd < 0 ? -fd : -below));
	else
		good = walk_dir(c, fd, below);
	if (fd >= 0)
		close(fd);
	if (below >= 0)
		close(below);
	return good;
}

static bool
walk_name(struct tree_copy *c, int from, int to, const char *name)
{
	struct stat new, old;
	bool there = to != NOTHING && fstatat(to, name, &old, AT_SYMLINK_NOFOLLOW) == 0;
	int err = 0;

	if (fstatat(from, name, &new, AT_SYMLINK_NOFOLLOW) == -1)
		return refuse_source(c, strerror(errno));
	if (!S_ISDIR(new.st_mode) && !S_ISREG(new.st_mode) && !S_ISLNK(new.st_mode))
		return refuse_source(c,
		    "only regular files, directories and symbolic links are supported");
	if (there && S_ISDIR(new.st_mode) != S_ISDIR(old.st_mode))
		return refuse_source(c, S_ISDIR(old.st_mode) ?
		    "the target is a directory, but the source is not" :
		    S_ISLNK(old.st_mode) ?
		    "the source is a directory, but the target is a symbolic link" :
		    "the source is a directory, but the target is a file");
	if (!there || (!S_ISDIR(new.st_mode) && new.st_size != old.st_size)) {
		c->n += c->counts;
		c->bytes += S_ISREG(new.st_mode) ? (uint64_t)new.st_size : 0;
	}
	if (c->n > LIMIT_BATCHED || c->bytes > LIMIT_FILE_MAX) {
		bring_too_many(c->path);
		return false;
	}
	if (S_ISDIR(new.st_mode))
		return bring_dir(c, from, to, name, there);
	if (!c->counts) {
		gov_job_count(++c->n_brought, 0);
		err = bring_name(c, from, to, name);
	}
	return err == 0 || refuse_source(c, strerror(-err));
}

static bool
walk_dir(struct tree_copy *c, int from, int to)
{
	int fd = beneath_open(from, ".", O_RDONLY | O_DIRECTORY);
	DIR *names = fd >= 0 ? fdopendir(fd) : NULL;
	size_t len = strlen(c->path);
	bool good = names != NULL;
	struct dirent *d;

	if (!good)
		refuse_source(c, strerror(fd < 0 ? -fd : errno));
	while (good && (d = readdir(names)) != NULL) {
		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		good = (size_t)snprintf(c->path + len, sizeof(c->path) - len, "/%s",
		    d->d_name) < sizeof(c->path) - len ?
		    walk_name(c, from, to, d->d_name) : refuse_source(c, strerror(ENAMETOOLONG));
		c->path[len] = '\0';
	}
	if (names != NULL)
		closedir(names);
	return good;
}

static int
fill_draft(struct tree_draft *d)
{
	int code = draft_populate(d);

	if (code == EXIT_OK && d->mode == 0 && mkdir(d->top, 0777) == -1)
		code = gov_fail_errno(d->top, -errno);
	return code;
}

/* First against the tree: what is too much is refused before any of it is copied. */
static int
overlay_source(struct tree_draft *d, int from, const char *source)
{
	struct tree_copy c = {.counts = true};
	int to = S_ISDIR(d->mode) ? open(d->was, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : NOTHING;
	int code;

	snprintf(c.path, sizeof(c.path), "%s", source);
	code = walk_dir(&c, from, to) ? fill_draft(d) : EXIT_FAILED;
	if (to >= 0)
		close(to);
	if (code != EXIT_OK)
		return code;
	c = (struct tree_copy){.counts = false};
	snprintf(c.path, sizeof(c.path), "%s", source);
	to = open(d->top, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (to == -1)
		return gov_fail_errno(d->top, -errno);
	code = walk_dir(&c, from, to) ? EXIT_OK : EXIT_FAILED;
	close(to);
	return code;
}

/* ---- files ---- */

/* Read once: it may be a pipe, and somebody may be writing to it. */
static int
copy_source(int from, const char *source, const char *to)
{
	static char block[1 << 16];
	int fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600), err = 0;
	uint64_t left = LIMIT_TREE_BYTES;
	ssize_t n = 0;

	if (fd == -1)
		return gov_fail_errno(to, -errno);
	while (err == 0 && (n = read(from, block, sizeof(block))) > 0) {
		err = (uint64_t)n > left ? -EFBIG : full_write(fd, block, (size_t)n);
		left -= (uint64_t)n;
	}
	if (n == -1)
		err = -errno;
	close(fd);
	return err == 0 ? EXIT_OK : gov_fail_errno(source, err);
}

/* By its list, before it is unpacked: which names are new?  Some are written in another way
 * there, and aren't counted. */
static bool
is_too_much(const struct tree_draft *d, const char *list)
{
	int was = S_ISDIR(d->mode) ? open(d->was, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1, fd;
	FILE *f = fopen(list, "re");
	char *line = NULL;
	unsigned n = 0;
	size_t size = 0;
	ssize_t len;

	while (f != NULL && n <= LIMIT_BATCHED && (len = getline(&line, &size, f)) > 1) {
		line[len - 1] = '\0';
		if (line[len - 2] == '/' || strchr(line, '\\') != NULL)
			continue;
		fd = was == -1 ? -ENOENT : beneath_open(was, line, O_PATH);
		n += fd == -ENOENT;
		if (fd >= 0)
			close(fd);
	}
	free(line);
	if (f != NULL)
		fclose(f);
	if (was != -1)
		close(was);
	return n > LIMIT_BATCHED;
}

static int
bring_tar(struct tree_draft *d, const char *file, const char *list, const char *source)
{
	char dir[PATH_MAX];
	const char *const argv[] = {"tar", "-xf", file, "-C", dir, "--no-same-owner", NULL};
	int from, code;

	if (is_too_much(d, list))
		return bring_too_many(source);
	snprintf(dir, sizeof(dir), "%s/dir", d->aside);
	if (mkdir(dir, 0700) == -1 || gov_run(NULL, argv) != 0)
		return gov_fail("%s: nothing was changed: tar(1) cannot unpack the file", source);
	from = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (from == -1)
		return gov_fail_errno(dir, -errno);
	code = overlay_source(d, from, source);
	close(from);
	return code;
}

static int
bring_patch(struct tree_draft *d, const char *file, const char *source, int strip)
{
	char level[16], input[PATH_MAX];
	/* --forward: do not apply a patch a second time, even if it would match with fuzz. */
	const char *const argv[] = {"patch", level, "--batch", "--forward", "--silent",
	    "--no-backup-if-mismatch", "--reject-file=-", "--input", input, NULL};
	int status, code = patch_whole(file, source);

	if (code == EXIT_OK && realpath(file, input) == NULL)
		code = gov_fail_errno(file, -errno);
	if (code == EXIT_OK && strip < 0)
		code = patch_strip_level(d, file, source, &strip);
	if (code == EXIT_OK)
		code = fill_draft(d);
	if (code != EXIT_OK)
		return code;
	snprintf(level, sizeof(level), "-p%d", strip);
	status = gov_run_into(d->top, argv, STDERR_FILENO);
	if (status < 0)
		return gov_fail("%s: cannot run patch(1): %s; install the patch package", source,
		    strerror(-status));
	return status == 0 ? EXIT_OK : gov_fail("%s: nothing was changed: not a patch that applies "
	    "to %s with %s; it may be applied already, or need another -p level", source, d->path,
	    level);
}

static int
bring_file(struct tree_draft *d, int fd, const char *source, int strip)
{
	static const char script[] =
	    "tar -tf \"$1\" > \"$2\" 2> /dev/null && sort -u -o \"$2\" \"$2\"";
	char file[PATH_MAX], list[PATH_MAX];
	const char *const argv[] = {"sh", "-c", script, "sh", file, list, NULL};
	int code;

	snprintf(file, sizeof(file), "%s/file", d->aside);
	snprintf(list, sizeof(list), "%s/list", d->aside);
	code = copy_source(fd, source, file);
	if (code != EXIT_OK)
		return code;
	if (gov_run(NULL, argv) != 0)
		return bring_patch(d, file, source, strip);
	return strip < 0 ? bring_tar(d, file, list, source) :
	    gov_usage("%s: is a tar file, but -p applies only to patches", source);
}

int
bring(struct tree_draft *d, const char *source, int strip)
{
	bool is_input = strcmp(source, "-") == 0;
	int fd = is_input ? dup(STDIN_FILENO) : open(source, O_RDONLY | O_CLOEXEC), code;
	struct stat st;

	if (fd == -1 || fstat(fd, &st) == -1)
		code = gov_fail_errno(source, -errno);
	else if (d->mode != 0 && !S_ISDIR(d->mode))
		code = gov_usage("%s: the target is a file; give its parent directory instead",
		    d->path);
	else if (S_ISDIR(st.st_mode) && strip >= 0)
		code = gov_usage("%s: is a directory, but -p applies only to patches", source);
	else
		code = S_ISDIR(st.st_mode) ? overlay_source(d, fd, source) :
		    bring_file(d, fd, source, strip);
	if (fd != -1)
		close(fd);
	return code;
}

/*
 * import.c: unpacks, then moves.
 */
#include "config.h"

#include "backup/import.h"

#include <sys/stat.h>
#include <sys/xattr.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/extract.h"
#include "backup/file.h"
#include "base/fullio.h"
#include "base/log.h"

#define STAGE IMPORT_STAGE

static int unpack_backup(int stage, const char *backup, struct load_facts *);
static int take_root(int root, const char *backup);
static int move_all(int from, int to);
static int move_name(int from, const char *name, int to);

static int
leave_facts(const struct load_facts *facts, const char *state_dir)
{
	int dir = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), err;
	char text[64];

	if (dir == -1)
		return -errno;
	(void)snprintf(text, sizeof(text), "%" PRIu64 " %" PRIu64 "000000000\n", facts->rev,
	    facts->time_s);
	err = full_replace(dir, IMPORT_LEAP, text, strlen(text));
	(void)close(dir);
	return err;
}

int
import_leave(const char *backup, const struct load_facts *facts, const char *state_dir)
{
	char path[LIMIT_PATH];
	int fd = open(backup, O_RDONLY | O_CLOEXEC), err;

	if (fd == -1)
		return -errno;
	(void)snprintf(path, sizeof(path), "%s/" IMPORT_NAME, state_dir);
	err = outfile_copy(fd, path);
	(void)close(fd);
	return err != 0 ? err : leave_facts(facts, state_dir);
}

bool
import_is_pending(const char *state_dir)
{
	char backup[LIMIT_PATH], leap[LIMIT_PATH];

	(void)snprintf(backup, sizeof(backup), "%s/" IMPORT_NAME, state_dir);
	(void)snprintf(leap, sizeof(leap), "%s/" IMPORT_LEAP, state_dir);
	return access(backup, F_OK) == 0 || access(leap, F_OK) == 0;
}

/* After a crash, the earlier import's last commits reach this mount as remote changes. */
static int
sync_mount(int root)
{
	enum { TRIES = 8 };
	char rev[24];

	for (int i = 0; i < TRIES; i++) {
		if (fgetxattr(root, "gov.sync", rev, sizeof(rev)) >= 0 || errno == EOPNOTSUPP)
			return 0;
	}
	return -errno;
}

int
import_tree(const char *backup, const char *mount)
{
	struct load_facts facts;
	int root = open(mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC), stage = -1;
	int err = root == -1 ? -errno : 0;

	/* What an earlier try has left. */
	if (err == 0)
		err = sync_mount(root);
	if (err == 0)
		err = extract_remove(root, STAGE);
	if (err == 0 && (mkdirat(root, STAGE, 0700) == -1 || (stage =
	    openat(root, STAGE, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)) == -1))
		err = -errno;
	if (err != 0)
		log_error("import: %s: %s", mount, strerror(-err));
	else
		err = unpack_backup(stage, backup, &facts);
	if (err == 0 && ((err = move_all(stage, root)) != 0 ||
	    (err = take_root(root, backup)) != 0))
		log_error("import: %s: %s", mount, strerror(-err));
	if (root != -1)
		(void)extract_remove(root, STAGE);
	if (err == 0)
		log_info("import: restored the backup of revision %" PRIu64 " of cluster %s",
		    facts.rev, facts.cluster);
	if (stage != -1)
		(void)close(stage);
	if (root != -1)
		(void)close(root);
	return err == 0 ? 0 : -1;
}

static int
unpack_backup(int stage, const char *backup, struct load_facts *ret)
{
	struct extract *x = extract_open(stage);
	struct load_entry e;
	struct infile *in;
	struct load *l;
	int err, put = 0;

	err = infile_open(backup, &in);
	if (err != 0) {
		log_error("import: %s: %s", backup, strerror(-err));
		extract_close(x);
		return err;
	}
	l = load_open(infile_read, in);
	/* The root comes first and last, and is there already: take_root(). */
	while (put == 0 && (err = load_next(l, &e)) == 1)
		if (e.pax.path.len != 0)
			put = extract_put(x, &e, e.pax.path, e.pax.link);
	if (put == 0 && err == 0)
		put = extract_finish(x);
	if (err < 0)
		log_error("import: %s: %s", backup, load_why(l));
	else if (put != 0)
		log_error("import: %s%s", extract_why(x), put != -EOPNOTSUPP ? "" :
		    ": all hosts must be up before this attribute can be set");
	*ret = *load_facts(l);
	load_close(l);
	infile_close(in);
	extract_close(x);
	return err < 0 ? err : put;
}

/* Its mode, owner, times and attributes. */
static int
take_root(int root, const char *backup)
{
	struct extract *x = extract_open(root);
	struct load_entry e;
	struct infile *in;
	struct load *l;
	int err = infile_open(backup, &in);

	if (err == 0) {
		l = load_open(infile_read, in);
		err = load_next(l, &e) == 1 ?
		    extract_put(x, &e, e.pax.path, SLICE_EMPTY) : -EBADMSG;
		if (err == 0)
			err = extract_finish(x);
		load_close(l);
		infile_close(in);
	}
	extract_close(x);
	return err;
}

static int
move_all(int from, int to)
{
	int fd = openat(from, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), err = 0;
	DIR *list = fd != -1 ? fdopendir(fd) : NULL;
	struct dirent *d;

	if (list == NULL)
		return -errno;
	while (err == 0 && (d = readdir(list)) != NULL)
		if (strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0)
			err = move_name(from, d->d_name, to);
	(void)closedir(list);
	return err;
}

static bool
same_mtime(const struct stat *a, const struct stat *b)
{
	return a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

/* One that an earlier try has brought keeps its time: an empty directory in it is put
 * there once more. */
static int
merge_dirs(int from, int to)
{
	struct stat a, b, after;
	int err;

	if (fstat(from, &a) != 0 || fstat(to, &b) != 0)
		return -errno;
	err = move_all(from, to);
	if (err != 0 || !same_mtime(&a, &b) || (fstat(to, &after) == 0 && same_mtime(&b, &after)))
		return err;
	return futimens(to, (struct timespec[]){{.tv_nsec = UTIME_OMIT}, b.st_mtim}) ? -errno : 0;
}

/* It has entries, or an earlier try has brought it with its guard or rules. */
static bool
cannot_be_replaced(int error)
{
	if (error == ENOTEMPTY || error == EEXIST)
		return true;
	return error == ESTALE || error == EACCES || error == EROFS;
}

/* rename(2) puts a directory in the place of an empty one, as a new tree has them.
 * Where somebody was faster, what is in it goes beside what he made. */
static int
move_name(int from, const char *name, int to)
{
	const int how = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
	int a, b, err;

	if (renameat2(from, name, to, name, RENAME_NOREPLACE) == 0)
		return 0;
	if (errno != EEXIST)
		return -errno;
	a = openat(from, name, how);
	b = openat(to, name, how);
	if (a != -1 && b != -1 && renameat(from, name, to, name) == 0)
		err = 0;
	else if (a != -1 && b != -1)
		err = cannot_be_replaced(errno) ? merge_dirs(a, b) : -errno;
	else {
		log_warn("import: %s already exists; keeping it instead of the copy in the backup",
		    name);
		err = 0;
	}
	if (a != -1)
		(void)close(a);
	if (b != -1)
		(void)close(b);
	return err;
}

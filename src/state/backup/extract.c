/*
 * extract.c: one descriptor for each directory on the way.  Files are the crew's.
 */
#include "config.h"

#include "backup/extract.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/crew.h"
#include "backup/format.h"
#include "base/fullio.h"
#include "base/log.h"
#include "base/posix_acl.h"

/* A directory that is being filled. */
struct open_dir {
	int fd;
	size_t path_len;
	struct pax pax;	  /* without names */
	char lifetime[40]; /* to be set when it is full; empty: none */
	unsigned n_pending; /* files that the crew has to make in it */
};

struct extract {
	unsigned depth; /* of open_dirs in use, the first is the caller's */
	mode_t umask;	/* as it was */
	struct buf path; /* of the innermost */
	struct buf guard; /* of the caller's directory, which nothing exempts: it is set last */
	struct crew *crew;
	struct open_dir dirs[LIMIT_DEPTH + 2];
	char why[LIMIT_PATH + 80];
};

static int wait_for(struct extract *, const unsigned *pending);
static int leave_dir(struct extract *);
static int go_to_dir(struct extract *, struct slice path, struct slice *ret_name);
static int open_new_dir(struct extract *, struct slice path, const char *name,
    const struct load_entry *);
static int make_link(struct extract *, struct slice to, const char *name);
static int make_file(int dir, const char *name, const struct load_entry *);
static int make_symlink(int dir, const char *name, const struct load_entry *);
static int set_xattrs(int fd, const struct load_entry *, mode_t, char *late,
    size_t late_size, struct buf *late_guard);
static bool has_default_acl(int dir);
static int remove_acls(int fd);
static int undo_inheritance(int fd, const struct pax *);
static int give_owner(int fd, const struct pax *);
static void times_of(const struct pax *, struct timespec ret[2]);

struct extract *
extract_open(int dir)
{
	struct extract *x = calloc(1, sizeof(*x));
	struct rlimit limit;

	if (x == NULL || (x->crew = crew_new()) == NULL) {
		free(x);
		return NULL;
	}
	/* A descriptor for each directory on the way to the innermost. */
	if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
		limit.rlim_cur = limit.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &limit);
	}
	buf_init(&x->path, (LIMIT_DEPTH + 2) * (LIMIT_NAME + 1));
	buf_init(&x->guard, LIMIT_XATTR_VALUE);
	x->dirs[0] = (struct open_dir){.fd = dir};
	x->depth = 1;
	x->umask = umask(0);
	return x;
}

void
extract_close(struct extract *x)
{
	if (x == NULL)
		return;
	crew_free(x->crew);
	while (x->depth > 1)
		close(x->dirs[--x->depth].fd);
	(void)umask(x->umask);
	buf_fini(&x->guard);
	buf_fini(&x->path);
	free(x);
}

const char *
extract_why(const struct extract *x)
{
	return x->why;
}

static int
fail_at(struct extract *x, struct slice path, int err)
{
	if (err < 0)
		snprintf(x->why, sizeof(x->why), "%.*s: %s", path.len == 0 ? 1 :
		    (int)path.len, path.len == 0 ? "/" : (const char *)path.ptr,
		    strerror(-err));
	return err;
}

int
extract_put(struct extract *x, const struct load_entry *e, struct slice path,
    struct slice link)
{
	char name[LIMIT_NAME + 1];
	struct slice last;
	int err;

	if (path.len == 0) {
		x->dirs[0].pax = e->pax;
		err = remove_acls(x->dirs[0].fd);
		return fail_at(x, path, err != 0 ? err : set_xattrs(x->dirs[0].fd, e, 0700,
		    x->dirs[0].lifetime, sizeof(x->dirs[0].lifetime), &x->guard));
	}
	err = go_to_dir(x, path, &last);
	if (err != 0)
		return err;
	snprintf(name, sizeof(name), "%.*s", (int)last.len,
	    (const char *)last.ptr);
	if (e->pax.type == PAX_DIR)
		return fail_at(x, path, open_new_dir(x, path, name, e));
	if (e->pax.type == PAX_LINK) {
		err = wait_for(x, NULL); /* for the file itself */
		return err != 0 ? err : fail_at(x, path, make_link(x, link, name));
	}
	crew_add(x->crew, x->dirs[x->depth - 1].fd, name, e,
	    &x->dirs[x->depth - 1].n_pending);
	return 0;
}

/* Until the files of a directory are there; NULL: those of all. */
static int
wait_for(struct extract *x, const unsigned *pending)
{
	char name[LIMIT_NAME + 1] = "";
	int err = crew_wait(x->crew, pending, name);

	return fail_at(x, slice_str(name), err);
}

int
extract_finish(struct extract *x)
{
	int err = 0;

	while (x->depth > 0 && err == 0)
		err = leave_dir(x);
	if (err == 0 && x->guard.len != 0 &&
	    fsetxattr(x->dirs[0].fd, "gov.guard", x->guard.ptr, x->guard.len, 0) == -1)
		err = fail_at(x, SLICE_EMPTY, -errno);
	return err;
}

/* Out of directories until the one that path is in: those left are full. */
static int
go_to_dir(struct extract *x, struct slice path, struct slice *ret_name)
{
	const char *start = path.ptr, *slash = memrchr(start, '/', path.len);
	struct slice dir = slice_of(start, slash != NULL ? slash - start : 0);
	int err;

	while (!slice_eq(buf_slice(&x->path), dir)) {
		if (x->depth == 1)
			return fail_at(x, path, -ENOENT);
		err = leave_dir(x);
		if (err != 0)
			return err;
	}
	*ret_name = slash == NULL ? path :
	    slice_of(slash + 1, path.len - dir.len - 1);
	return 0;
}

static int
open_new_dir(struct extract *x, struct slice path, const char *name,
    const struct load_entry *e)
{
	struct open_dir *d = &x->dirs[x->depth];
	int above = x->dirs[x->depth - 1].fd, err;

	if (x->depth == LIMIT_DEPTH + 2)
		return -ELOOP;
	if (mkdirat(above, name, e->pax.mode & 0777) == -1)
		return -errno;
	*d = (struct open_dir){.pax = e->pax, .path_len = path.len};
	d->fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW |
	    O_CLOEXEC);
	if (d->fd == -1)
		return -errno;
	x->depth++;
	buf_reset(&x->path);
	buf_raw(&x->path, path.ptr, path.len);
	err = has_default_acl(above) ? undo_inheritance(d->fd, &e->pax) : 0;
	return err != 0 ? err :
	    set_xattrs(d->fd, e, e->pax.mode, d->lifetime, sizeof(d->lifetime), NULL);
}

/* The innermost directory is full. */
static int
leave_dir(struct extract *x)
{
	struct open_dir *d = &x->dirs[x->depth - 1];
	size_t len = strlen(d->lifetime);
	struct timespec times[2];
	int err = wait_for(x, &d->n_pending);

	if (err != 0)
		return err;
	x->depth--;
	times_of(&d->pax, times);
	if (len != 0 &&
	    fsetxattr(d->fd, FORMAT_LIFETIME, d->lifetime, len, 0) == -1)
		err = -errno;
	if (err == 0 && d->pax.type == PAX_DIR)
		err = give_owner(d->fd, &d->pax);
	/* The caller's was made by the caller. */
	if (err == 0 && d->pax.type == PAX_DIR && x->depth == 0 &&
	    fchmod(d->fd, d->pax.mode) == -1)
		err = -errno;
	if (err == 0 && d->pax.type == PAX_DIR && futimens(d->fd, times) == -1)
		err = -errno;
	(void)fail_at(x, buf_slice(&x->path), err);
	if (x->depth > 0) {
		close(d->fd);
		x->path.len = x->dirs[x->depth - 1].path_len;
	}
	return err;
}

/* Its directory is walked to without a symbolic link: there may be one to
 * anywhere by now. */
static int
make_link(struct extract *x, struct slice to, const char *name)
{
	int dir = dup(x->dirs[0].fd), next, err;
	char part[LIMIT_NAME + 1];
	const char *slash;

	while (dir != -1 && (slash = memchr(to.ptr, '/', to.len)) != NULL) {
		size_t len = slash - (const char *)to.ptr;

		snprintf(part, sizeof(part), "%.*s", (int)len,
		    (const char *)to.ptr);
		next = openat(dir, part, O_PATH | O_DIRECTORY | O_NOFOLLOW |
		    O_CLOEXEC);
		err = errno;
		close(dir);
		errno = err;
		dir = next;
		to = slice_of(slash + 1, to.len - len - 1);
	}
	if (dir == -1)
		return -errno;
	snprintf(part, sizeof(part), "%.*s", (int)to.len, (const char *)to.ptr);
	err = linkat(dir, part, x->dirs[x->depth - 1].fd, name, 0) == -1 ?
	    -errno : 0;
	close(dir);
	return err;
}

int
extract_node(int dir, const char *name, const struct load_entry *e)
{
	if (e->pax.type == PAX_SYMLINK)
		return make_symlink(dir, name, e);
	return e->pax.type == PAX_FILE ? make_file(dir, name, e) : -EINVAL;
}

static int
extract_content(int fd, const struct load_entry *e)
{
	struct timespec times[2];
	int err = full_write(fd, e->content.ptr, e->content.len);

	if (err != 0)
		return err;
	times_of(&e->pax, times);
	return futimens(fd, times) == -1 ? -errno : 0;
}

/* Until it is closed it is a draft: owner, mode and times are part of the one
 * commit.  Attributes are not; a lifetime has to be there before the file ends with
 * its descriptor. */
static int
make_file(int dir, const char *name, const struct load_entry *e)
{
	const bool inherits = has_default_acl(dir);
	int fd, err;

	/* O_EXCL would be a commit of its own, which takes the name. */
	fd = openat(dir, name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
	    e->pax.mode & (inherits ? 0700 : 0777));
	if (fd == -1)
		return -errno;
	err = inherits ? undo_inheritance(fd, &e->pax) : 0;
	if (err == 0)
		err = set_xattrs(fd, e, e->pax.mode, NULL, 0, NULL);
	if (err == 0)
		err = extract_content(fd, e);
	if (err == 0)
		err = give_owner(fd, &e->pax);
	if (close(fd) == -1 && err == 0)
		err = -errno;
	return err;
}

static int
set_link_lifetime(int dir, const char *name, const struct load_entry *e)
{
	char path[32 + LIMIT_NAME], key[LIMIT_XATTR_NAME + 1], inherited[40];
	struct slice xattrs = e->xattrs, wanted = slice_str("forever"), value;
	ssize_t len;

	while (load_xattr(&xattrs, key, &value)) {
		if (strcmp(key, FORMAT_LIFETIME) == 0)
			wanted = value;
	}
	snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir, name);
	len = lgetxattr(path, FORMAT_LIFETIME, inherited, sizeof(inherited));
	if (len < 0)
		return errno == EOPNOTSUPP ? 0 : -errno;
	if (slice_eq(wanted, slice_of(inherited, (size_t)len)) ||
	    lsetxattr(path, FORMAT_LIFETIME, wanted.ptr, wanted.len, 0) == 0)
		return 0;
	if (errno != EPERM)
		return -errno;
	log_warn("restore: the link %s has its directory's lifetime, because some hosts are down "
	    "or run an older release; restore it again when all hosts run this release", name);
	return 0;
}

static int
make_symlink(int dir, const char *name, const struct load_entry *e)
{
	char target[LIMIT_SYMLINK + 1];
	struct timespec times[2];
	int err;

	snprintf(target, sizeof(target), "%.*s", (int)e->pax.link.len,
	    (const char *)e->pax.link.ptr);
	times_of(&e->pax, times);
	err = symlinkat(target, dir, name) == -1 ? -errno : set_link_lifetime(dir, name, e);
	if (err != 0)
		return err;
	if (((e->pax.uid != geteuid() || e->pax.gid != getegid()) &&
	    fchownat(dir, name, e->pax.uid, e->pax.gid,
	    AT_SYMLINK_NOFOLLOW) == -1) ||
	    utimensat(dir, name, times, AT_SYMLINK_NOFOLLOW) == -1)
		return -errno;
	return 0;
}

static bool
has_default_acl(int dir)
{
	return fgetxattr(dir, POSIX_ACL_DEFAULT, NULL, 0) > 0;
}

static int
remove_acls(int fd)
{
	if (fgetxattr(fd, POSIX_ACL_ACCESS, NULL, 0) > 0 && fremovexattr(fd, POSIX_ACL_ACCESS) != 0)
		return -errno;
	return has_default_acl(fd) && fremovexattr(fd, POSIX_ACL_DEFAULT) != 0 ? -errno : 0;
}

/* A restored node gets the permissions in the backup, whatever its directory's default ACL. */
static int
undo_inheritance(int fd, const struct pax *p)
{
	int err = remove_acls(fd);

	return err == 0 && fchmod(fd, p->mode & 0777) == -1 ? -errno : err;
}

/* What was just made is ours, with 0777 of its mode. */
static int
give_owner(int fd, const struct pax *p)
{
	if ((p->uid != geteuid() || p->gid != getegid()) &&
	    fchown(fd, p->uid, p->gid) == -1)
		return -errno;
	/* chown(2) takes these away. */
	if ((p->mode & 07000) != 0 && fchmod(fd, p->mode) == -1)
		return -errno;
	return 0;
}

/*
 * A directory gives its ttl, or "forever", to all that is made in it, as it did: that has to come
 * first.  What else it gives stands for who makes a file, and would for us: that goes
 * to late.  Setting an ACL sets the mode: `mode' keeps a staging directory closed until it is full.
 */
static int
set_xattrs(int fd, const struct load_entry *e, mode_t mode, char *late, size_t late_size,
    struct buf *late_guard)
{
	struct slice xattrs = e->xattrs, value;
	char name[LIMIT_XATTR_NAME + 1];
	uint8_t acl[LIMIT_XATTR_VALUE];

	while (load_xattr(&xattrs, name, &value)) {
		if (strcmp(name, POSIX_ACL_ACCESS) == 0 && posix_acl_valid(value))
			value = posix_acl_chmod(value, mode, acl);
		if (late != NULL && strcmp(name, FORMAT_LIFETIME) == 0 &&
		    !slice_begins(value, "ttl=") && !slice_eq(value, slice_str("forever")))
			snprintf(late, late_size, "%.*s", (int)value.len,
			    (const char *)value.ptr);
		else if (late_guard != NULL && strcmp(name, "gov.guard") == 0)
			buf_raw(late_guard, value.ptr, value.len);
		else if (fsetxattr(fd, name, value.ptr, value.len, 0) == -1)
			return -errno;
	}
	return 0;
}

static void
times_of(const struct pax *p, struct timespec ret[2])
{
	const uint64_t ns = UINT64_C(1000000000);

	ret[0] = (struct timespec){p->atime_ns / ns, p->atime_ns % ns};
	ret[1] = (struct timespec){p->mtime_ns / ns, p->mtime_ns % ns};
}

int
extract_remove(int dir, const char *name)
{
	struct dirent *d;
	int fd, err = 0;
	DIR *list;

	if (unlinkat(dir, name, 0) == 0 || errno == ENOENT)
		return 0;
	if (errno != EISDIR && errno != EPERM)
		return -errno;
	fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd == -1 || (list = fdopendir(fd)) == NULL)
		return -errno;
	while (err == 0 && (d = readdir(list)) != NULL)
		if (strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0)
			err = extract_remove(fd, d->d_name);
	closedir(list);
	if (err == 0 && unlinkat(dir, name, AT_REMOVEDIR) == -1 &&
	    errno != ENOENT)
		err = -errno;
	return err;
}

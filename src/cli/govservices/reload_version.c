/*
 * reload_version.c: measures, seals, hashes, syncs and deletes the files of a directory output.
 */
#include "config.h"

#include "govservices/reload_dir.h"

#include <sys/stat.h>
#include <sys/xattr.h>

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/limits_reload.h"
#include "base/posix_acl.h"

enum { BLOCK_BYTES = 65536, VERSION_MODE = 0711, DIRECTORY_MODE = 0755 };

/* Returns NULL, or why the walk must end.  A directory comes before and after its entries. */
typedef const char *version_visitor(const FTSENT *, void *arg);

struct version_size {
	uint64_t n_nodes, bytes;
};

bool
reload_dir_fail(struct reload_dir *d, const char *path, const char *cause)
{
	const size_t len = strlen(path), room = sizeof(d->error) - strlen(cause) - sizeof("...: ");

	snprintf(d->error, sizeof(d->error), "%s%s: %s", len > room ? "..." : "",
	    len > room ? path + len - room : path, cause);
	return false;
}

static int
compare_entry_names(const FTSENT **a, const FTSENT **b)
{
	return strcmp((*a)->fts_name, (*b)->fts_name);
}

/* fts changes into each directory, so that a path longer than PATH_MAX can be deleted too. */
static bool
walk_version(struct reload_dir *d, const char *version, version_visitor *visit, void *arg)
{
	char *const top[] = {(char *)(uintptr_t)version, NULL};
	FTS *walk = fts_open(top, FTS_PHYSICAL | FTS_XDEV, compare_entry_names);
	const char *cause = NULL;
	const FTSENT *e;

	if (walk == NULL)
		return reload_dir_fail(d, version, strerror(errno));
	while (cause == NULL && (e = fts_read(walk)) != NULL)
		cause = visit(e, arg);
	if (cause == NULL && errno != 0)
		cause = strerror(errno);
	if (cause != NULL)
		(void)reload_dir_fail(d, e != NULL ? e->fts_path : version, cause);
	(void)fts_close(walk);
	return cause == NULL;
}

static const char *
cause_unless(bool ok)
{
	return ok ? NULL : strerror(errno);
}

static bool
exceeds_limits(const struct version_size *size)
{
	return size->bytes > LIMIT_RELOADER_OUTPUT || size->n_nodes > LIMIT_RELOADER_NODES;
}

static const char *
measure_entry(const FTSENT *e, void *arg)
{
	struct version_size *size = arg;

	size->n_nodes += e->fts_level > 1 && e->fts_info != FTS_DP;
	if (e->fts_info == FTS_F)
		size->bytes += (uint64_t)e->fts_statp->st_size;
	return exceeds_limits(size) ? "too large" : NULL;
}

/* The renderer may be changing the files, so a failure of the walk means nothing. */
bool
reload_version_fits(struct reload_dir *d)
{
	struct version_size size = {0};

	(void)walk_version(d, d->version, measure_entry, &size);
	if (!exceeds_limits(&size))
		return true;
	snprintf(d->error, sizeof(d->error), "the renderer wrote more than %d MiB or %d files",
	    LIMIT_RELOADER_OUTPUT >> 20, LIMIT_RELOADER_NODES);
	return false;
}

/* An ACL may have been inherited, or copied by the renderer. */
static const char *
set_access(const char *path, uid_t uid, gid_t gid, mode_t mode)
{
	(void)lremovexattr(path, POSIX_ACL_ACCESS);
	(void)lremovexattr(path, POSIX_ACL_DEFAULT);
	return cause_unless(lchown(path, uid, gid) == 0 && chmod(path, mode) == 0);
}

/*
 * Directories stay the reloader's, so that no other user can redirect their deletion.  The version
 * comes last, so it opens only when all its files have their modes.
 */
static const char *
seal_entry(const FTSENT *e, void *arg)
{
	const struct reload_dir *d = arg;

	switch (e->fts_info) {
	case FTS_D:
		return cause_unless(chmod(e->fts_accpath, S_IRWXU) == 0);
	case FTS_DP:
		return set_access(e->fts_accpath, geteuid(), getegid(),
		    e->fts_level == FTS_ROOTLEVEL ? VERSION_MODE : DIRECTORY_MODE);
	case FTS_F:
		if (e->fts_statp->st_nlink > 1) /* its other name would get the mode too */
			return "is a hard link; the renderer must copy the file";
		return set_access(e->fts_accpath, d->uid, d->gid,
		    d->mode | ((e->fts_statp->st_mode & S_IXUSR) ? (d->mode & 0444) >> 2 : 0));
	case FTS_SL:
		return cause_unless(lchown(e->fts_accpath, geteuid(), getegid()) == 0);
	case FTS_DEFAULT:
		return "is not a regular file, a directory or a symbolic link";
	default:
		return strerror(e->fts_errno);
	}
}

bool
reload_version_seal(struct reload_dir *d)
{
	return walk_version(d, d->version, seal_entry, d);
}

bool
reload_hash_file(crypto_generichash_state *state, int fd)
{
	uint8_t bytes[BLOCK_BYTES];
	ssize_t n;

	for (off_t at = 0; (n = pread(fd, bytes, sizeof(bytes), at)) > 0; at += n)
		(void)crypto_generichash_update(state, bytes, (size_t)n);
	return n == 0;
}

static int
open_entry(const FTSENT *e)
{
	return open(e->fts_accpath, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
}

/* The lengths keep two different versions from having the same bytes. */
static void
hash_attributes(crypto_generichash_state *state, const FTSENT *e)
{
	const struct stat *st = e->fts_statp;
	const size_t name_len = e->fts_level == FTS_ROOTLEVEL ? 0 : e->fts_namelen;
	const uint64_t fields[] = {(uint64_t)e->fts_level, name_len, st->st_mode, st->st_uid,
	    st->st_gid, S_ISDIR(st->st_mode) ? 0 : (uint64_t)st->st_size};

	(void)crypto_generichash_update(state, (const uint8_t *)fields, sizeof(fields));
	(void)crypto_generichash_update(state, (const uint8_t *)e->fts_name, name_len);
}

static const char *
hash_entry(const FTSENT *e, void *state)
{
	char target[PATH_MAX];
	const char *cause;
	ssize_t len;
	int fd;

	if (e->fts_errno != 0)
		return strerror(e->fts_errno);
	if (e->fts_info != FTS_DP)
		hash_attributes(state, e);
	if (e->fts_info == FTS_SL) {
		len = readlink(e->fts_accpath, target, sizeof(target));
		return cause_unless(len >= 0 &&
		    crypto_generichash_update(state, (const uint8_t *)target, (size_t)len) == 0);
	}
	if (e->fts_info != FTS_F)
		return NULL;
	fd = open_entry(e);
	cause = cause_unless(fd >= 0 && reload_hash_file(state, fd));
	if (fd >= 0)
		close(fd);
	return cause;
}

bool
reload_version_hash(struct reload_dir *d, const char *version, uint8_t ret[RELOAD_HASH_LEN])
{
	crypto_generichash_state state;

	(void)crypto_generichash_init(&state, NULL, 0, RELOAD_HASH_LEN);
	return walk_version(d, version, hash_entry, &state) &&
	    crypto_generichash_final(&state, ret, RELOAD_HASH_LEN) == 0;
}

static const char *
sync_entry(const FTSENT *e, void *unused)
{
	const char *cause;
	int fd;

	if (e->fts_info != FTS_F && e->fts_info != FTS_DP)
		return NULL;
	fd = open_entry(e);
	cause = cause_unless(fd >= 0 && fsync(fd) == 0);
	if (fd >= 0)
		close(fd);
	return cause;
}

bool
reload_version_sync(struct reload_dir *d)
{
	return walk_version(d, d->version, sync_entry, NULL);
}

/* A failure does not end the walk, which would leave more plaintext.  The last removal shows it. */
static const char *
delete_entry(const FTSENT *e, void *unused)
{
	if (e->fts_info == FTS_D) {
		(void)chmod(e->fts_accpath, S_IRWXU);
		return NULL;
	}
	return cause_unless(remove(e->fts_accpath) == 0 || e->fts_level != FTS_ROOTLEVEL);
}

bool
reload_version_delete(struct reload_dir *d, const char *version)
{
	return walk_version(d, version, delete_entry, NULL);
}

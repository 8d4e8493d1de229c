/*
 * changeset_local.c: reads local directories into a change set, and writes working copies.
 *
 * Other users may have put symbolic links into the source or the tree, so none is followed.
 */
#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <linux/limits.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/beneath.h"
#include "base/fullio.h"
#include "base/posix_acl.h"
#include "changes/items.h"
#include "govhistory/changeset.h"

enum { WALK_DESCRIPTORS = 16 };

static int import_entry(struct changeset *, int dir, const char *name, const char *path,
    enum stage_policy);

static int
fail_source(const char *path, int err)
{
	return err == -EMSGSIZE ? changeset_too_large(path) :
	    gov_fail("%s: nothing was changed: cannot read the source: %s", path, strerror(-err));
}

static int
import_entries(struct changeset *set, int fd, const char *dir, enum stage_policy policy)
{
	char *path = malloc(LIMIT_PATH);
	struct dirent **names = NULL;
	int n = path != NULL ? scandirat(fd, ".", &names, NULL, NULL) : -1;
	int code = n < 0 ? fail_source(dir, -errno) : EXIT_OK;

	for (int i = 0; i < n; i++) {
		const char *name = names[i]->d_name;

		if (code == EXIT_OK && path_valid(slice_str(name)) &&
		    (code = changeset_join(dir, name, path)) == EXIT_OK &&
		    (policy == STAGE_EXACT || !changeset_is_git(set, path)))
			code = import_entry(set, fd, name, path, policy);
		free(names[i]);
	}
	free(names);
	free(path);
	return code;
}

/* A change set copies no ACL, so the mode alone must refuse everybody whom the ACL refuses. */
static uint32_t
mode_without_acl(int dir, const char *name, uint32_t mode)
{
	static uint8_t bytes[XATTR_SIZE_MAX]; /* not on the stack: the caller is recursive */
	char path[32 + NAME_MAX];
	ssize_t len;

	snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir, name);
	len = lgetxattr(path, POSIX_ACL_ACCESS, bytes, sizeof(bytes));
	if (len < 0 && (errno == ENODATA || errno == EOPNOTSUPP))
		return mode;
	return len < 0 ? mode & ~077U : posix_acl_safe_mode(slice_of(bytes, (size_t)len), mode);
}

/* An exact copy of an existing file leaves its ACL in place, and the mode holds that ACL's mask. */
static bool
keeps_acl(struct changeset *set, const char *path, uint32_t mode, enum stage_policy policy)
{
	const struct staged_file *f = policy == STAGE_EXACT ? changeset_find(set, path) : NULL;

	return f != NULL && (f->old.mode & S_IFMT) == (mode & S_IFMT);
}

static int
import_entry(struct changeset *set, int dir, const char *name, const char *path,
    enum stage_policy policy)
{
	struct stat st = {0};
	struct buf content;
	int err, code, fd;

	buf_init(&content, LIMIT_FILE_MAX);
	err = beneath_read(dir, name, &st, &content); /* -EINVAL: a type without content */
	if ((S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)) &&
	    !keeps_acl(set, path, st.st_mode, policy))
		st.st_mode = mode_without_acl(dir, name, st.st_mode);
	code = err != 0 && (err != -EINVAL || S_ISREG(st.st_mode)) ? fail_source(path, err) :
	    changeset_stage(set, path, &(const struct file_meta){st.st_mode, st.st_uid, st.st_gid},
		buf_slice(&content), policy);
	buf_fini(&content);
	if (code != EXIT_OK || !S_ISDIR(st.st_mode))
		return code;
	fd = beneath_open(dir, name, O_RDONLY | O_DIRECTORY);
	if (fd < 0)
		return fail_source(path, fd);
	code = import_entries(set, fd, path, policy);
	close(fd);
	return code;
}

int
changeset_import(struct changeset *set, int dir, const char *name, enum stage_policy policy)
{
	return import_entry(set, dir, name, set->top->path, policy);
}

/* Under a new name, such a file would be open to the users whom its ACL refuses (S1). */
static int
refuse_lost_acls(const struct changeset *set)
{
	for (const struct staged_file *f = set->files; f != NULL; f = f->hh.next) {
		if (f->lacks_acl && !f->wanted)
			return changeset_fail(f->path, "this file has an ACL, so renaming or "
			    "removing it requires a TMPDIR that supports ACLs");
	}
	return EXIT_OK;
}

int
changeset_replace(struct changeset *set, const char *dir, const char *name)
{
	int fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC), code = EXIT_OK;
	struct stat st;

	if (fd < 0)
		return fail_source(dir, -errno);
	if (fstatat(fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT)
		code = changeset_import(set, fd, name, STAGE_EXACT);
	close(fd);
	if (code == EXIT_OK)
		code = refuse_lost_acls(set);
	return code != EXIT_OK ? code : changeset_prune(set, STAGE_EXACT);
}

/* ---- working copies ---- */

static int
create_local(const char *path, uint32_t mode, struct buf *content)
{
	int fd, err;

	if (S_ISDIR(mode))
		return mkdir(path, 0700) == 0 ? 0 : -errno;
	if (S_ISLNK(mode)) {
		buf_u8(content, 0);
		return symlink((const char *)content->ptr, path) == 0 ? 0 : -errno;
	}
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	err = full_write(fd, content->ptr, content->len);
	return close(fd) != 0 && err == 0 ? -errno : err;
}

/* The ACL follows a file that is renamed in the copy.  TMPDIR may not support ACLs. */
static void
copy_acl(struct staged_file *f, const char *path)
{
	const char *value = gov_str(json_object_get(f->facts, "attributes"), POSIX_ACL_ACCESS);
	uint8_t bytes[LIMIT_KEY_NAME];
	struct slice acl = items_attribute_bytes(slice_str(value), bytes);

	if (changeset_keeps_node(f) && acl.len != 0)
		f->lacks_acl = lsetxattr(path, POSIX_ACL_ACCESS, acl.ptr, acl.len, 0) != 0;
}

static int
set_local_meta(const struct changeset *set, struct staged_file *f, const char *path)
{
	const struct file_meta *meta = &f->now;

	if (set->uid == 0 && lchown(path, meta->uid, meta->gid) != 0)
		return -errno;
	copy_acl(f, path);
	return S_ISLNK(meta->mode) || chmod(path, meta->mode & 07777) == 0 ? 0 : -errno;
}

static int
export_staged(struct changeset *set, struct staged_file *f, const char *top, bool meta)
{
	char path[LIMIT_PATH];
	struct buf content;
	int err = 0, code = changeset_join(top, f->path + strlen(set->top->path), path);

	if (code != EXIT_OK || f->now.mode == 0)
		return code;
	buf_init(&content, SIZE_MAX);
	if (meta)
		err = set_local_meta(set, f, path);
	else if ((code = changeset_read(set, f, &content)) == EXIT_OK)
		err = create_local(path, f->now.mode, &content);
	buf_fini(&content);
	return err == 0 ? code :
	    gov_fail("%s: cannot make a working copy: %s", path, strerror(-err));
}

int
working_copy_create(struct changeset *set, struct working_copy *ret)
{
	const char *tmp = getenv("TMPDIR");
	struct staged_file *f, *last = NULL;
	int code = changeset_load(set);

	*ret = (struct working_copy){.name = *set->top->path != '\0' ? basename(set->top->path) :
	    "gov"};
	if (code != EXIT_OK)
		return code;
	snprintf(ret->dir, sizeof(ret->dir), "%.1024s/gov-%.64s.XXXXXX", tmp != NULL ? tmp : "/tmp",
	    ret->name);
	if (mkdtemp(ret->dir) == NULL) {
		code = gov_fail_errno(ret->dir, -errno);
		*ret->dir = '\0';
		return code;
	}
	code = changeset_join(ret->dir, ret->name, ret->top);
	for (f = set->files; code == EXIT_OK && f != NULL; last = f, f = f->hh.next)
		code = export_staged(set, f, ret->top, false);
	for (f = last; code == EXIT_OK && f != NULL; f = f->hh.prev)
		code = export_staged(set, f, ret->top, true);
	return code;
}

/*
 * Files that the source does not have are not part of the change, so a command's logs and caches
 * stay out of the tree.  A file that was removed or renamed cannot be committed as it was checked.
 */
static int
take_edit(struct changeset *set, struct staged_file *f, int dir, const char *name)
{
	struct buf before, after;
	struct stat st = {0};
	int err, code;
	bool is_there, is_edited;

	buf_init(&before, SIZE_MAX);
	buf_init(&after, LIMIT_TREE_BYTES);
	code = changeset_read(set, f, &before);
	err = beneath_read(dir, name, &st, &after);
	is_there = err == 0 && (st.st_mode & S_IFMT) == (f->now.mode & S_IFMT);
	is_edited = !is_there || !slice_eq(buf_slice(&before), buf_slice(&after));
	if (code != EXIT_OK)
		goto out;
	if (!f->wanted) {
		if (is_edited)
			gov_note("%s: the --check command changed this file, but it is not in "
			    "the source, so that edit is not committed", f->path);
		goto out;
	}
	if (!is_there) {
		code = changeset_fail(f->path, err == 0 || err == -ENOENT || err == -EINVAL ?
		    "the --check command removed this file or changed its type" : strerror(-err));
		goto out;
	}
	if (S_ISREG(st.st_mode))
		f->now.mode = (f->now.mode & ~0777U) | (st.st_mode & 0777);
	if (is_edited && !changeset_amend(set, f, buf_slice(&after)))
		code = changeset_refuse_reverts(set);
out:
	buf_fini(&before);
	buf_fini(&after);
	return code;
}

int
working_copy_take_edits(struct changeset *set, const struct working_copy *copy)
{
	int dir = open(copy->dir, O_PATH | O_DIRECTORY | O_CLOEXEC), code = EXIT_OK;
	char name[LIMIT_PATH];

	if (dir < 0)
		return fail_source(copy->dir, -errno);
	for (struct staged_file *f = set->files; code == EXIT_OK && f != NULL; f = f->hh.next) {
		if (f->now.mode == 0 || S_ISDIR(f->now.mode))
			continue;
		code = changeset_join(copy->name, f->path + strlen(set->top->path), name);
		if (code == EXIT_OK)
			code = take_edit(set, f, dir, name);
	}
	close(dir);
	return code;
}

static int
unlock_directory(const char *path, const struct stat *st, int type, struct FTW *where)
{
	if (type == FTW_D || type == FTW_DNR)
		(void)chmod(path, 0700);
	return 0;
}

static int
remove_local(const char *path, const struct stat *st, int type, struct FTW *where)
{
	(void)remove(path);
	return 0;
}

void
working_copy_remove(struct working_copy *copy)
{
	if (*copy->dir == '\0')
		return;
	(void)nftw(copy->dir, unlock_directory, WALK_DESCRIPTORS, FTW_PHYS);
	(void)nftw(copy->dir, remove_local, WALK_DESCRIPTORS, FTW_PHYS | FTW_DEPTH);
	*copy->dir = '\0';
}

/*
 * mountpoint.c: see mountpoint.h.
 */
#include "config.h"

#include "attach/mountpoint.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/fs.h>

#include "attach/attach.h"
#include "base/log.h"
#include "base/syscalls.h"

/* A link to this target blocks writes to a temporary mount point, yet rm(1) can remove it. */
#define PLACEHOLDER "/nonexistent/govfsd-is-stopped"

void
mountpoint_create(const char *path)
{
	char target[sizeof PLACEHOLDER + 1] = "";

	if (readlink(path, target, sizeof target - 1) > 0 && strcmp(target, PLACEHOLDER) == 0)
		(void)unlink(path);
	if (mkdir(path, 0755) == 0)
		log_info("govfsd: created the mount point %s", path);
}

/* A non-recursive clone of the parent's mount shows the directory that govfs covers. */
static DIR *
open_covered(const char *path)
{
	const char *name = strrchr(path, '/') + 1;
	char other[PATH_MAX];
	DIR *dir;
	int parent;

	(void)snprintf(other, sizeof other, "%.*s", (int)(name - path), path);
	parent = open_tree(AT_FDCWD, other, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	if (parent < 0)
		return NULL;
	(void)snprintf(other, sizeof other, "/proc/self/fd/%d/%s", parent, name);
	dir = opendir(other);
	(void)close(parent);
	return dir;
}

static bool
has_entries(DIR *dir)
{
	const struct dirent *entry;

	while ((entry = readdir(dir)) != NULL)
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			return true;
	return false;
}

static bool
make_immutable(int fd)
{
	int flags = 0;

	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0)
		return false;
	if ((flags & FS_IMMUTABLE_FL) != 0)
		return true;
	flags |= FS_IMMUTABLE_FL;
	return ioctl(fd, FS_IOC_SETFLAGS, &flags) == 0 || errno == EROFS;
}

/* True, with the outer mount point, if a directory above path is a govfs mount. */
static bool
find_outer_mount(const char *path, char ret[PATH_MAX])
{
	char *slash;

	(void)snprintf(ret, PATH_MAX, "%s", path);
	while ((slash = strrchr(ret, '/')) != NULL && slash != ret) {
		*slash = '\0';
		if (attach_id(ret) >= 0)
			return true;
	}
	return false;
}

void
mountpoint_protect(const char *path, bool permanent)
{
	char outer[PATH_MAX];
	DIR *dir;

	if (find_outer_mount(path, outer)) {
		log_warn("mount: %s is inside the govfs mount %s: hosts without the inner mount "
		    "write to the outer tree, and a crash of the outer govfsd unmounts both. Mount "
		    "it elsewhere and link to it, as 'gov partition create' does", path, outer);
		return;
	}
	dir = attach_id(path) >= 0 ? open_covered(path) : opendir(path);
	/* govfs-container keeps a disconnected FUSE mount here, which refuses all access. */
	if (dir == NULL && errno == ENOTCONN)
		return;
	/* A directory with files may be a typo in govfs.conf, so leave its attributes alone. */
	if (dir != NULL && has_entries(dir))
		log_warn("mount: %s is not empty: the mount hides local files, which are not "
		    "replicated; stop govfsd, move them away and start it again", path);
	else if (permanent && (dir == NULL || !make_immutable(dirfd(dir))))
		log_warn("mount: cannot make the directory %s immutable: %s; writes to it go to "
		    "the local disk while govfsd is stopped. Stop govfsd and run 'chattr +i' on it",
		    path, strerror(errno));
	if (dir != NULL)
		(void)closedir(dir);
}

/*
 * disk_trouble.c: see disk_trouble.h.
 */
#include "config.h"

#include "base/disk_trouble.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

/* A write error with less free space than this means a full disk.  The margin covers the log
 * segments that are deleted around the time of the error, such as one that did not fit. */
#define FULL_BYTES (32u << 20)

static bool
lacks_inodes(const struct statvfs *fs)
{
	return fs->f_files != 0 && fs->f_favail == 0;
}

static bool
look_at_disk(const char *dir, int err, struct statvfs *ret)
{
	const bool is_known = statvfs(dir, ret) == 0;

	assert(err < 0);
	if (err == -ENOSPC || err == -EDQUOT)
		return true;
	return is_known && (lacks_inodes(ret) || ret->f_bavail * ret->f_frsize < FULL_BYTES);
}

bool
disk_trouble_is_full(const char *dir, int err)
{
	return look_at_disk(dir, err, &(struct statvfs){0});
}

const char *
disk_trouble_text(const char *dir, int err, char *ret, size_t size)
{
	struct statvfs fs = {0};

	if (!look_at_disk(dir, err, &fs))
		(void)snprintf(ret, size, "disk failure: %s: %s; this host resumes when the disk "
		    "is writable again", dir, strerror(-err));
	else if (lacks_inodes(&fs))
		(void)snprintf(ret, size, "the disk is full, no inodes are free; this host resumes "
		    "when files are deleted on the file system of %s", dir);
	else
		(void)snprintf(ret, size, "the disk is full, %llu bytes are free; this host "
		    "resumes when space is freed in %s",
		    (unsigned long long)fs.f_bavail * fs.f_frsize, dir);
	return ret;
}

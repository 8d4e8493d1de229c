/*
 * archive.c: is a file with a whole tree whole?
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "archive/archive_format.h"
#include "base/fullio.h"
#include "fsck/fsck.h"

bool
fsck_is_archive(const char *path)
{
	char magic[ARCHIVE_MAGIC_LEN];

	return full_load(AT_FDCWD, path, magic, sizeof(magic)) == (ssize_t)sizeof(magic) &&
	    memcmp(magic, ARCHIVE_MAGIC, sizeof(magic)) == 0;
}

int
fsck_archive(const char *path, struct fsck_archive *ret, char *ret_why, size_t why_len)
{
	struct archive_progress progress = {0};
	struct archive *a = NULL;
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int err = fd == -1 ? -errno : archive_open(fd, path, &a);

	if (err == 0) {
		ret->rev = archive_header(a)->rev;
		ret->time_s = archive_header(a)->time_ns / UINT64_C(1000000000);
		err = archive_verify(a, &progress);
	}
	(void)snprintf(ret_why, why_len, "%s", a != NULL && *archive_why(a) != '\0' ?
	    archive_why(a) : strerror(-err));
	archive_close(a);
	if (fd != -1)
		(void)close(fd);
	return err;
}

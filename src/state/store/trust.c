/*
 * trust.c: one line of text beside the store.
 */
#include "config.h"

#include "store/trust.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <lmdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/kernel.h"
#include "base/log.h"
#include "store/store.h"

/* superblock_id() follows the text's NUL, where older releases write zeros and read nothing. */
enum { TEXT_BYTES = 128, SUPERBLOCK_AT = 112 };

/* A store of another layout is built anew.  LMDB 0.9 and 1.0 cannot read each other's files. */
#if MDB_VERSION_MAJOR == 0
#define LMDB_FORMAT ""
#else
#define LMDB_FORMAT "+lmdb1"
#endif
#define TEXT_OF(number) #number
#define FORMAT_OF(number) "format " TEXT_OF(number) LMDB_FORMAT " "
#define FORMAT FORMAT_OF(STORE_LAYOUT)

static const char clean_text[] = FORMAT "clean\n";

static int describe_boot(int dir_fd, char ret[TEXT_BYTES]);
static uint64_t superblock_id(int dir_fd);
static int write_text(int dir_fd, const char *text);
static int read_text(int dir_fd, const char *path, char ret[TEXT_BYTES]);

/* pages_internal.h takes the layout from lmdb.h, and no soname promises to keep that. */
bool
trust_library(void)
{
	int major, minor, patch;

	(void)mdb_version(&major, &minor, &patch);
	if (major == MDB_VERSION_MAJOR && minor == MDB_VERSION_MINOR)
		return true;
	log_error("store: LMDB %d.%d.%d is installed, but govfs was built for %d.%d; rebuild govfs "
	    "or install that version", major, minor, patch, MDB_VERSION_MAJOR, MDB_VERSION_MINOR);
	return false;
}

bool
trust_is_whole(int dir_fd)
{
	char text[TEXT_BYTES] = {0}, now[TEXT_BYTES];
	uint64_t recorded, current;

	if (trust_is_clean(dir_fd))
		return true;
	if (read_text(dir_fd, "stamp", text) != 0 || describe_boot(dir_fd, now) != 0 ||
	    strcmp(text, now) != 0)
		return false;
	memcpy(&recorded, text + SUPERBLOCK_AT, sizeof(recorded));
	current = superblock_id(dir_fd);
	return recorded == 0 || current == 0 || recorded == current;
}

bool
trust_is_clean(int dir_fd)
{
	char text[TEXT_BYTES];

	return read_text(dir_fd, "stamp", text) == 0 && strcmp(text, clean_text) == 0;
}

bool
trust_has_other_format(int dir_fd)
{
	char text[TEXT_BYTES];

	return read_text(dir_fd, "stamp", text) == 0 && slice_begins(slice_str(text), "format ") &&
	    !slice_begins(slice_str(text), FORMAT);
}

int
trust_running(int dir_fd)
{
	char text[TEXT_BYTES];
	int err = describe_boot(dir_fd, text);

	return err != 0 ? err : write_text(dir_fd, text);
}

int
trust_clean(int dir_fd)
{
	return write_text(dir_fd, clean_text);
}

void
trust_clear(int dir_fd)
{
	(void)unlinkat(dir_fd, "stamp", 0);
	(void)fsync(dir_fd);
}

static int
describe_boot(int dir_fd, char ret[TEXT_BYTES])
{
	char boot[TEXT_BYTES];
	struct statx st;
	int err;

	err = read_text(AT_FDCWD, "/proc/sys/kernel/random/boot_id", boot);
	if (err != 0)
		return err;
	if (statx(dir_fd, "", AT_EMPTY_PATH,
	    kernel_has(KERNEL_UNIQUE_MOUNT_ID) ? STATX_MNT_ID_UNIQUE : STATX_MNT_ID, &st) != 0)
		return -errno;
	boot[strcspn(boot, "\n")] = '\0';
	(void)snprintf(ret, SUPERBLOCK_AT, FORMAT
	    "boot %.40s mount %llu device %u:%u\n",
	    boot, (unsigned long long)st.stx_mnt_id, st.stx_dev_major,
	    st.stx_dev_minor);
	return 0;
}

/*
 * Without unique mount IDs, a file system that crashed and was mounted again usually gets its old
 * ID back.  ext4 and XFS create a directory in sysfs each time, whose inode number is not reused.
 * 0: unknown; then only audit_file() stands between a damaged store and its use.
 */
static uint64_t
superblock_id(int dir_fd)
{
	static const char *const types[] = {"ext4", "xfs"};
	char path[NAME_MAX + 32], device[PATH_MAX] = "";
	struct stat st;

	if (fstat(dir_fd, &st) != 0)
		return 0;
	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(st.st_dev), minor(st.st_dev));
	if (readlink(path, device, sizeof(device) - 1) < 0)
		return 0;
	for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
		snprintf(path, sizeof(path), "/sys/fs/%s/%.255s", types[i], basename(device));
		if (stat(path, &st) == 0)
			return st.st_ino;
	}
	return 0;
}

/*
 * In place, always of one length, which needs no room on a full disk.  What a
 * crash leaves halfway is neither text: not trusted.
 */
static int
write_text(int dir_fd, const char *text)
{
	const uint64_t superblock = superblock_id(dir_fd);
	char all[TEXT_BYTES] = {0};
	int fd, err = 0;

	memcpy(all, text, strlen(text));
	memcpy(all + SUPERBLOCK_AT, &superblock, sizeof(superblock));
	fd = openat(dir_fd, "stamp", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	errno = ENOSPC; /* of a short write */
	if (pwrite(fd, all, sizeof(all), 0) != (ssize_t)sizeof(all) ||
	    fsync(fd) != 0 || fsync(dir_fd) != 0)
		err = -errno;
	(void)close(fd);
	return err;
}

static int
read_text(int dir_fd, const char *path, char ret[TEXT_BYTES])
{
	ssize_t n = full_load(dir_fd, path, ret, TEXT_BYTES - 1);

	if (n < 0)
		return (int)n;
	ret[n] = '\0';
	return 0;
}

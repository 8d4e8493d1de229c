/*
 * journal.c: see journal.h.
 *
 * The file is a series of NUL-terminated records: "=PASSWORD", "+PATH" and "-PATH".
 */
#include "config.h"

#include "base/hash.h"
#include "govimport/journal.h"

#include <sys/file.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/hex.h"
#include "base/limits.h"
#include "govcommon/govcommon.h"

#define JOURNAL_FILE "journal"
/* Obsolete records that are tolerated, beyond one for each live record. */
enum { SLACK_RECORDS = 10000, SECRET_BYTES = 16 };

struct copied {
	UT_hash_handle hh;
	char path[];
};

struct journal {
	char dir[LIMIT_PATH];
	int dir_fd, fd; /* -1: the journal is in memory only */
	char password[2 * SECRET_BYTES + 1];
	struct copied *paths;
	size_t n_records; /* in the file */
};

static void __attribute__((noreturn))
journal_fail(const struct journal *j, int err)
{
	exit(gov_fail("cannot use the import journal in %s: %s; fix that and run the same command "
	    "again", j->dir, strerror(-err)));
}

/* False: the set was like that already. */
static bool
set_in_memory(struct journal *j, const char *path, bool is_copied)
{
	struct copied *c;

	HASH_FIND_STR(j->paths, path, c);
	if ((c != NULL) == is_copied)
		return false;
	if (c != NULL) {
		HASH_DEL(j->paths, c);
		free(c);
		return true;
	}
	c = calloc(1, sizeof(*c) + strlen(path) + 1);
	if (c == NULL)
		journal_fail(j, -ENOMEM);
	memcpy(c->path, path, strlen(path) + 1);
	HASH_ADD_STR(j->paths, path, c);
	return true;
}

/* A last record without its NUL was cut short by a crash, and is ignored. */
static void
load_records(struct journal *j)
{
	int fd = openat(j->dir_fd, JOURNAL_FILE, O_RDONLY | O_CLOEXEC);
	FILE *f = fd < 0 ? NULL : fdopen(fd, "r");
	char *record = NULL;
	size_t size = 0;
	ssize_t len;

	if (f == NULL && errno == ENOENT)
		return;
	if (f == NULL)
		journal_fail(j, -errno);
	while ((len = getdelim(&record, &size, '\0', f)) > 1 && record[len - 1] == '\0') {
		if (record[0] == '=')
			(void)snprintf(j->password, sizeof(j->password), "%s", record + 1);
		else
			(void)set_in_memory(j, record + 1, record[0] == '+');
	}
	if (ferror(f))
		journal_fail(j, -EIO);
	free(record);
	(void)fclose(f);
}

static void
rewrite_records(struct journal *j)
{
	struct buf b;
	int err;

	buf_init(&b, SIZE_MAX);
	buf_u8(&b, '=');
	buf_raw(&b, j->password, strlen(j->password) + 1);
	for (const struct copied *c = j->paths; c != NULL; c = c->hh.next) {
		buf_u8(&b, '+');
		buf_raw(&b, c->path, strlen(c->path) + 1);
	}
	err = buf_error(&b) != 0 ? -ENOMEM : full_replace(j->dir_fd, JOURNAL_FILE, b.ptr, b.len);
	buf_fini(&b);
	if (j->fd >= 0)
		(void)close(j->fd);
	j->fd = openat(j->dir_fd, JOURNAL_FILE, O_WRONLY | O_APPEND | O_CLOEXEC);
	if (err != 0 || j->fd < 0)
		journal_fail(j, err != 0 ? err : -errno);
	j->n_records = HASH_COUNT(j->paths);
}

static int
open_journal_dir(struct journal *j, const char *from, const char *to, uint64_t cluster)
{
	const char *xdg = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
	bool has_xdg = xdg != NULL && xdg[0] == '/';
	uint8_t hash[crypto_generichash_BYTES_MIN];
	char name[2 * sizeof(hash) + 1];
	crypto_generichash_state state;

	(void)crypto_generichash_init(&state, NULL, 0, sizeof(hash));
	(void)crypto_generichash_update(&state, (const uint8_t *)from, strlen(from) + 1);
	(void)crypto_generichash_update(&state, (const uint8_t *)to, strlen(to) + 1);
	(void)crypto_generichash_update(&state, (const uint8_t *)&cluster, sizeof(cluster));
	(void)crypto_generichash_final(&state, hash, sizeof(hash));
	hex_print(hash, sizeof(hash), name);
	if (!has_xdg && (home == NULL || home[0] != '/'))
		return -1;
	(void)snprintf(j->dir, sizeof(j->dir), "%s%s/govfs/import-%s/", has_xdg ? xdg : home,
	    has_xdg ? "" : "/.local/state", name);
	for (char *slash = j->dir; (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
		*slash = '\0';
		(void)mkdir(j->dir, 0700);
	}
	return open(j->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

struct journal *
journal_open(const char *from, const char *to, uint64_t cluster)
{
	struct journal *j = calloc(1, sizeof(*j));
	uint8_t secret[SECRET_BYTES];

	if (j == NULL)
		exit(gov_fail("out of memory"));
	randombytes_buf(secret, sizeof(secret));
	hex_print(secret, sizeof(secret), j->password);
	j->fd = -1;
	j->dir_fd = open_journal_dir(j, from, to, cluster);
	if (j->dir_fd < 0) {
		gov_note("warning: cannot create a journal, so this import cannot be resumed "
		    "exactly; set XDG_STATE_HOME to a writable directory");
		return j;
	}
	if (flock(j->dir_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
		exit(gov_fail("another import from %s to %s is running; stop it first", from, to));
	load_records(j);
	rewrite_records(j);
	return j;
}

const char *
journal_password(const struct journal *j)
{
	return j->password;
}

bool
journal_has(const struct journal *j, const char *path)
{
	const struct copied *c;

	HASH_FIND_STR(j->paths, path, c);
	return c != NULL;
}

void
journal_set(struct journal *j, const char *path, bool is_copied)
{
	if (!set_in_memory(j, path, is_copied) || j->fd < 0)
		return;
	if (++j->n_records > 2 * (size_t)HASH_COUNT(j->paths) + SLACK_RECORDS)
		rewrite_records(j);
	else if (dprintf(j->fd, "%c%s%c", is_copied ? '+' : '-', path, '\0') < 0)
		journal_fail(j, -errno);
}

void
journal_close(struct journal *j, bool keeps_file)
{
	struct copied *c = j->paths, *next;

	if (j->fd >= 0) {
		if (!keeps_file && unlinkat(j->dir_fd, JOURNAL_FILE, 0) == 0)
			(void)rmdir(j->dir);
		(void)close(j->fd);
		(void)close(j->dir_fd);
	}
	HASH_CLEAR(hh, j->paths);
	for (; c != NULL; c = next) {
		next = c->hh.next;
		free(c);
	}
	free(j);
}

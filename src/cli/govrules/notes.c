/*
 * notes.c: see govrules.h.
 *
 * Each is written again where its outcome isn't known, as after a leader was lost: that is
 * harmless, and who waits for a cluster waits that out, too.
 */
#include "config.h"

#include <sys/random.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fullio.h"
#include "govrules/govrules.h"

enum { TRIES = 3 };

int
note_read(int dir, const char *name, char *ret, size_t size)
{
	int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC), err;
	ssize_t n = fd == -1 ? -1 : read(fd, ret, size - 1);

	err = n < 0 ? -errno : 0;
	if (fd != -1)
		close(fd);
	n -= n > 0 && ret[n - 1] == '\n';
	ret[n > 0 ? n : 0] = '\0';
	return err;
}

static int
write_once(int dir, const char *name, const char *text)
{
	int fd = openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);
	int err = fd == -1 ? -errno : full_write(fd, text, strlen(text));

	if (err == 0)
		err = full_write(fd, "\n", 1);
	if (fd != -1 && close(fd) == -1 && err == 0)
		err = -errno;
	return err;
}

int
note_write(int dir, const char *name, const char *text)
{
	int err = -ETIMEDOUT;

	for (int i = 0; i < TRIES && err == -ETIMEDOUT; i++)
		err = write_once(dir, name, text);
	return err;
}

int
note_create(int dir, const char *name, const char *text)
{
	uint64_t number = 0;
	char temp[32];
	int err;

	(void)!getrandom(&number, sizeof(number), 0);
	snprintf(temp, sizeof(temp), ".%016" PRIx64, number);
	err = note_write(dir, temp, text);
	if (err == 0 && renameat2(dir, temp, dir, name, RENAME_NOREPLACE) == -1)
		err = -errno;
	if (err != 0)
		(void)unlinkat(dir, temp, 0);
	return err;
}

json_t *
note_json(int dir, const char *name)
{
	int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	json_t *o = fd == -1 ? NULL : gov_read_json(fd);

	if (fd != -1)
		close(fd);
	return o;
}

int
note_write_json(int dir, const char *name, const json_t *o)
{
	char *text = json_dumps(o, JSON_COMPACT);
	int err = text == NULL ? -ENOMEM : note_write(dir, name, text);

	free(text);
	return err;
}

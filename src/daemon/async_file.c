/*
 * async_file.c: see async_file.h.
 */
#include "config.h"

#include "async_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/clock.h"
#include "base/fullio.h"
#include "base/thread.h"

#define WAIT_MS 100

struct async_file {
	const char *path;
	size_t size;
	async_file_format *format;
	void *arg;
	char *writing;	  /* the thread's copy of `wanted' */
	uv_mutex_t mutex; /* for all below */
	uv_cond_t changed;
	char *wanted;
	uint64_t n_set, n_written;
	int err;       /* of the last write */
	bool is_stuck; /* a wait has timed out, and no write has ended since */
};

static int
overwrite(const struct async_file *f)
{
	const struct slice bytes = f->format(f->arg, f->writing);
	const int fd = open(f->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	const int err = fd < 0 ? -errno : full_write(fd, bytes.ptr, bytes.len);

	if (fd >= 0)
		(void)close(fd);
	if (err != 0)
		(void)unlink(f->path);
	return err;
}

static void *
write_forever(void *arg)
{
	struct async_file *f = arg;

	uv_mutex_lock(&f->mutex);
	for (;;) {
		uint64_t n_set;
		int err;

		while (f->n_written == f->n_set)
			uv_cond_wait(&f->changed, &f->mutex);
		n_set = f->n_set;
		memcpy(f->writing, f->wanted, f->size);
		uv_mutex_unlock(&f->mutex);
		err = overwrite(f);
		uv_mutex_lock(&f->mutex);
		f->err = err;
		f->n_written = n_set;
		f->is_stuck = false;
		uv_cond_broadcast(&f->changed);
	}
	return NULL;
}

struct async_file *
async_file_open(const char *path, size_t size, async_file_format *format, void *arg)
{
	struct async_file *f = calloc(1, sizeof(*f) + 2 * size);

	if (f == NULL || uv_mutex_init(&f->mutex) != 0 || uv_cond_init(&f->changed) != 0)
		abort();
	f->path = strdup(path);
	if (f->path == NULL)
		abort();
	f->size = size;
	f->format = format;
	f->arg = arg;
	f->wanted = (char *)(f + 1);
	f->writing = f->wanted + size;
	if (thread_start(write_forever, f, NULL) != 0)
		f->is_stuck = true;
	return f;
}

void
async_file_set(struct async_file *f, const void *content)
{
	uv_mutex_lock(&f->mutex);
	memcpy(f->wanted, content, f->size);
	f->n_set++;
	uv_cond_broadcast(&f->changed);
	uv_mutex_unlock(&f->mutex);
}

int
async_file_wait(struct async_file *f)
{
	int err;

	uv_mutex_lock(&f->mutex);
	while (f->n_written != f->n_set && !f->is_stuck) {
		if (uv_cond_timedwait(&f->changed, &f->mutex, WAIT_MS * NS_PER_MS) != 0)
			f->is_stuck = f->n_written != f->n_set;
	}
	err = f->is_stuck ? -ETIMEDOUT : f->err;
	uv_mutex_unlock(&f->mutex);
	return err;
}

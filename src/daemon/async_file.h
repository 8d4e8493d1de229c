/*
 * async_file.h: a file of fixed size that a thread overwrites in place.
 *
 * The content survives a crash of govfsd, but not of the machine: nothing is synced.  A hung disk
 * does not block the loop, and on most file systems only the first write needs free space.  A
 * failed write deletes the file, so that no reader takes the old content for the current one.
 */
#ifndef DAEMON_ASYNC_FILE_H
#define DAEMON_ASYNC_FILE_H

#include "base/slice.h"

struct async_file;

/* Makes the file's bytes from the content.  It runs in the thread, so it may block. */
typedef struct slice async_file_format(void *arg, const void *content);

/* The file and its thread last as long as the process, and so must `arg'. */
struct async_file *async_file_open(const char *path, size_t size, async_file_format *, void *arg);
void async_file_set(struct async_file *, const void *content); /* of that size; copied */
/* Waits briefly until the latest content is written.  0, -ETIMEDOUT, or the write's error. */
int async_file_wait(struct async_file *);

#endif

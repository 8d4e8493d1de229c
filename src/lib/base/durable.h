/*
 * durable.h: a configuration file appears complete and on stable storage, or not at all.
 *
 * Unlike the private files of fullio.h, it belongs to the operator: it may be read-only, and its
 * file system may lack hard links.  Functions return 0 or -errno.
 */
#ifndef BASE_DURABLE_H
#define BASE_DURABLE_H

#include <limits.h>
#include <stdbool.h>

/* -EEXIST: the file exists, and is unchanged. */
int durable_create(const char *path, const char *text);
/* Writes the next content beside an existing file, with the same owner and mode. */
int durable_draft(const char *path, const char *text, char ret_draft[PATH_MAX]);
int durable_replace(const char *draft, const char *path);

int durable_sync_parent(const char *path);
/* Does the entry exist, and is it known that we cannot move it to another directory? */
bool durable_is_pinned(int dir_fd, const char *name);

#endif

/*
 * fullio.h: reads, writes and files that are done as a whole.
 *
 * The kernel may do a part of it, or none when a signal comes.
 */
#ifndef BASE_FULLIO_H
#define BASE_FULLIO_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* 0 or -errno; -EUCLEAN: the file ends before. */
int full_pread(int fd, void *, size_t len, uint64_t offset);
int full_pwrite(int fd, const void *, size_t len, uint64_t offset);
int full_write(int fd, const void *, size_t len);
/* A small file, up to so many bytes of it: how many there are, or -errno. */
ssize_t full_load(int dir_fd, const char *path, void *, size_t size);
/*
 * A small file with these bytes, which only its owner may read: all of it, on stable
 * storage, or as it was.  -EEXIST from the first where there is one.
 */
int full_create(int dir_fd, const char *name, const void *, size_t len);
int full_replace(int dir_fd, const char *name, const void *, size_t len);

#endif

/*
 * beneath.h: names in directories that others may write to.
 *
 * Who can do that puts a link, a pipe or another directory in the place of what was looked
 * at a moment ago.  So what goes through such a tree, and may do more than its owner, keeps
 * a descriptor of where it is, follows no link, and asks what it has opened instead of what
 * a name leads to.
 */
#ifndef BASE_BENEATH_H
#define BASE_BENEATH_H

#include <sys/stat.h>

#include "base/buf.h"

/* As openat(2), of what is below dir: -ELOOP where a link is on the way or, without O_PATH,
 * at its end; -EXDEV where it leads out.  Close-on-exec. */
int beneath_open(int dir, const char *path, int flags);
/* Appends what is in a file, or the target of a link, and says which it was.  0 or -errno;
 * of anything else -EINVAL: no device is opened, and no pipe waited for. */
int beneath_read(int dir, const char *path, struct stat *ret_st, struct buf *ret);

#endif

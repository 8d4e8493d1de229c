/*
 * mountpoint.h: the local directory below the mount.
 *
 * Files written there while govfsd is stopped would be hidden by the next mount.  The
 * immutable attribute makes such writes fail, also for root and after a power failure.
 */
#ifndef ATTACH_MOUNTPOINT_H
#define ATTACH_MOUNTPOINT_H

#include <stdbool.h>

/* Creates the directory if it is missing. */
void mountpoint_create(const char *path);
/*
 * Warns if the directory is inside another govfs mount or holds local files; otherwise makes a
 * permanent mount point immutable.
 * path is absolute, and govfs may already be mounted on it.  Failures are logged.
 */
void mountpoint_protect(const char *path, bool permanent);

#endif

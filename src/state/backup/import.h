/*
 * import.h: a whole backup becomes the tree of a new cluster.
 *
 * Through the mount, as any program would do it.  Nobody sees half of it: all is made
 * in a directory that is root's alone, and what stands at the top moves to its place
 * in one step each.  What others have made there by then stays.
 */
#ifndef BACKUP_IMPORT_H
#define BACKUP_IMPORT_H

#include <stdbool.h>

/* gov init leaves the backup there, in the state directory, and its revision and time, in
 * nanoseconds since the epoch. */
#define IMPORT_NAME "import"
#define IMPORT_LEAP "leap"
/* The directory at the top of the tree in which the backup is unpacked. */
#define IMPORT_STAGE ".gov-import"
struct load_facts;
int import_leave(const char *backup, const struct load_facts *, const char *state_dir); /* -errno */

/* 0, or -1: that is in the log, and it may be tried again. */
int import_tree(const char *backup, const char *mount);

/* Does the state directory hold a backup that is not completely restored yet? */
bool import_is_pending(const char *state_dir);

#endif

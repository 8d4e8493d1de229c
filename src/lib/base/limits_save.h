/*
 * limits_save.h: the limits for saves that take several system calls.
 */
#ifndef BASE_LIMITS_SAVE_H
#define BASE_LIMITS_SAVE_H

/* Files that a host remembers after their removal, for LIMIT_REINSTATE_S; the oldest go first.
 * Tools create the new file at once, and from then on the copy counts as the writer's memory. */
#define LIMIT_REMOVED_FILES 4096
#define LIMIT_REMOVED_BYTES (UINT64_C(32) << 20)
/* A reader's open(2) waits for a new file's first content until the file is this old. */
#define LIMIT_PENDING_MS 1000
/* New files that a host tracks for that.  Readers of further files do not wait. */
#define LIMIT_PENDING_FILES 65536
/* Hard links of one file for which the writer's host repeats an event. */
#define LIMIT_ANNOUNCED_NAMES 16
/* The last such event comes no sooner than this.  chokidar ignores events for 50 ms. */
#define LIMIT_ANNOUNCE_REPEAT_MS 100
/* Failed closes, by file and user, and marks of outdated content; the oldest go first. */
#define LIMIT_UNSYNCED 65536
/* A commit keeps the times that its writer saw, unless they are older than this. */
#define LIMIT_SHOWN_TIMES_MS 1000
/* A rename is submitted again this often while other hosts delete its destination. */
#define LIMIT_RENAME_REPEATS 16

#endif

/*
 * trust.h: may a store that was left in a directory be trusted?
 *
 * Its pages reach the disk in any order.  So long as the machine runs and the
 * file system stays mounted, the operating system's cache makes it whole; a
 * clean stop makes it whole on the disk.  The file `stamp` says which of the
 * two may be relied on.  Without one, or with another boot's, nothing may; nor
 * may what was laid out by another version.
 */
#ifndef STORE_TRUST_H
#define STORE_TRUST_H

#include <stdbool.h>

/* Is the loaded LMDB the release that govfs was built for?  If not, logs both versions. */
bool trust_library(void);
/* dir_fd: the store's directory.  No such file is no error: false. */
bool trust_is_whole(int dir_fd);
/* Did its last user close it?  Else he may have died of what is there. */
bool trust_is_clean(int dir_fd);
/* Was it written with another STORE_LAYOUT or LMDB?  Then it is unusable, but not damaged. */
bool trust_has_other_format(int dir_fd);
/* "While this boot and mount last", on stable storage when it returns. */
int trust_running(int dir_fd);
/* "Whole on the disk": what it speaks of must be there before. */
int trust_clean(int dir_fd);
/* "Nothing": the disk failed. */
void trust_clear(int dir_fd);

#endif

/*
 * disk_trouble.h: tells a full disk from a failing one, for logs and alarms.
 *
 * The errno is not enough, because a disk that fills up halfway through a write causes EIO.
 */
#ifndef BASE_DISK_TROUBLE_H
#define BASE_DISK_TROUBLE_H

#include <stdbool.h>
#include <stddef.h>

/* Has a write below that directory failed with this negative errno for lack of space? */
bool disk_trouble_is_full(const char *dir, int err);
/* Describes that failure in a sentence, and returns `ret'. */
const char *disk_trouble_text(const char *dir, int err, char *ret, size_t size);

#endif

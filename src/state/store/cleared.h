/*
 * cleared.h: one range in which the writer of the commit buffer has found only deletions.
 *
 * History loses its rows at one end.  Without this range, each seek for the oldest row would pass
 * over all deletions since the last flush.  The range outlives a commit, and must see every put.
 */
#ifndef STORE_CLEARED_H
#define STORE_CLEARED_H

#include "store/overlay.h"

struct cleared {
	struct slice low, high; /* both excluded; an empty `high': there is no range */
	uint8_t low_bytes[STORE_KEY_MAX], high_bytes[STORE_KEY_MAX];
};

void cleared_reset(struct cleared *); /* after a rollback, or a write to LMDB */
void cleared_note_put(struct cleared *, struct slice key);
/* overlay_seek() for the writer. */
int cleared_seek(struct cleared *, struct overlay_view *, struct slice from, bool after,
    struct slice *ret_key, struct slice *ret_value);

#endif

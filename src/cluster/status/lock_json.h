/*
 * lock_json.h: locks and freezes as JSON, as in the status report.
 */
#ifndef STATUS_LOCK_JSON_H
#define STATUS_LOCK_JSON_H

#include <jansson.h>

#include "store/store.h"

/* May the viewer know that the node has that name in that directory?  The root's `dir' is 0. */
typedef bool path_filter(const void *viewer, struct store_txn *, uint64_t node, uint64_t dir,
    struct slice name);

/* Adds "locks", "n_lockers", "frozen" and "freeze_windows".  No filter: all paths.  Any thread. */
void monitor_add_locks(struct store_txn *, uint64_t now_ns, path_filter *, const void *viewer,
    json_t *);

/* Without the path.  NULL: nobody holds or awaits a lock on the node.  Any thread. */
json_t *monitor_lock_json(struct store_txn *, uint64_t node);

#endif

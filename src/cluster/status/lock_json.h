/*
 * lock_json.h: the holders and waiters of one file as JSON, without its path.
 */
#ifndef STATUS_LOCK_JSON_H
#define STATUS_LOCK_JSON_H

#include <jansson.h>

#include "store/store.h"

/* As in the status report.  NULL: nobody holds or awaits a lock on the node.  Any thread. */
json_t *monitor_lock_json(struct store_txn *, uint64_t node);

#endif

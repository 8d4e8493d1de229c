/*
 * trial_json.h: a pending timed rollback as JSON, without its path.
 */
#ifndef STATUS_TRIAL_JSON_H
#define STATUS_TRIAL_JSON_H

#include <jansson.h>

#include "tree/trials.h"

json_t *monitor_trial_json(struct store_txn *, const struct tree_trial *, uint64_t now_ns);

#endif

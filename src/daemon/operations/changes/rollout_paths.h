/*
 * rollout_paths.h: the changed paths of a structural rollout, for control requests.
 */
#ifndef OPERATIONS_CHANGES_ROLLOUT_PATHS_H
#define OPERATIONS_CHANGES_ROLLOUT_PATHS_H

#include <jansson.h>

#include "command/principal.h"
#include "store/store.h"

/* Sets "files" and "path".  The caller must be allowed to see the rollout.  Only a diff fails. */
int rollout_paths_describe(json_t *, const struct principal *, struct store_txn *, uint64_t id,
    bool with_diff);
/* Does the rollout change that path?  The path need not exist. */
bool rollout_paths_include(const struct principal *, struct store_txn *, uint64_t id,
    struct slice path);

#endif

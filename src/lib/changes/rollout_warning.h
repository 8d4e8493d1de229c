/*
 * rollout_warning.h: gateways serve the committed version, so a canary ring tests nothing for them.
 */
#ifndef CHANGES_ROLLOUT_WARNING_H
#define CHANGES_ROLLOUT_WARNING_H

#include "base/slice.h"

/* Both return NULL if no gateway serves the path, or any path of the change set. */
const char *rollout_warning(struct slice path);
const char *rollout_warning_of_items(struct slice items);

#endif

/*
 * rollouts.h: describes rollouts for status reports, alarms and control requests.
 */
#ifndef STATUS_ROLLOUTS_H
#define STATUS_ROLLOUTS_H

#include <jansson.h>

#include "engine/engine.h"
#include "tree/rollouts.h"

struct survey;

bool rollout_is_paused(const struct tree_rollout *); /* also by a cancelled gov rollout */
const char *rollout_cause_name(enum rollout_cause);
/* One sentence.  It names a file only if every user may read that file. */
void rollout_describe(struct store_txn *, const struct tree_rollout *, char *ret, size_t size);
/* Does the rollout need an operator?  time_ns is the cluster time. */
bool rollout_is_stalled(const struct tree_rollout *, uint64_t time_ns);
/* The members that every user may see of an open rollout. */
json_t *rollout_summary(struct store_txn *, const struct tree_rollout *, uint64_t time_ns);

/* The summaries of all open rollouts, each with the path of its first file. */
json_t *survey_rollouts(const struct survey *);
json_t *monitor_rollouts(struct engine *, bool all);

#endif

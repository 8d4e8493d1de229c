/*
 * upcoming.h: the proposals, rollouts and timed rollbacks that are about to change a path.
 */
#ifndef GOVHISTORY_UPCOMING_H
#define GOVHISTORY_UPCOMING_H

#include "govcommon/govcommon.h"

/* The caller frees the array.  Each entry has a "path" at or below place->rel; one of "proposal",
 * "rollout" and "rev"; and "changes", which is false if the operation only holds a copy. */
json_t *upcoming_find(const struct gov_place *);
/* Prints what is pending and how to end it.  Returns EXIT_CONFLICT. */
int upcoming_refuse(const json_t *entry);
/* Fails if a timed rollback is about to replace the current content of the file place->rel.
 * After a write, an unreachable URL is no failure, because the user would repeat the write. */
int upcoming_refuse_rollback(const struct gov_place *, bool has_written);

#endif

/*
 * rollout_option.h: a rollout's plan as the JSON option of a change set; see govfs-control(7).
 */
#ifndef CHANGES_ROLLOUT_OPTION_H
#define CHANGES_ROLLOUT_OPTION_H

#include <jansson.h>

#include "command/rollout_plan.h"

/* Appends the encoded plan.  Returns NULL, or a sentence about the invalid member. */
const char *rollout_plan_from_json(const json_t *option, struct buf *ret);
json_t *rollout_plan_json(const struct rollout_plan *);
json_t *rollout_plan_to_json(struct slice bytes); /* NULL: no plan */

#endif

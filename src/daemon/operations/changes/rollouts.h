/*
 * rollouts.h: the control requests that list, show and steer rollouts; see govfs-control(7).
 */
#ifndef CTL_ROLLOUTS_H
#define CTL_ROLLOUTS_H

#include "ctl/ctl_internal.h"

query_fn query_rollout, query_rollouts;
answer_fn answer_rollout_abort, answer_rollout_check, answer_rollout_promote;

#endif

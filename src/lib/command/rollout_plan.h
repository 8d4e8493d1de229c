/*
 * rollout_plan.h: the option that turns an apply, trial or propose command into a rollout.
 *
 * The encoded plan travels in command.plan, from LEVEL_ROLLOUT on.
 */
#ifndef COMMAND_ROLLOUT_PLAN_H
#define COMMAND_ROLLOUT_PLAN_H

#include "base/buf.h"
#include "base/limits_rollout.h"

struct rollout_plan {
	char rings[LIMIT_ROLLOUT_RINGS + 1]; /* separated by commas */
	char check[LIMIT_ROLLOUT_CHECK + 1]; /* only displayed, never run from here; "": none */
	uint32_t wait_s;		     /* soak time of each ring */
	uint32_t check_timeout_s;
	bool manual; /* pause after each ring until somebody promotes the rollout */
	bool structural; /* it may also change names and modes; from LEVEL_SHADOW on */
};

/*
 * A cancelled `gov rollout' pauses its rollout by declaring this health check, which always
 * succeeds, and exiting.  No ring passes until another process runs the check, so every release
 * that has rollouts obeys the pause.
 */
#define ROLLOUT_PAUSE_CHECK ": cancelled"

void rollout_plan_encode(struct buf *, const struct rollout_plan *);
bool rollout_plan_decode(struct slice bytes, struct rollout_plan *ret); /* false: invalid */

bool rollout_rings_valid(struct slice rings);
/* The ring with that index, from 0; empty after the last ring. */
struct slice rollout_ring(const struct rollout_plan *, unsigned idx);
/* 1 to 100 for a ring such as "10%", else 0. */
unsigned rollout_ring_percent(struct slice ring);
/* The same for a share of one label, such as "web:10%".  From LEVEL_LABEL_SHARE on. */
unsigned rollout_ring_share(struct slice ring, struct slice *ret_label);

#endif

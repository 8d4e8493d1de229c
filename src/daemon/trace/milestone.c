/*
 * milestone.c: see milestone.h.
 */
#include "config.h"

#include "trace/milestone.h"

#include <assert.h>

#include "status/rollouts.h"

static enum milestone_kind
classify_milestone(const struct tree_rollout *r, uint64_t rev)
{
	if (rev == 0)
		return MILESTONE_NONE;
	if (r->id == 0)
		return MILESTONE_COMMIT;
	if (r->end_rev != rev)
		return MILESTONE_RING;
	return r->state == ROLLOUT_FINISHED ? MILESTONE_COMMIT : MILESTONE_ROLLBACK;
}

void
milestone_find(struct engine *engine, const struct engine_applied *a, struct milestone *ret)
{
	static const char *const names[] = {[MILESTONE_RING] = "ring",
	    [MILESTONE_COMMIT] = "commit", [MILESTONE_ROLLBACK] = "rollback"};
	const struct outcome *o = a->outcome;
	struct store_txn *txn = store_begin(engine_store(engine), STORE_READ);

	assert(o->err == 0 && o->origin != NULL);
	*ret = (struct milestone){0};
	/* An approval may have begun a rollout, whose ID is then this revision. */
	if (!tree_rollout_get(txn, o->origin->rollout != 0 ? o->origin->rollout : o->rev,
	    &ret->rollout))
		ret->rollout.id = 0;
	store_abort(txn);
	ret->kind = classify_milestone(&ret->rollout, o->rev);
	ret->name = names[ret->kind];
	if (ret->kind == MILESTONE_RING)
		ret->ring = rollout_ring(&ret->rollout.plan, ret->rollout.ring);
	if (ret->kind == MILESTONE_ROLLBACK)
		ret->cause = rollout_cause_name(ret->rollout.cause);
}

bool
milestone_concerns(const struct milestone *m, const struct outcome *o, uint64_t host)
{
	return m->kind == MILESTONE_COMMIT || outcome_moves_host(o, host);
}

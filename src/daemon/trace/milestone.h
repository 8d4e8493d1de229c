/*
 * milestone.h: what a command has done to a proposal or rollout, for the trace of that change.
 */
#ifndef TRACE_MILESTONE_H
#define TRACE_MILESTONE_H

#include "engine/engine.h"
#include "tree/rollouts.h"

enum milestone_kind {
	MILESTONE_NONE,	    /* no host serves other content than before */
	MILESTONE_RING,	    /* the new version goes to hosts of the rollout's current ring */
	MILESTONE_COMMIT,   /* the change is committed */
	MILESTONE_ROLLBACK, /* the rollout is rolled back */
};

struct milestone {
	enum milestone_kind kind;
	const char *name;	     /* of its span */
	const char *cause;	     /* of a rollback; otherwise NULL */
	struct slice ring;	     /* the selector of MILESTONE_RING; borrows from `rollout' */
	struct tree_rollout rollout; /* its ID is 0 if the change has no rollout */
};

/* The command has succeeded, and its outcome has an origin. */
void milestone_find(struct engine *, const struct engine_applied *, struct milestone *ret);
/* Does this host serve other content, or report a change, because of the milestone? */
bool milestone_concerns(const struct milestone *, const struct outcome *, uint64_t host);

#endif

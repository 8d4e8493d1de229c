/*
 * proposal_json.h: the summary of a proposal, for .gov/proposals and the control socket.
 */
#ifndef STATUS_PROPOSAL_JSON_H
#define STATUS_PROPOSAL_JSON_H

#include <jansson.h>

#include "tree/proposals.h"
#include "tree/trials.h"

json_t *proposal_json(struct store_txn *, const struct tree_proposal *);
/* The timed rollback of an applied proposal, while the tree remembers it. */
bool proposal_trial(struct store_txn *, const struct tree_proposal *, struct tree_trial *ret);

#endif

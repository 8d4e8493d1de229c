/*
 * proposal_json.c: see proposal_json.h.
 */
#include "config.h"

#include "status/proposal_json.h"

#include "base/clock.h"
#include "base/json.h"
#include "tree/credentials.h"
#include "tree/rollouts.h"

static json_t *
notes_json(const struct tree_proposal *p, unsigned *ret_approvals)
{
	json_t *list = json_array();
	struct proposal_note note;
	struct reader r;

	for (reader_init(&r, p->notes); proposal_note_next(&r, &note);) {
		*ret_approvals += note.verdict == REVIEW_APPROVE;
		json_array_append_new(list, json_pack("{s:s, s:o, s:I, s:I, s:o}", "says",
		    note.verdict == REVIEW_APPROVE ? "yes" : note.verdict == REVIEW_REJECT ? "no" :
			"comment", "by", json_of_text(note.by), "uid", (json_int_t)note.person,
		    "at_s", (json_int_t)(note.at_ns / NS_PER_S), "text", json_of_text(note.text)));
	}
	return list;
}

bool
proposal_trial(struct store_txn *t, const struct tree_proposal *p, struct tree_trial *ret)
{
	struct tree_rollout r;

	return p->state == PROPOSAL_APPLIED &&
	    tree_trial_get(t, tree_rollout_get(t, p->became, &r) ? r.end_rev : p->became, ret);
}

json_t *
proposal_json(struct store_txn *t, const struct tree_proposal *p)
{
	static const char *const states[] = {[PROPOSAL_OPEN] = "open",
	    [PROPOSAL_APPLIED] = "applied", [PROPOSAL_REJECTED] = "rejected",
	    [PROPOSAL_REPLACED] = "replaced", [PROPOSAL_ROLLED_BACK] = "rolled_back"};
	json_t *o = json_object();
	struct slice path = SLICE_EMPTY;
	char bytes[LIMIT_PATH];
	unsigned approvals = 0;
	struct tree_trial trial;
	struct credential author;

	json_set_number(o, "id", p->id);
	json_set_text(o, "state", p->state == PROPOSAL_OPEN && tree_proposal_is_stale(t, p) ?
	    "stale" : states[p->state]);
	if (proposal_trial(t, p, &trial) && trial.state == TRIAL_WITHDRAWN)
		json_set_text(o, "state", states[PROPOSAL_ROLLED_BACK]);
	(void)tree_node_path(t, p->dir, bytes, sizeof(bytes), &path);
	json_set_path(o, "path", path);
	json_object_set_new(o, "by", json_of_text(p->by));
	json_set_number(o, "uid", p->person);
	if (p->is_account && !credential_get_account(t, p->by, &author))
		json_object_set_new(o, "author_removed", json_true());
	json_object_set_new(o, "message", json_of_text(p->message));
	json_set_number(o, "since_s", p->since_ns / NS_PER_S);
	json_set_number(o, "base", p->base);
	if (p->became != 0)
		json_set_number(o, p->state == PROPOSAL_APPLIED ? "rev" : "replaced_by", p->became);
	json_object_set_new(o, "notes", notes_json(p, &approvals));
	json_set_number(o, "approvals", approvals);
	json_set_number(o, "needs", p->needs);
	return o;
}

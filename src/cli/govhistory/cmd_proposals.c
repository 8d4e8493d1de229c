/*
 * cmd_proposals.c: changes that wait for approval are listed, and people say what they think.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "actions/submit.h"
#include "base/line.h"
#include "command/command.h"
#include "govhistory/govhistory.h"
#include "govhistory/proposal.h"

enum { OPT_ALL, OPT_MERGE, OPT_COMMENT };

static void
print_row(const struct gov_args *args, json_t *facts)
{
	const char *state = gov_str(facts, "state");
	char who[64];

	if (args->value[OPT_ALL] == NULL && strcmp(state, "open") != 0 &&
	    strcmp(state, "stale") != 0)
		return;
	proposal_who(facts, who, sizeof(who));
	if (args->json)
		gov_print_json(json_incref(facts));
	else
		gov_print("%-5lld %-8s %lld of %lld  %-12s /%s  %s", gov_int(facts, "id"), state,
		    gov_int(facts, "approvals"), gov_int(facts, "needs"), who,
		    gov_str(facts, "path"), gov_str(facts, "message"));
}

/* Those that the caller may read. */
static int
list_proposals(const struct gov_args *args, struct proposal *p)
{
	json_t *reply = submit_request(&p->place,
	    json_pack("{s:s, s:b}", "request", "proposals", "all", true)), *facts;
	int code = gov_fail_reply("cannot list proposals", reply);
	size_t i;

	json_array_foreach(json_object_get(reply, "proposals"), i, facts)
		print_row(args, facts);
	json_decref(reply);
	return code;
}

static void
print_reviewed(const struct gov_args *args, const json_t *facts, uint64_t id)
{
	long long missing = gov_int(facts, "needs") - gov_int(facts, "approvals");
	const char *state = gov_str(facts, "state");

	if (args->json)
		gov_print_json(json_deep_copy(facts));
	else if (gov_int(facts, "rollout") != 0)
		gov_print("proposal %" PRIu64 " is approved, and rollout %lld has started; run "
		    "'gov rollout' to see its progress", id, gov_int(facts, "rollout"));
	else if (strcmp(state, "applied") == 0)
		gov_print("proposal %" PRIu64 " is applied, as revision %lld", id,
		    gov_int(facts, "rev"));
	else if (strcmp(state, "open") == 0)
		gov_print("proposal %" PRIu64 " needs %lld more", id, missing > 0 ? missing : 1);
	else
		gov_print("proposal %" PRIu64 " is %s", id, state);
}

static int
say_verdict(const struct gov_args *args, struct proposal *p, uint32_t verdict, const char *text)
{
	char line[LIMIT_MESSAGE + 1], name[32], remedy[128];
	json_t *reply;
	int code;

	if (text != NULL && strlen(text) > LIMIT_MESSAGE)
		return gov_usage("the message must be at most %d bytes", LIMIT_MESSAGE);
	line[line_clean(slice_str(text != NULL ? text : ""), line, LIMIT_MESSAGE)] = '\0';
	if (*line == '\0' && verdict != REVIEW_APPROVE)
		return gov_usage(verdict == 0 ? "the comment is empty" :
		    "a rejection requires a reason; add -m TEXT");
	reply = submit_request(&p->place, json_pack("{s:s, s:I, s:s, s:s}", "request", "review",
	    "id", (json_int_t)p->id, "message", line, "verdict", verdict == REVIEW_APPROVE ?
	    "approve" : verdict == REVIEW_REJECT ? "reject" : "comment"));
	snprintf(name, sizeof(name), "proposal %" PRIu64, p->id);
	proposal_remedy(p, remedy, sizeof(remedy));
	if (gov_refusal(reply) == REFUSAL_conflict)
		code = gov_complain(EXIT_CONFLICT, "%s no longer applies: %s; its author can %s",
		    name, gov_str(reply, "text"), remedy);
	else
		code = gov_fail_reply(name, reply);
	json_object_del(reply, "ok");
	if (code == EXIT_OK)
		print_reviewed(args, reply, p->id);
	json_decref(reply);
	return code;
}

static int
review_proposal(const struct gov_args *args, uint32_t verdict, const char *text)
{
	struct proposal p;
	int code = proposal_open(args, args->argv[0], &p);

	if (code != EXIT_OK)
		return code;
	code = say_verdict(args, &p, verdict, text);
	proposal_close(&p);
	return code;
}

static int
proposals_run(const struct gov_args *args)
{
	bool merges = args->value[OPT_MERGE] != NULL;
	const char *comment = args->value[OPT_COMMENT];
	struct proposal p;
	int code;

	if ((args->argc == 0 && (merges || comment != NULL)) || (merges && comment != NULL))
		return gov_misuse(
		    "proposals: use either --merge or --comment, with a proposal number");
	if (comment != NULL)
		return review_proposal(args, 0, comment);
	if (args->argc > 0 && !merges)
		return proposal_show(args, args->argv[0]);
	code = proposal_open(args, merges ? args->argv[0] : NULL, &p);
	if (code != EXIT_OK)
		return code;
	code = merges ? proposal_merge(args, &p) : list_proposals(args, &p);
	proposal_close(&p);
	return code;
}

static int
approve_run(const struct gov_args *args)
{
	return review_proposal(args, REVIEW_APPROVE, args->value[0]);
}

static int
reject_run(const struct gov_args *args)
{
	return review_proposal(args, REVIEW_REJECT, args->value[0]);
}

const struct cmd cmd_proposals = {
	.name = "proposals",
	.args = "[N]",
	.help = "list the changes that are waiting for approval, or show one",
	.example = "gov proposals 7\n"
	    "  gov attr DIR gov.approve 1    # gov put, edit and apply now create proposals",
	.max_args = 1,
	.options = {
		[OPT_ALL] = { 'a', "all", NULL,
		    "also list applied, rejected and replaced proposals" },
		[OPT_MERGE] = { 0, "merge", NULL,
		    "merge your proposal N with later changes to the same files, and submit the "
		    "result as a new proposal" },
		[OPT_COMMENT] = { 'c', "comment", "TEXT", "add a comment to proposal N" },
	},
	.aliases = { { "message", OPT_COMMENT } },
	.socket_only = true,
	.run = proposals_run,
};

const struct cmd cmd_approve = {
	.name = "approve",
	.args = "N",
	.help = "approve a proposal; the last required approval applies it",
	.example = "gov approve -m 'tested in staging' 7",
	.min_args = 1,
	.max_args = 1,
	.options = { GOV_OPTION_MESSAGE },
	.socket_only = true,
	.run = approve_run,
};

const struct cmd cmd_reject = {
	.name = "reject",
	.args = "N",
	.help = "reject a proposal, or withdraw your own",
	.example = "gov reject -m 'wrong port' 7",
	.min_args = 1,
	.max_args = 1,
	.options = { { 'm', "message", "TEXT", "reason for the rejection (required)" } },
	.socket_only = true,
	.run = reject_run,
};

/*
 * cmd_proposals.c: changes that wait for approval are listed, and people say what they think.
 */
#include "config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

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
	struct dirent **names;
	char path[PATH_MAX];
	int n;

	snprintf(path, sizeof(path), "%s/.gov/proposals", p->place.mount);
	n = scandir(path, &names, NULL, versionsort);
	if (n < 0)
		return gov_fail_errno(path, -errno);
	for (int i = 0; i < n; i++) {
		if (gov_parse_rev(names[i]->d_name, &p->id) && proposal_read(p) == 0)
			print_row(args, p->facts);
		free(names[i]);
	}
	free(names);
	return EXIT_OK;
}

static void
print_reviewed(const struct gov_args *args, const json_t *facts, uint64_t id)
{
	long long missing = gov_int(facts, "needs") - gov_int(facts, "approvals");
	const char *state = gov_str(facts, "state");

	if (args->json)
		gov_print_json(json_deep_copy(facts));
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
	struct govfs_review r = {.apply.since = p->id, .verdict = verdict};
	uint64_t shown;
	int fd, err;

	if (text != NULL && strlen(text) > LIMIT_MESSAGE)
		return gov_usage("the message must be at most %d bytes", LIMIT_MESSAGE);
	r.text[line_clean(slice_str(text != NULL ? text : ""), r.text, LIMIT_MESSAGE)] = '\0';
	if (*r.text == '\0' && verdict != REVIEW_APPROVE)
		return gov_usage(verdict == 0 ? "the comment is empty" :
		    "a rejection requires a reason; add -m TEXT");
	proposal_person(&r.person);
	fd = open(p->place.mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	err = fd == -1 || ioctl(fd, GOVFS_IOC_REVIEW, &r) == -1 ? -errno : r.apply.err;
	if (fd != -1)
		close(fd);
	if (err == -ESTALE && *r.apply.why != '\0')
		return gov_complain(EXIT_CONFLICT, "proposal %" PRIu64 " no longer applies: %s; "
		    "its author can update it with 'gov proposals --merge %" PRIu64 "'",
		    p->id, r.apply.why, p->id);
	if (err != 0)
		return *r.apply.why == '\0' ? gov_fail_errno(p->place.mount, err) :
		    gov_fail("proposal %" PRIu64 ": %s", p->id, r.apply.why);
	(void)gov_barrier(p->place.mount, &shown);
	(void)proposal_read(p);
	print_reviewed(args, p->facts, p->id);
	return EXIT_OK;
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
	.example = "gov proposals 7",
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
	.run = reject_run,
};

/*
 * proposal.c: one is read, and shown as a patch.
 */
#include "config.h"

#include "govhistory/proposal.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "actions/submit.h"
#include "base/json.h"
#include "base/when.h"
#include "command/command.h"
#include "govcommon/remote.h"
#include "govhistory/govhistory.h"

/* Splits the reply into the summary, the options and the items. */
static int
proposal_read(struct proposal *p)
{
	static const char *const options[] = {"confirm_s", "for_s", "rollout"};

	p->facts = submit_request(&p->place, json_pack("{s:s, s:I, s:b}", "request", "proposal",
	    "id", (json_int_t)p->id, "encoded", true));
	if (gov_refusal(p->facts) == REFUSAL_not_found)
		return gov_fail("there is no proposal %" PRIu64 "; run 'gov proposals' to list "
		    "them", p->id);
	if (gov_refusal(p->facts) != REFUSAL_NONE)
		return gov_fail_reply("cannot read the proposal", p->facts);
	p->options = json_object();
	for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++)
		json_object_set(p->options, options[i], json_object_get(p->facts, options[i]));
	buf_init(&p->items, LIMIT_FILE_MAX);
	(void)json_get_bytes(p->facts, "items", &p->items);
	json_object_del(p->facts, "items_base64");
	json_object_del(p->facts, "ok");
	return EXIT_OK;
}

int
proposal_open(const struct gov_args *args, const char *id, struct proposal *ret)
{
	uint64_t shown;
	int code;

	*ret = (struct proposal){0};
	if (id != NULL && (!gov_parse_rev(id, &ret->id) || ret->id == 0))
		return gov_usage("%s: not a proposal number", id);
	if (!gov_find_in_tree(args, "", &ret->place))
		return EXIT_FAILED;
	(void)gov_sync(&ret->place, &shown);
	code = id != NULL ? proposal_read(ret) : EXIT_OK;
	if (code != EXIT_OK)
		proposal_close(ret);
	return code;
}

void
proposal_close(struct proposal *p)
{
	json_decref(p->facts);
	json_decref(p->options);
	buf_fini(&p->items);
	gov_place_fini(&p->place);
}

void
proposal_who(const json_t *o, char *ret, size_t size)
{
	const struct passwd *pw = getpwuid((uid_t)gov_int(o, "uid"));

	if (pw != NULL && strcmp(pw->pw_name, gov_str(o, "by")) == 0)
		snprintf(ret, size, "%s", pw->pw_name);
	else
		snprintf(ret, size, "%s (%lld)", gov_str(o, "by"), gov_int(o, "uid"));
}

/* As in rebase_items(), a precondition prevents a merge. */
void
proposal_remedy(const struct proposal *p, char *ret, size_t size)
{
	struct apply_item item;
	struct reader r;
	bool merges = true;

	for (reader_init(&r, buf_slice(&p->items)); merges && apply_next(&r, &item) > 0;)
		merges = item.what != APPLY_UNCHANGED;
	snprintf(ret, size, "%s %" PRIu64 "'", merges ? "update it with 'gov proposals --merge" :
	    "repeat the command that proposed it, and withdraw it with 'gov reject -m stale",
	    p->id);
}

static void
print_said(const json_t *o, const char *when_key, const char *what, const char *text)
{
	char who[64], when[WHEN_BYTES];

	proposal_who(o, who, sizeof(who));
	when_print((uint64_t)gov_int(o, when_key), when);
	gov_print("%s  %s %s%s%s", when, who, what, *text != '\0' ? ": " : "", text);
}

static void
print_facts(const struct proposal *p)
{
	const json_t *facts = p->facts, *note;
	const char *state = gov_str(facts, "state");
	char remedy[128];
	size_t i;

	gov_print("proposal %lld, at /%s: %s, with %lld of %lld approvals", gov_int(facts, "id"),
	    gov_str(facts, "path"), state, gov_int(facts, "approvals"), gov_int(facts, "needs"));
	print_said(facts, "since_s", "proposes", gov_str(facts, "message"));
	json_array_foreach(json_object_get(facts, "notes"), i, note) {
		const char *says = gov_str(note, "says");

		print_said(note, "at_s", strcmp(says, "yes") == 0 ? "approves" :
		    strcmp(says, "no") == 0 ? "rejects" : "comments", gov_str(note, "text"));
	}
	proposal_remedy(p, remedy, sizeof(remedy));
	if (strcmp(state, "stale") == 0)
		gov_print("A file has changed since this was proposed; its author can %s", remedy);
	if (gov_int(facts, "rev") != 0)
		gov_print("Run 'gov show %lld' to see the applied change", gov_int(facts, "rev"));
	if (gov_int(facts, "replaced_by") != 0)
		gov_print("Replaced by proposal %lld", gov_int(facts, "replaced_by"));
}

static int
fail_without_items(const struct proposal *p)
{
	const char *state = gov_str(p->facts, "state");

	return gov_fail("proposal %" PRIu64 ": %s", p->id,
	    strcmp(state, "open") != 0 && strcmp(state, "stale") != 0 ? "no longer open" :
	    "only users who may approve the proposal can view its changes");
}

static int
print_changes(const struct proposal *p)
{
	struct tree_snapshot base = {&p->place, .rev = (uint64_t)gov_int(p->facts, "base")};
	const struct items_origin origin = snapshot_origin(&base);
	const json_t *rollout = json_object_get(p->options, "rollout");
	long long confirm_s = gov_int(p->options, "confirm_s");
	long long rollback_s = confirm_s + gov_int(p->options, "for_s");
	const json_t *hidden = json_object_get(p->facts, "hidden"), *file;
	size_t i;

	if (p->items.len == 0 && hidden == NULL)
		return fail_without_items(p);
	if (strcmp(gov_str(p->facts, "state"), "open") == 0) /* the base may not be retained */
		(void)gov_sync(&p->place, &base.rev);
	if (rollout != NULL)
		gov_print("The change is rolled out to the rings %s%s", gov_str(rollout, "rings"),
		    json_is_true(json_object_get(rollout, "manual")) ? ", promoted manually" : "");
	if (*gov_str(p->facts, "warning") != '\0')
		gov_note("warning: %s", gov_str(p->facts, "warning"));
	if (rollback_s != 0)
		gov_print("The change is rolled back after %lld s%s", rollback_s,
		    confirm_s == 0 ? "" : ", unless its author confirms it");
	putchar('\n');
	json_array_foreach(hidden, i, file)
		gov_print("# %s gets new content, which you lack permission to read",
		    gov_str(file, "path"));
	items_print(buf_slice(&p->items), &origin, !gov_is_remote(),
	    &(const struct diff_output){stdout, pager_colours()});
	return EXIT_OK;
}

static int
replace_proposal(const struct gov_args *args, const struct proposal *p, struct slice items,
    uint64_t base)
{
	const struct commit_options options = {.extra = p->options};
	json_t *request = commit_request("propose", &options), *reply;
	int code;

	json_set_number(request, "base", base);
	json_set_number(request, "replaces", p->id);
	reply = submit_items(&p->place, request, items);
	code = commit_report(args, gov_str(p->facts, "path"), &options, reply);
	json_decref(reply);
	return code == EXIT_PROPOSED ? EXIT_OK : code;
}

int
proposal_merge(const struct gov_args *args, const struct proposal *p)
{
	const struct tree_snapshot base = {&p->place, .rev = (uint64_t)gov_int(p->facts, "base")};
	struct buf merged;
	uint64_t now;
	int code = gov_say_unless(args, gov_str(p->facts, "message"));
	int err = gov_sync(&p->place, &now);

	if (code != EXIT_OK || err != 0)
		return code != EXIT_OK ? code : gov_fail_barrier("cannot merge", err);
	if (p->items.len == 0)
		return fail_without_items(p);
	buf_init(&merged, LIMIT_FILE_MAX);
	code = items_rebase(buf_slice(&p->items), &base, now, true, &merged);
	if (code == EXIT_CONFLICT)
		gov_fail("create a new proposal with 'gov edit', and close this one with 'gov "
		    "reject %" PRIu64 "'", p->id);
	else if (code == EXIT_OK)
		code = replace_proposal(args, p, buf_slice(&merged), now);
	buf_fini(&merged);
	return code;
}

int
proposal_show(const struct gov_args *args, const char *id)
{
	struct proposal p;
	const char *state;
	int code = proposal_open(args, id, &p);

	if (code != EXIT_OK)
		return code;
	state = gov_str(p.facts, "state");
	if (args->json) {
		gov_print_json(json_incref(p.facts));
	} else {
		pager_begin();
		print_facts(&p);
		if (strcmp(state, "open") == 0 || strcmp(state, "stale") == 0)
			code = print_changes(&p);
	}
	proposal_close(&p);
	return code;
}

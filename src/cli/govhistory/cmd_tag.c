/*
 * cmd_tag.c: names of revisions.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "actions/difference.h"
#include "govhistory/govhistory.h"

static int	tag_run(const struct gov_args *);

enum { OPT_DELETE };

const struct cmd cmd_tag = {
	.name = "tag",
	.args = "[NAME [REVISION]]",
	.help = "list, create, move or delete tags (names for revisions)",
	.example = "gov tag before-upgrade",
	.max_args = 2,
	.options = { [OPT_DELETE] = { 'd', "delete", NULL, "delete the tag NAME" } },
	.run = tag_run,
};

static void
print_tag(const struct gov_args *args, json_t *tag)
{
	if (args->json) {
		gov_print_json(json_incref(tag));
		return;
	}
	printf("%-7lld ", gov_int(tag, "rev"));
	path_print(gov_str(tag, "name"), stdout);
	putchar('\n');
}

/* All, or that one; *ret_n: how many there are of these. */
static int
list_tags(const struct gov_args *args, const struct gov_place *place, const char *name,
    unsigned *ret_n)
{
	json_t *reply = gov_request(place, json_pack("{s:s}", "request", "tags")), *tag;
	size_t i;

	*ret_n = 0;
	if (reply == NULL)
		return EXIT_FAILED;
	json_array_foreach(json_object_get(reply, "tags"), i, tag) {
		if (name != NULL && strcmp(gov_str(tag, "name"), name) != 0)
			continue;
		print_tag(args, tag);
		++*ret_n;
	}
	json_decref(reply);
	return EXIT_OK;
}

/* rev_text NULL: the name goes. */
static int
change_tag(const struct gov_place *place, const char *name, const char *rev_text)
{
	json_t *request, *reply;
	uint64_t rev = 0;
	int code = rev_text != NULL ? gov_revision(place, rev_text, &rev) : EXIT_OK;

	if (code != EXIT_OK)
		return code;
	request = json_pack("{s:s, s:s}", "request", "tag", "name", name);
	if (rev_text != NULL)
		json_object_set_new(request, "rev", json_integer((json_int_t)rev));
	reply = gov_request(place, request);
	json_decref(reply);
	return gov_json_done(reply != NULL ? EXIT_OK : EXIT_FAILED);
}

/* Subcommands of other tools are valid tag names. */
static void
warn_of_verb(const char *name)
{
	static const char *const verbs[] = {"list", "ls", "show", "add", "create", "delete",
	    "remove", "rm"};

	for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++) {
		if (strcmp(name, verbs[i]) == 0)
			gov_note("warning: '%s' was taken as the name of a tag; 'gov tag' lists "
			    "the tags, and 'gov tag -d %s' deletes this one", name, name);
	}
}

static int
tag_run(const struct gov_args *args)
{
	const char *name = args->argc > 0 ? args->argv[0] : NULL;
	bool goes = args->value[OPT_DELETE] != NULL;
	struct gov_place place;
	int code = EXIT_OK;
	unsigned n = 0;

	if (goes && args->argc != 1)
		return gov_usage("--delete takes exactly one tag name: gov tag -d NAME");
	if (!gov_find_in_tree(args, "", &place))
		return EXIT_FAILED;
	/* Who types a name to see what it stands for doesn't mean to move it. */
	if (args->argc < 2 && !goes)
		code = list_tags(args, &place, name, &n);
	if (code == EXIT_OK && name != NULL && n == 0)
		code = change_tag(&place, name, goes ? NULL : args->argc > 1 ? args->argv[1] :
		    "now");
	else if (n > 0 && name != NULL)
		gov_note("the tag already exists and was not moved; to move it to the latest "
		    "revision, run: gov tag '%s' now", name);
	if (code == EXIT_OK && name != NULL && !goes)
		warn_of_verb(name);
	gov_place_fini(&place);
	return code;
}

/*
 * cmd_change.c: gov attr, gov mkdir and gov rm.  Each change is one "apply" request.
 */
#include "config.h"

#include <grp.h>
#include <pwd.h>
#include <stdlib.h>

#include "actions/submit.h"
#include "base/json.h"
#include "gov/files.h"
#include "govhistory/changeset.h"

enum { COMMIT_PRINTS = 1, COMMIT_SKIPS_MISSING = 2 };

/* Removes the change whose path the reply reports as missing.  False: there is none. */
static bool
drop_missing(json_t *changes, const json_t *reply)
{
	char *missing = gov_json_path(reply, "path");
	bool found = false;

	/* From the end: if a path is given twice, the second deletion fails. */
	for (size_t i = json_array_size(changes); i > 0 && !found; i--) {
		char *path = gov_json_path(json_array_get(changes, i - 1), "path");

		found = strcmp(path, missing) == 0 && json_array_remove(changes, i - 1) == 0;
		free(path);
	}
	free(missing);
	return found;
}

/* The cluster decides what is missing, because this host's view may be stale. */
static json_t *
submit_existing(const struct gov_place *place, json_t *request /* takes */)
{
	json_t *changes = json_object_get(request, "changes"), *reply;

	reply = submit_request(place, json_deep_copy(request));
	while (gov_refusal(reply) == REFUSAL_not_found && drop_missing(changes, reply)) {
		json_decref(reply);
		reply = json_array_size(changes) == 0 ? json_pack("{s:b}", "ok", true) :
		    submit_request(place, json_deep_copy(request));
	}
	json_decref(request);
	return reply;
}

/* Commits the changes, or proposes them if they need approval. */
static int
commit_changes(const struct gov_place *place, const char *what, json_t *changes, unsigned flags)
{
	const struct gov_args args = {.json = gov_json_enabled()};
	const struct commit_options options = {0};
	json_t *request, *reply;
	int code;

	request = commit_request("apply", &options);
	json_object_set_new(request, "changes", changes);
	json_set_number(request, "umask", 0777 & ~submit_default_mode(S_IFDIR));
	reply = flags & COMMIT_SKIPS_MISSING ? submit_existing(place, request) :
	    submit_request(place, request);
	code = commit_report(&args, what, &options, reply);
	if (*gov_str(reply, "warning") != '\0')
		gov_note("warning: %s: %s", what, gov_str(reply, "warning"));
	if (code == EXIT_OK && args.json && (flags & COMMIT_PRINTS))
		gov_print_json(json_pack("{s:I}", "rev", gov_int(reply, "rev")));
	json_decref(reply);
	return code;
}

typedef bool find_fn(const struct gov_args *, const char *path, struct gov_place *ret);

static bool
find_followed(const struct gov_args *args, const char *path, struct gov_place *ret)
{
	return gov_find(args, path, ret) && gov_follow(args, path, ret);
}

/* As for rm(1) and mkdir(1), "LINK/" names neither the link nor its target. */
static bool
find_entry(const struct gov_args *args, const char *path, struct gov_place *ret)
{
	const char *slash = strrchr(path, '/');
	struct gov_place target;

	if (!gov_find(args, path, ret) || !gov_follow_parents(args, ret->rel, ret))
		return false;
	if (slash == NULL || slash[1] != '\0' || gov_link_target(args, ret, &target) <= 0)
		return true;
	gov_fail("%s: is a symbolic link; omit the slash for the link, or name its target, %s",
	    path, gov_place_path(&target));
	gov_place_fini(&target);
	gov_place_fini(ret);
	return false;
}

/* Makes the same change to every operand, in one revision. */
static int
change_operands(const struct gov_args *args, find_fn *find, unsigned flags,
    json_t *change /* takes */)
{
	struct gov_place first = {0}, place;
	json_t *changes = json_array();
	int code = find(args, args->argv[0], &first) ? EXIT_OK : EXIT_FAILED;

	for (int i = 0; i < args->argc && code == EXIT_OK; i++) {
		json_t *one = json_copy(change);

		if (!find(args, args->argv[i], &place))
			code = EXIT_FAILED;
		else if (strcmp(place.control, first.control) != 0)
			code = gov_fail("%s: not on the same host as %s", args->argv[i],
			    args->argv[0]);
		else
			gov_json_set_path(one, place.rel);
		json_array_append_new(changes, one);
		gov_place_fini(&place);
	}
	if (code == EXIT_OK)
		code = commit_changes(&first, args->argv[0], json_incref(changes),
		    flags | COMMIT_PRINTS);
	gov_place_fini(&first);
	json_decref(changes);
	json_decref(change);
	return code;
}

/* ---- gov rm ---- */

enum { RM_RECURSIVE, RM_IF_REV, RM_FORCE };

static int
rm_run(const struct gov_args *args)
{
	const char *if_rev = args->value[RM_IF_REV];
	const unsigned flags = args->value[RM_FORCE] != NULL ? COMMIT_SKIPS_MISSING : 0;
	uint64_t rev = 0;

	if (if_rev != NULL && (args->argc != 1 || !gov_parse_rev(if_rev, &rev) || rev == 0))
		return gov_misuse("rm: --if-rev takes a revision number and exactly one path");
	return change_operands(args, find_entry, flags, json_pack("{s:b, s:b, s:o*}",
	    "delete", true, "recursive", args->value[RM_RECURSIVE] != NULL, "if_rev",
	    rev != 0 ? json_integer((json_int_t)rev) : NULL));
}

const struct cmd cmd_rm = {
	.name = "rm",
	.args = "PATH...",
	.help = "delete files or directories in one revision",
	.example = "gov rm -m 'service retired' -r /gov/config/old",
	.min_args = 1,
	.max_args = -1,
	.options = {
		[RM_RECURSIVE] = {'r', "recursive", NULL, "also delete a directory's contents"},
		[RM_IF_REV] = {0, "if-rev", "REV", "exit 4 unless the file is at this revision"},
		[RM_FORCE] = {'f', "force", NULL, "ignore paths that do not exist"},
		GOV_OPTION_MESSAGE,
		GOV_OPTION_GLASS,
	},
	.socket_only = true,
	.run = rm_run,
};

/* ---- gov mkdir ---- */

enum { MKDIR_PARENTS, MKDIR_MODE };

static int
mkdir_run(const struct gov_args *args)
{
	const char *mode = args->value[MKDIR_MODE];
	json_t *change = json_pack("{s:b}", "directory", true);

	if (mode != NULL)
		json_set_text(change, "create_mode", mode);
	if (args->value[MKDIR_PARENTS] != NULL)
		json_object_set_new(change, "parents", json_true());
	else
		json_set_number(change, "if_rev", 0);
	return change_operands(args,
	    args->value[MKDIR_PARENTS] != NULL ? find_followed : find_entry, 0, change);
}

const struct cmd cmd_mkdir = {
	.name = "mkdir",
	.args = "PATH...",
	.help = "create directories in one revision",
	.example = "gov mkdir -p /gov/config/app/prod",
	.min_args = 1,
	.max_args = -1,
	.options = {
		[MKDIR_PARENTS] = {'p', "parents", NULL,
		    "create missing parents, and succeed if the directory exists"},
		[MKDIR_MODE] = {0, "mode", "MODE",
		    "permission bits in octal (default: 777 minus the umask)"},
		GOV_OPTION_MESSAGE,
		GOV_OPTION_GLASS,
	},
	.socket_only = true,
	.run = mkdir_run,
};

/* ---- gov attr ---- */

enum { ATTR_REMOVE, ATTR_MODE, ATTR_OWNER, ATTR_GROUP };

static int
add_attribute(json_t *change, const char *name, const char *value)
{
	return json_object_set_new(change, "attributes", json_pack("{s:o}", name,
	    value != NULL ? json_string(value) : json_null())) == 0 ? EXIT_OK :
	    gov_usage("%s: names and values must be UTF-8; write a binary value as 0x and "
	    "hexadecimal digits", name);
}

int
set_attribute(const struct gov_place *place, const char *what, const char *name, const char *value)
{
	json_t *change = json_object();
	int code = add_attribute(change, name, value);

	gov_json_set_path(change, place->rel);
	if (code == EXIT_OK)
		code = commit_changes(place, what, json_pack("[O]", change), 0);
	json_decref(change);
	return code;
}

static int
add_ownership(json_t *change, const char *owner, const char *group)
{
	const struct passwd *pw = owner != NULL ? getpwnam(owner) : NULL;
	const struct group *gr = group != NULL ? getgrnam(group) : NULL;
	uint64_t uid = pw != NULL ? pw->pw_uid : 0, gid = gr != NULL ? gr->gr_gid : 0;

	if (owner != NULL && pw == NULL && !gov_parse_rev(owner, &uid))
		return gov_usage("--owner %s: there is no such user on this host", owner);
	if (group != NULL && gr == NULL && !gov_parse_rev(group, &gid))
		return gov_usage("--group %s: there is no such group on this host", group);
	if (owner != NULL)
		json_set_number(change, "uid", uid);
	if (group != NULL)
		json_set_number(change, "gid", gid);
	return EXIT_OK;
}

/* The change stays empty if the command line only reads. */
static int
parse_change(const struct gov_args *args, json_t *change)
{
	bool removes = args->value[ATTR_REMOVE] != NULL;
	int code = add_ownership(change, args->value[ATTR_OWNER], args->value[ATTR_GROUP]);

	if (args->value[ATTR_MODE] != NULL)
		json_set_text(change, "mode", args->value[ATTR_MODE]);
	if (removes && args->argc != 2)
		return gov_misuse("attr: --remove takes a path and an attribute name");
	if (!removes && args->argc == 2 && json_object_size(change) != 0)
		return gov_misuse("attr: the value of %s is missing", args->argv[1]);
	if (code == EXIT_OK && (removes || args->argc == 3))
		code = add_attribute(change, args->argv[1], removes ? NULL : args->argv[2]);
	return code;
}

static int
print_attributes(const struct gov_args *args, const struct gov_place *place)
{
	json_t *facts = file_facts(place, place->rel), *value;
	json_t *all = json_object_get(facts, "attributes");
	const char *wanted = args->argc > 1 ? args->argv[1] : NULL, *name;
	int code = gov_fail_reply(args->argv[0], facts);

	if (json_object_get(facts, "lifetime") != NULL)
		json_object_set(all, "gov.lifetime", json_object_get(facts, "lifetime"));
	if (code == EXIT_OK && wanted != NULL && json_object_get(all, wanted) == NULL)
		code = gov_fail("%s: no attribute %s, or no permission to read it", args->argv[0],
		    wanted);
	json_object_foreach(all, name, value) {
		if (wanted != NULL && strcmp(name, wanted) != 0)
			continue;
		if (args->json)
			gov_print_json(json_pack("{s:s, s:O}", "name", name, "value", value));
		else if (wanted != NULL)
			gov_print("%s", json_string_value(value));
		else
			gov_print("%s = %s", name, json_string_value(value));
	}
	json_decref(facts);
	return code;
}

static int
attr_run(const struct gov_args *args)
{
	const char *path = args->argv[0];
	json_t *change = json_object();
	struct gov_place place = {0};
	int code = parse_change(args, change);
	uint64_t rev;

	if (code == EXIT_OK && !gov_find(args, path, &place))
		code = EXIT_FAILED;
	if (code == EXIT_OK && json_object_size(change) != 0)
		(void)gov_sync(&place, &rev); /* another host may just have changed a link */
	if (code == EXIT_OK && !gov_follow(args, path, &place))
		code = EXIT_FAILED;
	if (code == EXIT_OK && json_object_size(change) == 0) {
		code = print_attributes(args, &place);
	} else if (code == EXIT_OK) {
		gov_json_set_path(change, place.rel);
		code = commit_changes(&place, path, json_pack("[O]", change), COMMIT_PRINTS);
	}
	gov_place_fini(&place);
	json_decref(change);
	return code;
}

const struct cmd cmd_attr = {
	.name = "attr",
	.args = "PATH [NAME [VALUE]]",
	.help = "show or set extended attributes and rules; set mode and owner",
	.example = "gov attr /gov/config/app\n"
	    "  gov attr DIR gov.check '*.json: json'            # reject invalid files\n"
	    "  gov attr DIR gov.approve 2                       # require two approvals\n"
	    "  gov attr DIR gov.approve '1 from sre'            # or one from a group\n"
	    "  gov attr DIR gov.freeze 'Fri 16:00 - Mon 08:00'  # block changes (UTC)\n"
	    "  gov attr DIR gov.keep 1y                         # retain history longer\n"
	    "  gov attr DIR --remove gov.approve                # remove a rule",
	.min_args = 1,
	.max_args = 3,
	.options = {
		[ATTR_REMOVE] = {'x', "remove", NULL, "remove the attribute NAME"},
		[ATTR_MODE] = {0, "mode", "MODE", "set the permission bits, in octal"},
		[ATTR_OWNER] = {0, "owner", "USER", "set the owner, by name or number"},
		[ATTR_GROUP] = {0, "group", "GROUP", "set the group, by name or number"},
		GOV_OPTION_MESSAGE,
		GOV_OPTION_GLASS,
	},
	.socket_only = true,
	.run = attr_run,
};

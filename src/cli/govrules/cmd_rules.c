/*
 * cmd_rules.c: what holds for a path, and which directory says so.
 */
#include "config.h"

#include <sys/xattr.h>

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/limits.h"
#include "govrules/govrules.h"
#include "rules/rules.h"

struct asking {
	const struct gov_args *args;
	struct slice file; /* its name; empty: it is a directory */
	struct slice link; /* the name of a link to it; or empty */
	uint64_t now_s;	   /* the tree's */
	unsigned n_rules;
};

/* What comes of it here and now; "": nothing but what it says. */
static void
tell_effect(const struct asking *a, enum rule_kind kind, struct slice value, char *ret, size_t size)
{
	int64_t left = kind == RULE_FREEZE ? rule_frozen_for(value, a->now_s) : 0;
	time_t until = (time_t)a->now_s + left;
	struct slice check, name = a->file, rest = value;
	struct tm tm;
	size_t len = 0;

	*ret = '\0';
	if (left > 0)
		strftime(ret, size, "frozen now, until %a %F %H:%M %Z", localtime_r(&until, &tm));
	else if (kind == RULE_FREEZE)
		snprintf(ret, size, "not frozen now");
	if (kind != RULE_CHECK || a->file.len == 0)
		return;
	snprintf(ret, size, "no validator matches this file");
	if (a->link.len != 0 && !rule_next_check(&rest, name, &check))
		name = a->link;
	while (len + LIMIT_PROGRAM_NAME + 32 < size && rule_next_check(&value, name, &check))
		len += (size_t)snprintf(ret + len, size - len, "%s%.*s",
		    len == 0 ? "this file has to pass " : ", ", (int)check.len,
		    (const char *)check.ptr);
}

static void
print_rule(struct asking *a, const char *name, const char *value, const char *from,
    const char *effect)
{
	json_t *o;

	a->n_rules++;
	if (!a->args->json) {
		gov_print("%s = %s  (of %s%s%s)", name, value, from, *effect != '\0' ? "; " : "",
		    effect);
		return;
	}
	o = json_pack("{s:s, s:s}", "rule", name, "effect", effect);
	json_set_text(o, "value", value);
	gov_json_set_path(o, from);
	gov_print_json(o);
}

/* Only the daemon knows where this host's validators are. */
static void
print_warning(const char *dir)
{
	char text[LIMIT_NOTICE_BYTES];
	ssize_t n = lgetxattr(dir, "gov.warning", text, sizeof(text));

	if (n > 0)
		gov_note("warning: %s: %.*s", dir, (int)n, text);
}

static void
print_rules_of(struct asking *a, const char *dir)
{
	char value[LIMIT_XATTR_VALUE + 1], effect[512];

	for (enum rule_kind kind = 0; kind < N_RULES; kind++) {
		ssize_t n = lgetxattr(dir, rule_names[kind], value, sizeof(value) - 1);

		if (n <= 0)
			continue;
		value[n] = '\0';
		tell_effect(a, kind, slice_str(value), effect, sizeof(effect));
		print_rule(a, rule_names[kind], value, dir, effect);
		if (kind == RULE_CHECK)
			print_warning(dir);
	}
}

/* Leaves out the directories above `next', if that is not NULL. */
static void
print_rules_in_mount(struct asking *a, const struct gov_place *place, const struct gov_place *next)
{
	char path[2 * PATH_MAX];
	struct stat st;

	snprintf(path, sizeof(path), "%s/%s", place->mount, place->rel);
	if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
		a->file = SLICE_EMPTY;
	for (; strlen(path) > strlen(place->mount); *strrchr(path, '/') = '\0') {
		if (next == NULL || !gov_is_path_below(gov_place_path(next), path))
			print_rules_of(a, path);
	}
}

static void
print_rules_in_reply(struct asking *a, const json_t *reply)
{
	char effect[512];

	for (enum rule_kind kind = 0; kind < N_RULES; kind++) {
		const char *value = gov_str(json_object_get(reply, "attributes"), rule_names[kind]);

		if (*value == '\0')
			continue;
		tell_effect(a, kind, slice_str(value), effect, sizeof(effect));
		print_rule(a, rule_names[kind], value, gov_str(reply, "path"), effect);
	}
}

/* A token cannot read the directories above its allowed paths, but their rules still apply. */
static int
print_rules_above_scope(struct asking *a, const struct gov_place *place, const char *dir)
{
	json_t *request = json_pack("{s:s}", "request", "rules"), *reply, *rule;
	char effect[512];
	size_t i;
	int code;

	gov_json_set_path(request, dir);
	reply = gov_call(place, request);
	code = gov_fail_reply(dir, reply);
	json_array_foreach(json_object_get(reply, "rules"), i, rule) {
		const enum rule_kind kind = rule_of(slice_str(gov_str(rule, "rule")));
		const char *value = gov_str(rule, "value");

		if (kind == N_RULES)
			continue;
		tell_effect(a, kind, slice_str(value), effect, sizeof(effect));
		print_rule(a, rule_names[kind], value, gov_str(rule, "path"), effect);
	}
	json_decref(reply);
	return code;
}

static int
print_rules_by_socket(struct asking *a, const struct gov_place *place)
{
	char path[2 * PATH_MAX];
	int code = EXIT_OK;

	snprintf(path, sizeof(path), "/%s", place->rel);
	for (bool first = true; code == EXIT_OK && *path != '\0'; first = false) {
		json_t *request = json_pack("{s:s, s:b, s:b}", "request", "get", "content", 0,
		    "attributes", 1), *reply;

		gov_json_set_path(request, path);
		reply = gov_call(place, request);
		if (!first && gov_refusal(reply) == REFUSAL_out_of_scope) {
			json_decref(reply);
			return print_rules_above_scope(a, place, path + 1);
		}
		if (gov_refusal(reply) != REFUSAL_not_found)
			code = gov_fail_reply(path + 1, reply);
		if (first && strcmp(gov_str(reply, "type"), "directory") == 0)
			a->file = SLICE_EMPTY;
		print_rules_in_reply(a, reply);
		if (gov_refusal(reply) == REFUSAL_NONE) { /* continue above a link's target */
			char *real = gov_json_path(reply, "path");

			snprintf(path, sizeof(path), "/%s", real);
			free(real);
		}
		*strrchr(path, '/') = '\0';
		json_decref(reply);
	}
	return code;
}

static int
rules_run(const struct gov_args *args)
{
	struct asking a = {.args = args};
	struct gov_place place, target;
	char link[LIMIT_NAME + 1];
	uint64_t now_ns = 0, shown;
	int code = EXIT_OK;

	if (!gov_find(args, args->argv[0], &place))
		return EXIT_FAILED;
	(void)gov_sync(&place, &shown);
	(void)gov_parse_time(&place, "now", &now_ns);
	a.now_s = now_ns / NS_PER_S;
	a.file = slice_str(basename(place.rel));
	if (place.mount != NULL && gov_link_target(args, &place, &target) > 0) {
		/* A validator for the link's name also applies to the target. */
		print_rules_in_mount(&a, &place, &target);
		a.link = slice_copy(link, a.file.len < sizeof(link) ? a.file : SLICE_EMPTY);
		gov_place_fini(&place);
		place = target;
		a.file = slice_str(basename(place.rel));
	}
	if (place.mount != NULL)
		print_rules_in_mount(&a, &place, NULL);
	else
		code = print_rules_by_socket(&a, &place);
	if (code == EXIT_OK && a.n_rules == 0 && !args->json)
		gov_print("%s: no rules", args->argv[0]);
	gov_place_fini(&place);
	return code;
}

const struct cmd cmd_rules = {
	.name = "rules",
	.args = "PATH",
	.help = "show the validation, approval and freeze rules for a path",
	.example = "gov rules /gov/config/app.json\n"
	    "  gov attr /gov/config gov.approve 1    # set a rule; see 'gov help attr'",
	.min_args = 1,
	.max_args = 1,
	.run = rules_run,
};

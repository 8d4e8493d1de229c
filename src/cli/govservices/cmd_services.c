/*
 * cmd_services.c: lists services and their instances, and disables or enables instances.
 */
#include "config.h"

#include <assert.h>
#include <libsmartcols.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "base/line.h"
#include "base/when.h"
#include "govservices/govservices.h"
#include "registration/registration.h"

enum {
	OPT_ALL, OPT_UP, OPT_FORMAT, OPT_DISABLE, OPT_ENABLE, OPT_FORCE, OPT_MESSAGE, OPT_GLASS,
	OPT_CACHE, OPT_LABEL, OPT_HOST,
};
enum { METADATA_COLUMNS = 60 };

static int services_run(const struct gov_args *);

const struct cmd cmd_services = {
	.name = "services",
	.args = "[SERVICE]",
	.help = "list services or their instances; disable or enable instances",
	.example = "gov services web --disable a:8080 -m 'kernel upgrade'\n"
	    "  gov services --disable --host b -m reboot",
	.max_args = 1,
	.socket_only = true,
	.options = {
		[OPT_ALL] = { 'a', "all", NULL, "list the instances of all services" },
		[OPT_UP] = { 0, "up", NULL,
		    "print only the names of the registered, enabled instances of SERVICE" },
		[OPT_FORMAT] = { 0, "format", "FORMAT", "print the enabled instances of SERVICE as "
		    "addresses, resolved, hosts, prometheus or nginx" },
		[OPT_DISABLE] = { 0, "disable", "[INSTANCE]",
		    "take INSTANCE out of SERVICE, even if it registers again" },
		[OPT_ENABLE] = { 0, "enable", "[INSTANCE]", "put INSTANCE back into SERVICE" },
		[OPT_FORCE] = { 0, "force", NULL, "accept an INSTANCE that is not registered" },
		[OPT_MESSAGE] = GOV_OPTION_MESSAGE,
		[OPT_GLASS] = GOV_OPTION_GLASS,
		[OPT_CACHE] = { 0, "cache", "FILE", "with --format resolved or nginx: keep each "
		    "instance's last addresses in FILE, and print those during a DNS failure" },
		[OPT_LABEL] = { 0, "label", "KEY=VALUE,...",
		    "list only the instances that have all of these labels" },
		[OPT_HOST] = { 0, "host", "HOST", "with --disable: disable all instances of HOST "
		    "in one commit; with --enable: undo that" },
	},
	.run = services_run,
};

static void __attribute__((format(printf, 3, 4)))
format_cell(struct libscols_line *line, size_t column, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	scols_line_set_data(line, column, *text != '\0' ? text : "-");
}

static void
fill_service_line(struct libscols_line *line, const json_t *row)
{
	format_cell(line, 0, "%s", gov_str(row, "name"));
	format_cell(line, 1, "%lld", gov_int(row, "up"));
	format_cell(line, 2, "%lld", gov_int(row, "disabled"));
	format_cell(line, 3, "%lld", gov_int(row, "lost"));
	format_cell(line, 4, "%zu", json_object_size(json_object_get(row, "hosts")));
	if (gov_int(row, "no_address") != 0)
		format_cell(line, 5, "%lld without an address, which formats and templates skip",
		    gov_int(row, "no_address"));
}

static const char *
explain_cause(const char *cause)
{
	static const char *const texts[][2] = {
	    {"no-address", "formats and templates skip it: it has no valid HOST:PORT"},
	    {"invalid-content", "its content is not the JSON of a Nacos instance"},
	    {"invalid-name", "its name is not IP:PORT@CLUSTER"}};

	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		if (strcmp(cause, texts[i][0]) == 0)
			return texts[i][1];
	}
	return cause;
}

static void
describe_instance_state(const json_t *row, struct buf *note)
{
	const json_t *flag = json_object_get(row, "disabled");
	char when[WHEN_BYTES];

	if (flag != NULL)
		buf_printf(note, "%sdisabled at %s%s%s%s%s%s",
		    json_is_true(json_object_get(row, "registered")) ? "" : "not registered; ",
		    when_print((uint64_t)gov_int(flag, "since_s"), when),
		    *gov_str(flag, "host") != '\0' ? " with its host" : "",
		    *gov_str(flag, "by") != '\0' ? " by " : "", gov_str(flag, "by"),
		    *gov_str(flag, "why") != '\0' ? ": " : "", gov_str(flag, "why"));
	else if (gov_int(row, "lost_s") != 0)
		buf_printf(note, "%s at %s", gov_str(row, "cause"),
		    when_print((uint64_t)gov_int(row, "lost_s"), when));
	else
		buf_printf(note, "%s", explain_cause(gov_str(row, "cause")));
}

static void
fill_note_cell(struct libscols_line *line, size_t column, const json_t *row)
{
	struct buf note;
	json_t *word;
	size_t i;

	buf_init(&note, SIZE_MAX);
	describe_instance_state(row, &note);
	json_array_foreach(json_object_get(row, "ignored"), i, word)
		buf_printf(&note, "%s %s", i != 0 ? "" : note.len != 0 ? "; ignored:" : "ignored:",
		    json_string_value(word));
	if (note.len != 0)
		format_cell(line, column, "%.*s", (int)note.len, (const char *)note.ptr);
	buf_fini(&note);
}

static void
fill_instance_line(struct libscols_line *line, const json_t *row)
{
	const json_t *age = json_object_get(row, "heartbeat_age_s");
	const bool lacks_address = strcmp(gov_str(row, "cause"), "no-address") == 0;
	char metadata[METADATA_COLUMNS + 1];

	metadata[line_clean(slice_str(gov_str(row, "content")), metadata, METADATA_COLUMNS)] = '\0';
	format_cell(line, 0, "%s", gov_str(row, "service"));
	format_cell(line, 1, "%s", gov_str(row, "name"));
	format_cell(line, 2, "%s", gov_str(row, lacks_address ? "cause" : "state"));
	format_cell(line, 3, "%s", gov_str(row, "host"));
	if (age != NULL)
		format_cell(line, 4, "%.1fs", json_number_value(age));
	else
		format_cell(line, 4, "-");
	format_cell(line, 5, "%s", metadata);
	fill_note_cell(line, 6, row);
}

static const struct service_table {
	const char *key; /* of the rows in a reply */
	void (*fill)(struct libscols_line *, const json_t *row);
	const char *columns[8];
} service_tables[] = {
	{"services", fill_service_line, {"SERVICE", "UP", "DISABLED", "LOST", "HOSTS"}},
	{"instances", fill_instance_line,
	    {"SERVICE", "INSTANCE", "STATE", "HOST", "HEARTBEAT", "METADATA", "NOTE"}},
};

static bool
counts_missing_addresses(const json_t *rows)
{
	for (size_t i = 0; i < json_array_size(rows); i++) {
		if (gov_int(json_array_get(rows, i), "no_address") != 0)
			return true;
	}
	return false;
}

static void
print_service_table(const struct service_table *format, const json_t *rows)
{
	struct libscols_table *table = scols_new_table();

	assert(table != NULL);
	scols_table_set_termforce(table, SCOLS_TERMFORCE_NEVER);
	for (const char *const *column = format->columns; *column != NULL; column++)
		scols_table_new_column(table, *column, 0, 0);
	if (counts_missing_addresses(rows))
		scols_table_new_column(table, "NOTE", 0, 0);
	for (size_t i = 0; i < json_array_size(rows); i++) {
		struct libscols_line *line = scols_table_new_line(table, NULL);

		assert(line != NULL);
		format->fill(line, json_array_get(rows, i));
	}
	scols_print_table(table);
	scols_unref_table(table);
}

static void
print_service_lines(const struct gov_args *args, const json_t *rows)
{
	json_t *row;
	size_t i;

	json_array_foreach(rows, i, row) {
		char *name;

		if (args->value[OPT_UP] != NULL && strcmp(gov_str(row, "state"), "up") != 0)
			continue;
		if (args->json) {
			gov_print_json(json_incref(row));
			continue;
		}
		name = gov_json_path(row, "name");
		gov_print("%s", name);
		free(name);
	}
}

/* A govfsd from before 0.12.0 ignores the selector, and lists all instances without labels. */
static int
check_label_support(const json_t *rows)
{
	if (json_array_size(rows) == 0 || json_object_get(json_array_get(rows, 0), "meta") != NULL)
		return EXIT_OK;
	return gov_fail("--label: this govfsd cannot select by labels; upgrade it, and run "
	    "'systemctl reload govfs'");
}

static int
list_services(const struct gov_args *args, const struct gov_place *place)
{
	bool instances = args->argc > 0 || args->value[OPT_ALL] != NULL ||
	    args->value[OPT_LABEL] != NULL;
	const struct service_table *format = &service_tables[instances];
	json_t *rows = json_array(), *reply = NULL;
	int code;

	do {
		json_t *request = json_pack("{s:s, s:b, s:O*}", "request", "services",
		    "instances", instances, "after", json_object_get(reply, "next"));

		if (args->argc > 0)
			json_set_text(request, "name", args->argv[0]);
		if (args->value[OPT_LABEL] != NULL)
			json_set_text(request, "label", args->value[OPT_LABEL]);
		json_decref(reply);
		reply = gov_call(place, request);
		code = gov_fail_reply(args->argc > 0 ? args->argv[0] : "services", reply);
		json_array_extend(rows, json_object_get(reply, format->key));
	} while (json_object_get(reply, "next") != NULL);
	if (code == EXIT_OK && args->value[OPT_LABEL] != NULL)
		code = check_label_support(rows);
	if (json_is_false(json_object_get(reply, "current")))
		gov_note("this host has no leader, so the list may be stale; run 'gov status'");
	if (code == EXIT_OK && args->value[OPT_FORMAT] != NULL)
		code = addresses_print(args->argv[0], rows,
		    address_format_parse(args->value[OPT_FORMAT]), args->value[OPT_CACHE]);
	else if (code == EXIT_OK && (args->json || args->value[OPT_UP] != NULL))
		print_service_lines(args, rows);
	else if (code == EXIT_OK && json_array_size(rows) == 0)
		gov_note("no %s are registered%s", format->key,
		    args->value[OPT_LABEL] != NULL ? " with these labels" : "");
	else if (code == EXIT_OK)
		print_service_table(format, rows);
	json_decref(reply);
	json_decref(rows);
	return code;
}

/* Takes the request.  `what' is an instance's path or a host's name. */
static int
change_flags(const struct gov_args *args, const struct gov_place *place, const char *what,
    json_t *request)
{
	const bool disables = args->value[OPT_DISABLE] != NULL;
	json_t *reply;
	bool is_done;
	int code;

	json_object_set_new(request, "disabled", json_boolean(disables));
	json_set_text(request, "by", gov_person());
	gov_add_author(request);
	reply = gov_call(place, request);
	is_done = json_is_true(json_object_get(reply, "ok")) && gov_int(reply, "proposal") == 0;
	if (is_done && args->value[OPT_HOST] != NULL && !args->json)
		gov_print("%s: %s %lld instance%s", what, disables ? "disabled" : "enabled",
		    gov_int(reply, "n_instances"), gov_int(reply, "n_instances") == 1 ? "" : "s");
	if (json_is_true(json_object_get(reply, "ok")) && *gov_str(reply, "warning") != '\0')
		gov_note("warning: %s: %s", what, gov_str(reply, "warning"));
	code = gov_fail_reply(what, reply);
	if (gov_refusal(reply) == REFUSAL_frozen)
		gov_note("--break-glass does not bypass 'gov freeze'; run 'gov thaw' on the frozen "
		    "path, repeat this command, and freeze the path again");
	if (code == EXIT_OK && args->json)
		gov_print_json(json_incref(reply));
	if (gov_int(reply, "proposal") != 0) {
		gov_note("%s: the change needs approval; ask a reviewer to run 'gov approve %lld'",
		    what, gov_int(reply, "proposal"));
		code = code == EXIT_OK ? EXIT_PROPOSED : code;
	}
	json_decref(reply);
	return code;
}

static int
flag_instance(const struct gov_args *args, const struct gov_place *place, const char *name)
{
	char dir[LIMIT_SERVICE_PATH], path[LIMIT_PATH];
	json_t *request;

	if (!service_dir(args->argv[0], dir) || strchr(name, '/') != NULL ||
	    snprintf(path, sizeof(path), "%s/%s", dir, name) >= (int)sizeof(path))
		return gov_usage("give the service and instance names from 'gov services --all'");
	request = json_pack("{s:s, s:b}", "request", "instance",
	    "force", args->value[OPT_FORCE] != NULL);
	gov_json_set_path(request, path);
	return change_flags(args, place, path, request);
}

static int
flag_host(const struct gov_args *args, const struct gov_place *place, const char *host)
{
	json_t *request = json_pack("{s:s}", "request", "host-instances");

	json_set_text(request, "host", host);
	return change_flags(args, place, host, request);
}

static int
check_flag_options(const struct gov_args *args, const char *instance)
{
	const char *const *given = args->value;
	const bool names_instance = args->argc != 0 || *instance != '\0';

	if (given[OPT_LABEL] != NULL)
		return gov_usage("--label only selects what is listed; it does not work with "
		    "--disable or --enable");
	if (given[OPT_HOST] != NULL && (names_instance || given[OPT_FORCE] != NULL))
		return gov_usage("--host applies to all of the host's instances, and takes no "
		    "SERVICE, INSTANCE or --force");
	if (given[OPT_HOST] == NULL && (args->argc == 0 || *instance == '\0'))
		return gov_usage("--disable and --enable need SERVICE and INSTANCE, or --host");
	return EXIT_OK;
}

static int
check_list_options(const struct gov_args *args)
{
	const char *const *given = args->value;

	if (args->argc == 0 ? given[OPT_UP] != NULL || given[OPT_FORMAT] != NULL :
	    given[OPT_ALL] != NULL)
		return gov_usage("--up and --format need a SERVICE; --all takes none");
	if (given[OPT_FORMAT] != NULL &&
	    (args->json || address_format_parse(given[OPT_FORMAT]) == FORMAT_NONE))
		return gov_usage("--format takes addresses, resolved, hosts, prometheus or nginx, "
		    "and no --json");
	if (given[OPT_FORCE] != NULL || given[OPT_MESSAGE] != NULL || given[OPT_HOST] != NULL)
		return gov_usage("--force, --host and --message need --disable or --enable");
	if (given[OPT_LABEL] != NULL && !label_selector_valid(given[OPT_LABEL]))
		return gov_usage("--label %s: expected KEY=VALUE, or several with commas between "
		    "them and no blanks", given[OPT_LABEL]);
	return EXIT_OK;
}

static int
services_run(const struct gov_args *args)
{
	const char *const *given = args->value;
	const char *instance = given[given[OPT_DISABLE] != NULL ? OPT_DISABLE : OPT_ENABLE];
	struct gov_place place;
	int n_modes = 0, code;

	for (int i = OPT_ALL; i <= OPT_ENABLE; i++)
		n_modes += given[i] != NULL;
	if (n_modes > 1)
		return gov_usage("give only one of --all, --up, --format, --disable and --enable");
	code = instance != NULL ? check_flag_options(args, instance) : check_list_options(args);
	if (code != EXIT_OK)
		return code;
	if (given[OPT_CACHE] != NULL && (given[OPT_FORMAT] == NULL ||
	    !address_format_resolves(address_format_parse(given[OPT_FORMAT]))))
		return gov_usage("--cache needs --format resolved or nginx");
	if (!gov_find(args, NULL, &place))
		return EXIT_FAILED;
	if (given[OPT_HOST] != NULL)
		code = flag_host(args, &place, given[OPT_HOST]);
	else if (instance != NULL)
		code = flag_instance(args, &place, instance);
	else
		code = list_services(args, &place);
	gov_place_fini(&place);
	return code;
}

/*
 * cmd_partition.c: the command line of gov partition, and the lists of partitions.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/when.h"
#include "govcommon/outside.h"
#include "govpartitions/govpartitions.h"
#include "govpartitions/table.h"
#include "govrules/govrules.h"

#define ROW_FORMAT "%-16s %-9s %-9s %-12s %s"

enum { TIMEOUT_DEFAULT_S = 60, TIMEOUT_MAX_S = 24 * 3600 };
enum {
	OPT_HOSTS, OPT_PORT, OPT_FROM, OPT_TO, OPT_YES, OPT_TIMEOUT, OPT_SERVE, OPT_CONF,
	OPT_MESSAGE,
};

static int partition_run(const struct gov_args *);

static const struct gov_action actions[] = {
	{ "create", "NAME", "start a cluster on the selected hosts, and link it as /gov/NAME" },
	{ "list", "", "show the hosts, leader and health of each partition" },
	{ "set", "NAME", "move or shrink the partition to the hosts that --hosts selects now" },
	{ "delete", "NAME", "stop the partition and erase its data on all of its hosts" },
	{ NULL, NULL, NULL },
};

const struct cmd cmd_partition = {
	.name = "partition",
	.args = "ACTION [NAME] | --serve",
	.help = "manage subtrees that have their own Raft group and hosts",
	.example = "gov partition create team --hosts db",
	.actions = actions,
	.max_args = 2,
	.options = {
		[OPT_HOSTS] = { 0, "hosts", "LABEL,...", "with create and set: run the partition "
		    "on the hosts with one of these labels; also host=NAME or all (required)" },
		[OPT_PORT] = { 0, "port", "PORT", "with create: port on which the partition's "
		    "hosts connect to each other (default: the first from 7450 that no other "
		    "partition has)" },
		[OPT_FROM] = { 0, "from", "FILE|URL", "with create: restore the partition from "
		    "this backup or archive; this host must be one of the selected hosts" },
		[OPT_TO] = { 0, "to", "REV", "with --from URL: restore to this revision, tag or "
		    "time (default: the latest)" },
		[OPT_YES] = { 'y', "yes", NULL,
		    "with set and delete: do not ask for confirmation" },
		[OPT_TIMEOUT] = { 0, "timeout", "DURATION",
		    "how long to wait for the hosts (default: 60s)" },
		[OPT_SERVE] = { 0, "serve", NULL,
		    "run this host's agent, as govfs-partitions.service does" },
		[OPT_CONF] = { 'c', "config", "FILE", "with --serve: configuration file of the "
		    "root cluster (default: /etc/govfs/govfs.conf)" },
		[OPT_MESSAGE] = GOV_OPTION_MESSAGE,
	},
	.socket_only = true,
	.run = partition_run,
};

/* For example "a b c(unreachable)". */
static void
format_hosts(const json_t *partition, char *ret, size_t size)
{
	json_t *host, *words = json_array();
	size_t i;

	json_array_foreach(json_object_get(partition, "hosts"), i, host) {
		const char *name = gov_str(host, "host"), *state = gov_str(host, "state");

		if (strcmp(state, "up") == 0 && field_flag(host, "selected"))
			json_array_append_new(words, json_string(name));
		else
			json_array_append_new(words, json_sprintf("%s(%s)", name,
			    strcmp(state, "up") == 0 ? "leaving" : state));
	}
	list_print(words, ret, size);
	json_decref(words);
}

static const char *
leader_or_dash(const json_t *partition)
{
	return field_is(partition, "leader", "") ? "-" : gov_str(partition, "leader");
}

void
partitions_print_health(const json_t *list)
{
	json_t *partition;
	char hosts[200];
	size_t i;

	json_array_foreach(list, i, partition) {
		format_hosts(partition, hosts, sizeof(hosts));
		gov_print("partition %s: %s; leader %s; hosts %s", gov_str(partition, "name"),
		    gov_str(partition, field_is(partition, "health", "pending") ? "state" :
			"health"), leader_or_dash(partition), hosts);
	}
}

void
partitions_note_not_backed_up(const struct gov_place *place)
{
	json_t *partition, *list = table_fetch(place);
	size_t i;

	json_array_foreach(list, i, partition)
		gov_note("this backup does not contain the partition %s; run 'gov backup --mount "
		    "/gov/%s' on one of its hosts", gov_str(partition, "name"),
		    gov_str(partition, "name"));
	json_decref(list);
}

static int
list_partitions(const struct gov_args *args)
{
	json_t *partition, *reply = gov_ask(args, NULL, json_pack("{s:s}", "request",
	    "partitions"));
	const json_t *list = json_object_get(reply, "partitions");
	char hosts[1024];
	size_t i;

	if (reply == NULL)
		return EXIT_FAILED;
	if (!args->json)
		gov_print(ROW_FORMAT, "NAME", "STATE", "HEALTH", "LEADER", "HOSTS");
	json_array_foreach(list, i, partition) {
		if (args->json) {
			gov_print_json(json_incref(partition));
			continue;
		}
		format_hosts(partition, hosts, sizeof(hosts));
		gov_print(ROW_FORMAT, gov_str(partition, "name"), gov_str(partition, "state"),
		    gov_str(partition, "health"), leader_or_dash(partition), hosts);
		if (!field_is(partition, "problem", ""))
			gov_print("    %s", gov_str(partition, "problem"));
	}
	json_decref(reply);
	return EXIT_OK;
}

/* `allowed` has a bit for each option that the action takes. */
static int
check_usage(const struct gov_args *args, const char *action, int n_operands, unsigned allowed)
{
	for (unsigned i = 0; i <= OPT_MESSAGE; i++) {
		if (args->value[i] != NULL && (allowed & 1U << i) == 0)
			return gov_misuse("partition: --%s does not apply to %s",
			    cmd_partition.options[i].name, action);
	}
	if (args->argc != n_operands)
		return gov_misuse("partition: %s takes %s", action,
		    n_operands == 2 ? "the partition's name" : "no operand");
	return EXIT_OK;
}

static int
parse_args(const struct gov_args *args, struct partition_args *ret)
{
	const char *port = args->value[OPT_PORT], *timeout = args->value[OPT_TIMEOUT];

	*ret = (struct partition_args){.name = args->argv[1], .hosts = args->value[OPT_HOSTS],
	    .from = args->value[OPT_FROM], .yes = args->value[OPT_YES] != NULL,
	    .to = args->value[OPT_TO], .timeout_s = TIMEOUT_DEFAULT_S};
	if (ret->to != NULL && (ret->from == NULL || !outside_is_url(ret->from)))
		return gov_usage("--to requires --from with an archive URL");
	if (!partition_name_is_valid(slice_str(ret->name)))
		return gov_usage("%s: a partition's name has up to %d lowercase letters, digits, "
		    "'-' and '_', and starts with a letter or digit", ret->name,
		    LIMIT_PARTITION_NAME);
	if (port != NULL &&
	    (!gov_parse_rev(port, &ret->port) || ret->port == 0 || ret->port > UINT16_MAX))
		return gov_usage("--port %s: expected a number from 1 to 65535", port);
	if (timeout != NULL && !when_parse_span(timeout, TIMEOUT_MAX_S, &ret->timeout_s))
		return gov_usage("--timeout %s: expected a duration of up to 24h, for example 90s",
		    timeout);
	return EXIT_OK;
}

static int
change_partition(const struct gov_args *args, int (*change)(const struct partition_args *),
    unsigned options)
{
	int code = check_usage(args, args->argv[0], 2,
	    options | 1U << OPT_TIMEOUT | 1U << OPT_MESSAGE);
	struct partition_args parsed;
	struct gov_place root;

	if (code == EXIT_OK)
		code = parse_args(args, &parsed);
	if (code == EXIT_OK && (options & 1U << OPT_HOSTS) != 0 && parsed.hosts == NULL)
		code = gov_usage("--hosts is required: a label (db, zone=a), host=NAME or all");
	if (code != EXIT_OK)
		return code;
	if (!gov_find_default_mount(args, &root))
		return EXIT_FAILED;
	parsed.root = &root;
	code = change(&parsed);
	gov_place_fini(&root);
	return code;
}

static int
partition_run(const struct gov_args *args)
{
	const char *action = args->argc > 0 ? args->argv[0] : "";
	int code;

	if (args->value[OPT_SERVE] != NULL) {
		code = check_usage(args, "--serve", 0, 1U << OPT_SERVE | 1U << OPT_CONF);
		if (code == EXIT_OK && args->mount != NULL)
			code = gov_usage("--serve also runs while the root cluster is not mounted; "
			    "select the cluster with --config");
		return code != EXIT_OK ? code : partitions_serve(args->value[OPT_CONF],
		    args->state);
	}
	if (strcmp(action, "create") == 0)
		return change_partition(args, partition_create,
		    1U << OPT_HOSTS | 1U << OPT_PORT | 1U << OPT_FROM | 1U << OPT_TO);
	if (strcmp(action, "set") == 0)
		return change_partition(args, partition_set, 1U << OPT_HOSTS | 1U << OPT_YES);
	if (strcmp(action, "delete") == 0)
		return change_partition(args, partition_delete, 1U << OPT_YES);
	if (strcmp(action, "list") != 0)
		return gov_misuse("partition: expected create, list, set, delete or --serve");
	code = check_usage(args, action, 1, 0);
	return code != EXIT_OK ? code : list_partitions(args);
}

/*
 * delete.c: records that a partition is being deleted, waits until each of its hosts has erased
 * its copy, and removes the record.
 *
 * A host writes its report before it stores any data, on the condition that the record is
 * unchanged.  So once the record says "deleting", the reports name every host that can have data.
 * Reports are ordinary files and can be lost, so a selected host without one must confirm too.
 */
#include "config.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "govhosts/govhosts.h"
#include "govpartitions/govpartitions.h"
#include "govpartitions/table.h"
#include "govrules/govrules.h"

static bool
may_have_data(const json_t *partition, const json_t *host)
{
	if (json_object_get(host, "report") != NULL)
		return !field_is(host, "state", PARTITION_ERASED);
	return !field_is(json_object_get(partition, "record"), "founder", "");
}

/* Nobody waits for such a host.  If it returns, the tombstone makes it erase its copy. */
static bool
is_out_of_root(const json_t *host)
{
	return field_is(host, "state", "removed") || field_flag(host, "departed");
}

static json_t *
hosts_with_data(const json_t *partition, bool removed)
{
	json_t *host, *names = json_array();
	size_t i;

	if (removed)
		json_array_extend(names, json_object_get(partition, "former_hosts"));
	json_array_foreach(json_object_get(partition, "hosts"), i, host) {
		if (may_have_data(partition, host) && is_out_of_root(host) == removed)
			json_array_append(names, json_object_get(host, "host"));
	}
	return names;
}

/* False, and "": there is no such host. */
static bool
name_hosts_with_data(const json_t *partition, char *ret, size_t size)
{
	json_t *names = hosts_with_data(partition, false);

	list_print(names, ret, size);
	json_decref(names);
	return *ret != '\0';
}

static bool
is_deletion_confirmed(const struct partition_args *args, const json_t *partition)
{
	char hosts[1024];

	if (!args->yes)
		fprintf(stderr, "This erases the partition %s, with its history and accounts, on "
		    "%s.\nIts backups and its archive are kept.\n", args->name,
		    name_hosts_with_data(partition, hosts, sizeof(hosts)) ? hosts : "its hosts");
	return host_is_confirmed(args->yes);
}

/* Whatever else has taken the link's place is not ours to delete. */
static json_t *
final_changes(const struct partition_args *args, const json_t *partition)
{
	json_t *changes = json_pack("[o, o]", table_require_record(partition),
	    table_delete(args->name, NULL, NULL));
	json_t *link = gov_try(args->root, json_pack("{s:s, s:s, s:b}", "request", "get", "path",
	    args->name, "follow", 0));

	if (partition_is_link(args->name, slice_str(gov_str(link, "symlink"))))
		json_array_append_new(changes, json_pack("{s:s, s:b, s:I}", "path", args->name,
		    "delete", 1, "if_rev", (json_int_t)gov_int(link, "rev")));
	json_decref(link);
	return changes;
}

/* A conflict is no failure until the timeout: the caller reads the table again.  A directory is not
 * empty if an agent has added a file to it just before the commit. */
static int
commit_step(const struct partition_args *args, json_t *changes, bool is_late)
{
	json_t *reply = gov_call(args->root, table_request(changes));
	const enum refusal refusal = gov_refusal(reply);
	int code = EXIT_OK;

	if (refusal != REFUSAL_conflict && refusal != REFUSAL_not_empty)
		code = gov_fail_reply(args->name, reply);
	else if (is_late)
		code = gov_fail("timed out: the records of the partition %s keep changing; run "
		    "this command again", args->name);
	else
		(void)poll(NULL, 0, TABLE_POLL_MS);
	json_decref(reply);
	return code;
}

static int
report_timeout(const struct partition_args *args, const json_t *partition, const char *hosts)
{
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(partition, "hosts"), i, host) {
		if (may_have_data(partition, host) && !field_is(host, "problem", ""))
			gov_note("%s: %s", gov_str(host, "host"), gov_str(host, "problem"));
	}
	return gov_fail("timed out: these hosts may still have data of the partition %s: %s. "
	    "Start them, or remove a lost host with 'gov member remove HOST', and run this command "
	    "again", args->name, hosts);
}

static int
advance_deletion(const struct partition_args *args, const json_t *partition, bool is_late)
{
	char hosts[1024];

	if (!field_is(partition, "state", "deleting"))
		return commit_step(args, table_add_tombstone(json_pack("[o]",
		    table_update_record(partition, json_pack("{s:s}", "state", "deleting"))),
		    gov_str(json_object_get(partition, "record"), "id")), is_late);
	if (name_hosts_with_data(partition, hosts, sizeof(hosts))) {
		(void)poll(NULL, 0, TABLE_POLL_MS);
		return is_late ? report_timeout(args, partition, hosts) : EXIT_OK;
	}
	return commit_step(args, final_changes(args, partition), is_late);
}

static void
report_deletion(const struct partition_args *args, json_t *unconfirmed)
{
	char hosts[1024];

	list_print(unconfirmed, hosts, sizeof(hosts));
	if (json_array_size(unconfirmed) > 0)
		gov_note("these hosts were removed from the root cluster or are disposable and "
		    "offline, and may still have data of the partition %s: %s. docs/partitions.md "
		    "explains how to erase it", args->name, hosts);
	if (gov_json_enabled())
		gov_print_json(json_pack("{s:b, s:O}", "ok", true, "unconfirmed_hosts",
		    unconfirmed));
	else
		printf("partition %s is deleted\n", args->name);
}

int
partition_delete(const struct partition_args *args)
{
	json_t *list = table_fetch_current(args->root, "delete");
	const json_t *partition = list_find(list, "name", args->name);
	json_t *unconfirmed = NULL;
	uint64_t deadline_ns, rev;
	int code = EXIT_OK;
	char id[64];

	if (list == NULL)
		return EXIT_FAILED;
	snprintf(id, sizeof(id), "%s", gov_str(json_object_get(partition, "record"), "id"));
	if (partition == NULL)
		code = gov_fail("there is no partition %s; see 'gov partition list'", args->name);
	else if (field_is(partition, "state", PARTITION_UNLISTED))
		code = gov_fail("partition %s: %s", args->name, gov_str(partition, "problem"));
	else if (!is_deletion_confirmed(args, partition))
		code = EXIT_FAILED;
	deadline_ns = clock_now_ns() + args->timeout_s * NS_PER_S;
	while (code == EXIT_OK && partition != NULL &&
	    field_is(json_object_get(partition, "record"), "id", id)) {
		json_decref(unconfirmed);
		unconfirmed = hosts_with_data(partition, true);
		code = advance_deletion(args, partition, clock_now_ns() >= deadline_ns);
		json_decref(list);
		list = code == EXIT_OK ? table_fetch_current(args->root, "delete") : NULL;
		if (list == NULL && code == EXIT_OK)
			code = gov_fail("the deletion may be unfinished; run this command again");
		partition = list_find(list, "name", args->name);
	}
	json_decref(list);
	if (code == EXIT_OK) {
		(void)gov_sync(args->root, &rev); /* the kernel may still cache the link */
		report_deletion(args, unconfirmed);
	}
	json_decref(unconfirmed);
	return code;
}

/*
 * create.c: records a new partition or a new selector, and waits until the agents have followed.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/random.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/hex.h"
#include "base/json.h"
#include "command/spaces.h"
#include "govcommon/outside.h"
#include "govhosts/govhosts.h"
#include "govpartitions/govpartitions.h"
#include "govpartitions/instance.h"
#include "govrules/govrules.h"
#include "roles/roles.h"

enum { FIRST_PORT = 7450, SELECTOR_MAX = 1024 };
/* The alarms that a cluster raises while its hosts join clear within this time. */
enum { SETTLE_MS = 3000 };

/* The gateways and gov step create their directories when they first need them. */
static bool
is_reserved_name(const char *name)
{
	for (int i = 0; i < N_SPACES; i++) {
		if (strcmp(name, spaces[i].name) == 0)
			return true;
	}
	return strcmp(name, "steps") == 0;
}

static int
check_name(const struct partition_args *args, const json_t *list)
{
	const json_t *existing = list_find(list, "name", args->name);
	char path[PATH_MAX];
	struct stat st;

	if (existing != NULL)
		return gov_fail("the partition %s already exists (state: %s); see 'gov partition "
		    "list'", args->name, gov_str(existing, "state"));
	if (partition_of_mount(args->root->mount) != NULL)
		return gov_fail("%s is not the root cluster; partitions cannot be nested",
		    args->root->mount);
	if (json_array_size(list) >= LIMIT_PARTITIONS)
		return gov_fail("a cluster can have at most %d partitions", LIMIT_PARTITIONS);
	if (is_reserved_name(args->name))
		return gov_fail("govfs uses the name %s in the root tree; choose another name",
		    args->name);
	snprintf(path, sizeof(path), "%s/%s", args->root->mount, args->name);
	if (lstat(path, &st) == 0)
		return gov_fail("%s already exists; move it away, or choose another name", path);
	snprintf(path, sizeof(path), "%s/" PARTITION_TABLE, args->root->mount);
	if (lstat(path, &st) == 0 && (!S_ISDIR(st.st_mode) || st.st_uid != 0 ||
	    (st.st_mode & (S_IWGRP | S_IWOTH)) != 0))
		return gov_fail("%s must be a directory that only root can write", path);
	return EXIT_OK;
}

static const json_t *
partition_at_port(const json_t *list, uint64_t port)
{
	const json_t *partition;
	size_t i;

	json_array_foreach(list, i, partition) {
		if ((uint64_t)gov_int(partition, "port") == port)
			return partition;
	}
	return NULL;
}

static int
set_port(const struct partition_args *args, const json_t *list, json_t *record)
{
	const json_t *other = args->port != 0 ? partition_at_port(list, args->port) : NULL;
	uint64_t port = args->port != 0 ? args->port : FIRST_PORT;

	if (other != NULL)
		return gov_fail("--port: the partition %s has that port", gov_str(other, "name"));
	while (partition_at_port(list, port) != NULL)
		port++;
	json_object_set_new(record, "port", json_integer((json_int_t)port));
	return EXIT_OK;
}

/* Not left to the agent, because this process's environment may name the key and credentials. */
static int
fetch_archive(const struct partition_args *args, const struct layout *layout,
    char ret_path[PATH_MAX])
{
	struct outside archive = {.verb = "fetch", .url = args->from, .option = "--to",
	    .value = args->to};
	char state[PATH_MAX];
	int fd, code;

	outside_of_host(args->root, state, &archive);
	(void)mkdir(layout->states, 0755);
	snprintf(ret_path, PATH_MAX, "%s/%s" INSTANCE_FETCHED, layout->states, args->name);
	fd = open(ret_path, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd == -1)
		return gov_fail_errno(ret_path, -errno);
	code = outside_run_into(&archive, fd);
	if (code == EXIT_OK && fsync(fd) != 0)
		code = gov_fail_errno(ret_path, -errno);
	close(fd);
	if (code != EXIT_OK)
		(void)unlink(ret_path);
	return code;
}

static int
verify_backup(const char *from, char ret_path[PATH_MAX])
{
	if (realpath(from, ret_path) == NULL)
		return gov_fail("%s: %s", from, strerror(errno));
	if (gov_run_into(NULL, (const char *const[]){"/proc/self/exe", "backup", "--verify",
	    ret_path, NULL}, STDERR_FILENO) != 0)
		return gov_fail("%s: not an intact backup; nothing was created", from);
	return EXIT_OK;
}

/* The path stays on this host: a record must not be able to make an agent read a local file. */
static int
stage_backup(const struct partition_args *args, const json_t *hosts, json_t *record)
{
	json_t *status = gov_request(args->root, json_pack("{s:s}", "request", "status"));
	char path[PATH_MAX], state[PATH_MAX];
	struct layout layout;
	int code = EXIT_OK, err;

	if (status == NULL)
		return EXIT_FAILED;
	snprintf(state, sizeof(state), "%s", args->root->control);
	layout_init(&layout, gov_str(status, "config"), dirname(state));
	if (!list_has(hosts, gov_str(status, "name")))
		code = gov_fail("--from: this host, %s, is not selected; run the command on a host "
		    "of the new partition", gov_str(status, "name"));
	else if (outside_is_url(args->from))
		code = fetch_archive(args, &layout, path);
	else
		code = verify_backup(args->from, path);
	if (code == EXIT_OK && (err = layout_stage_backup(&layout, args->name, path)) != 0)
		code = gov_fail("%s: %s", layout.states, strerror(-err));
	json_object_set(record, "founder", json_object_get(status, "name"));
	json_object_set_new(record, "restore", json_true());
	json_decref(status);
	return code;
}

static json_t *
select_hosts(const struct partition_args *args, const char *selector)
{
	json_t *hosts = hosts_selected(args->root->mount, selector);
	json_t *disposable = hosts_disposable(args->root);

	json_decref(hosts_take_departed(hosts, disposable));
	json_decref(disposable);
	return hosts;
}

static int
set_hosts(const struct partition_args *args, size_t most_copies, json_t *record)
{
	struct buf selector;
	json_t *hosts = NULL;
	int code = EXIT_OK;

	buf_init(&selector, SELECTOR_MAX);
	for (const char *word = args->hosts; *word != '\0'; word += strspn(word, ",")) {
		hosts_selector(word, strcspn(word, ","), &selector);
		word += strcspn(word, ",");
	}
	buf_u8(&selector, 0);
	if (buf_error(&selector) != 0 ||
	    json_object_set_new(record, "selector", json_string((char *)selector.ptr)) != 0)
		code = gov_usage("--hosts: the list is too long, or is not UTF-8");
	else
		hosts = select_hosts(args, (char *)selector.ptr);
	if (code == EXIT_OK && json_array_size(hosts) == 0)
		code = gov_fail("--hosts %s: no host matches; set labels in [host] of govfs.conf "
		    "and reload govfsd", args->hosts);
	json_set_number(record, "copies", MIN(json_array_size(hosts), most_copies));
	if (code == EXIT_OK && args->from != NULL)
		code = stage_backup(args, hosts, record);
	json_decref(hosts);
	buf_fini(&selector);
	return code;
}

/* One commit, so the link never exists without its record. */
static int
commit_record(const struct partition_args *args, const json_t *record)
{
	json_t *file = table_write(args->name, NULL, "record", record), *reply;
	json_t *changes = table_add_directories(json_array(), args->name);
	int code;

	json_object_set_new(file, "if_rev", json_integer(0));
	json_array_append_new(changes, file);
	json_array_append_new(changes, table_link(args->name));
	reply = gov_call(args->root, table_request(changes));
	code = gov_fail_reply(args->name, reply);
	json_decref(reply);
	return code;
}

/* Has every reachable host joined or left, and does each count as many voters as it should? */
static bool
is_started(const json_t *partition)
{
	long long fewest_voters = LIMIT_VOTERS;
	unsigned n_up = 0;
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(partition, "hosts"), i, host) {
		long long n_voters = gov_int(json_object_get(host, "report"), "voters");

		if (!field_flag(host, "selected") && !field_is(host, "role", ""))
			return false;
		if (!field_flag(host, "selected") || field_is(host, "state", "unreachable"))
			continue;
		if (!field_is(host, "state", "up"))
			return false;
		n_up++;
		if (n_voters < fewest_voters)
			fewest_voters = n_voters;
	}
	return field_is(partition, "state", "ready") && n_up > 0 &&
	    fewest_voters >= roles_voters(n_up, 0);
}

static void
note_missing_hosts(const json_t *partition)
{
	json_t *host, *skipped = json_array();
	size_t i;

	json_array_foreach(json_object_get(partition, "hosts"), i, host) {
		const char *problem = gov_str(host, "problem");

		if (!field_flag(host, "selected"))
			gov_note("%s may still have a copy", gov_str(host, "host"));
		else if (field_flag(host, "departed"))
			json_array_append(skipped, json_object_get(host, "host"));
		else if (!field_is(host, "state", "up"))
			gov_note("%s has not joined yet: %s", gov_str(host, "host"),
			    *problem != '\0' ? problem : "check that govfs-partitions runs there");
	}
	hosts_note_skipped(gov_str(partition, "name"), skipped);
	json_decref(skipped);
}

static int
report_outcome(const struct partition_args *args, const json_t *partition)
{
	note_missing_hosts(partition);
	if (!is_started(partition) && field_is(partition, "state", "ready"))
		return gov_fail("timed out: the partition %s does not run on exactly the selected "
		    "hosts yet. They keep trying; see 'gov partition list'", args->name);
	if (!is_started(partition))
		return gov_fail("timed out: the partition %s has not started. The hosts keep "
		    "trying; follow them with 'gov partition list', or give up with 'gov partition "
		    "delete %s'", args->name, args->name);
	if (!gov_json_enabled())
		printf("partition %s is ready at %s/%s\n", args->name, args->root->mount,
		    args->name);
	return gov_json_done(EXIT_OK);
}

static int
wait_until_started(const struct partition_args *args, const char *id)
{
	uint64_t deadline_ns = clock_now_ns() + args->timeout_s * NS_PER_S;
	json_t *partition = NULL;
	unsigned settled_ms = 0;
	int code;

	do {
		json_t *list;

		(void)poll(NULL, 0, TABLE_POLL_MS);
		list = table_fetch(args->root);
		if (list == NULL)
			continue;
		json_decref(partition);
		partition = json_incref(list_find(list, "name", args->name));
		json_decref(list);
		if (!partition_has_id(partition, id) || field_is(partition, "state", "deleting")) {
			json_decref(partition);
			return gov_fail("the partition %s was deleted meanwhile", args->name);
		}
		settled_ms = is_started(partition) ? settled_ms + TABLE_POLL_MS : 0;
	} while (settled_ms < SETTLE_MS && clock_now_ns() < deadline_ns &&
	    (settled_ms == 0 || !field_is(partition, "health", "ok")));
	code = report_outcome(args, partition);
	json_decref(partition);
	return code;
}

int
partition_create(const struct partition_args *args)
{
	uint8_t random[16];
	char id[2 * sizeof(random) + 1];
	json_t *list, *record;
	uint64_t rev;
	int code;

	if (getrandom(random, sizeof(random), 0) != sizeof(random))
		return gov_fail("getrandom: %s", strerror(errno));
	list = table_fetch_current(args->root, "create");
	if (list == NULL)
		return EXIT_FAILED;
	(void)gov_sync(args->root, &rev); /* names and labels are read through the mount */
	hex_print(random, sizeof(random), id);
	record = json_pack("{s:s, s:s}", "id", id, "state", "creating");
	code = check_name(args, list);
	if (code == EXIT_OK)
		code = set_port(args, list, record);
	if (code == EXIT_OK)
		code = set_hosts(args, PARTITION_REDUNDANT, record);
	if (code == EXIT_OK)
		code = commit_record(args, record);
	json_decref(record);
	json_decref(list);
	return code == EXIT_OK ? wait_until_started(args, id) : code;
}

static int
commit_selector(const struct partition_args *args, const json_t *partition, json_t *fields)
{
	const long long copies = gov_int(partition, "copies");
	int code = set_hosts(args, (size_t)MAX(copies, PARTITION_REDUNDANT), fields);
	json_t *reply;

	if (code != EXIT_OK)
		return code;
	/* This lets hosts leave that have not been selected since a restore; see begin_report(). */
	json_set_text(fields, "set_in", gov_str(partition, "root_id"));
	if (gov_int(fields, "copies") < copies) {
		gov_note("this shrinks the partition %s from %lld copies to %lld", args->name,
		    copies, gov_int(fields, "copies"));
		if (!host_is_confirmed(args->yes))
			return EXIT_FAILED;
	}
	reply = gov_call(args->root, table_request(json_pack("[o]",
	    table_update_record(partition, json_incref(fields)))));
	code = gov_fail_reply(args->name, reply);
	json_decref(reply);
	return code;
}

int
partition_set(const struct partition_args *args)
{
	json_t *fields, *list = table_fetch_current(args->root, "change");
	const json_t *partition = list_find(list, "name", args->name);
	uint64_t rev;
	int code;

	if (list == NULL)
		return EXIT_FAILED;
	(void)gov_sync(args->root, &rev);
	fields = json_object();
	code = field_is(partition, "state", "ready") ? commit_selector(args, partition, fields) :
	    gov_fail("no partition %s is ready; see 'gov partition list'", args->name);
	if (code == EXIT_OK)
		code = wait_until_started(args,
		    gov_str(json_object_get(partition, "record"), "id"));
	json_decref(fields);
	json_decref(list);
	return code;
}

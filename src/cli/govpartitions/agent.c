/*
 * agent.c: gov partition --serve: keeps this host's instances in line with the partition table.
 *
 * Each round starts from the table and the local files, so the agent can be killed at any point.
 * It erases data for two reasons only: the partition with the instance's ID was deleted, or the
 * partition's own cluster has removed this host.  A record that is missing or outdated, as after a
 * restore of the root, is published again from this host's copy of it.
 */
#include "config.h"

#include "govpartitions/agent.h"

#include <sys/file.h>
#include <sys/wait.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/import.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/identity.h"
#include "base/setup.h"
#include "base/json.h"
#include "govpartitions/govpartitions.h"

enum {
	IDLE_MS = 1000,	 /* between rounds; TABLE_POLL_MS for BUSY_S after the table has changed */
	BUSY_S = 3,
	RETRY_S = 5,	 /* after a failed init or join */
	RESPAWN_S = 1,
	STARTUP_S = 20,	 /* until a new daemon that accepts no writes is a problem */
	REMOVED_S = 10,	 /* a new member can briefly take itself for removed */
	HEARTBEAT_S = 10, /* between refreshes of alive/HOST */
	TASKS_MAX = 4 * LIMIT_PARTITIONS,
};

/* The work on one partition.  None of this has to survive a restart. */
struct task {
	char name[LIMIT_PARTITION_NAME + 1]; /* "": unused */
	int presence;			     /* the open file agents/HOST, or -1 */
	uint64_t retry_ns, respawn_ns;	     /* not before then */
	uint64_t heartbeat_ns;		     /* likewise */
	uint64_t set_up_ns;		     /* of the init or join; 0: it has been up since */
	uint64_t removed_ns;		     /* since when the daemon says so; 0: it does not */
	char setup_error[WHY_BYTES], logged[WHY_BYTES];
	struct manager manager;

	/* Of this round. */
	const struct agent *agent;
	struct instance instance;
	const json_t *partition; /* NULL: not in the table, or the table is unavailable */
	const json_t *self;	 /* this host's entry there, or NULL */
	json_t *report;		 /* to be written; NULL: this host has no part in the partition */
	bool used_token;
	char problem[WHY_BYTES];
};

bool
agent_commit(const struct agent *a, json_t *changes, char ret_why[WHY_BYTES])
{
	json_t *reply = ask_quietly(&a->root, table_request(changes), ret_why);
	bool committed = reply != NULL;

	json_decref(reply);
	return committed;
}

static bool
is_held_back(const struct task *t)
{
	return gov_int(t->self, "standing") > votes_preferred_standing(t->partition);
}

/*
 * "root" is the last root cluster in which this host was selected, or in which an operator set the
 * selector.  Only there is a missing label an order to leave: a restored root has no labels.
 */
static json_t *
begin_report(const struct task *t)
{
	const json_t *previous = json_object_get(t->self, "report");
	const char *root_id = t->agent->root_id;
	const bool is_decided = field_flag(t->self, "selected") ||
	    field_is(json_object_get(t->partition, "record"), "set_in", root_id);

	return json_pack("{s:s, s:s, s:s, s:b, s:b}",
	    "root", is_decided ? root_id : gov_str(previous, "root"), "seen_in", root_id,
	    "host_id", gov_str(t->agent->status, "id"),
	    "held_back", is_held_back(t) || field_flag(previous, "held_back"),
	    "disposable", gov_int(t->self, "standing") == STANDING_DISPOSABLE);
}

static void
set_state(struct task *t, const char *state)
{
	if (t->report == NULL)
		t->report = begin_report(t);
	json_set_text(t->report, "state", state);
}

/* After a conflict with another host, the next round reads the table again. */
static bool
try_commit(const struct task *t, json_t *changes)
{
	char why[WHY_BYTES];

	return agent_commit(t->agent, changes, why);
}

static void
update_record(struct task *t, const char *key, const char *value)
{
	(void)try_commit(t, json_pack("[o]",
	    table_update_record(t->partition, json_pack("{s:s}", key, value))));
}

static void
erase_instance(struct task *t, bool may_return, const char *reason)
{
	if (may_return ? instance_leave(&t->instance, t->problem) :
	    instance_erase(&t->instance, t->problem))
		gov_note("partition %s: erased this host's copy, because %s", t->name, reason);
	else
		set_state(t, "failed");
	t->removed_ns = 0;
	t->setup_error[0] = '\0';
}

/* ---- before this host is a member ---- */

static bool
prepare_instance(struct task *t)
{
	static struct conf conf;
	const json_t *status = t->agent->status;
	char member[17];

	if (conf_load(t->agent->root_conf, &conf, t->problem, sizeof(t->problem)) != 0 ||
	    !instance_prepare(&t->instance, &(const struct instance_settings){
	    .id = gov_str(json_object_get(t->partition, "record"), "id"),
	    .host = gov_str(status, "name"), .root_address = gov_str(t->self, "address"),
	    .root_mount = gov_str(status, "root"), .root_conf = &conf,
	    .port = (unsigned)gov_int(t->partition, "port")}, member, t->problem))
		return false;
	json_set_text(t->report, "member", member);
	return true;
}

/* The condition keeps a host with an outdated table from starting a second cluster. */
static bool
found_partition(struct task *t)
{
	return agent_commit(t->agent, json_pack("[o, o]", table_require_record(t->partition),
	    table_write(t->name, "hosts", gov_str(t->self, "host"), t->report)), t->setup_error) &&
	    instance_found(&t->instance, field_flag(json_object_get(t->partition, "record"),
		"restore"), t->setup_error);
}

static bool
join_partition(struct task *t)
{
	char token[INVITE_TEXT_BYTES];

	t->used_token = true;
	return membership_open_token(t->agent, gov_str(t->self, "token"), token, t->setup_error) &&
	    instance_join(&t->instance, token, t->setup_error);
}

/* The founder is the first voter. */
static bool
has_better_founder(const struct task *t)
{
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(t->partition, "hosts"), i, host) {
		if (gov_int(host, "standing") < gov_int(t->self, "standing") &&
		    host_is_arriving(host))
			return true;
	}
	return false;
}

static void
set_up_instance(struct task *t)
{
	const char *founder = gov_str(json_object_get(t->partition, "record"), "founder");
	const bool is_new = field_is(t->partition, "state", "creating");
	const bool founds = is_new && field_is(t->self, "host", founder);

	set_state(t, "joining");
	if (!prepare_instance(t))
		return;
	snprintf(t->problem, sizeof(t->problem), "%s", t->setup_error);
	/* gov partition delete relies on the report being there before any data is. */
	if (json_object_get(t->self, "report") == NULL || clock_now_ns() < t->retry_ns)
		return;
	if (is_new && *founder == '\0' && !has_better_founder(t))
		update_record(t, "founder", gov_str(t->self, "host"));
	if (!founds && json_object_get(t->self, "token") == NULL)
		return;
	if (founds ? found_partition(t) : join_partition(t)) {
		gov_note("partition %s: this host has %s it", t->name,
		    founds ? "created" : "joined");
		t->setup_error[0] = '\0';
		t->set_up_ns = clock_now_ns();
		set_state(t, "starting");
	} else {
		t->retry_ns = clock_now_ns() + RETRY_S * NS_PER_S;
	}
	snprintf(t->problem, sizeof(t->problem), "%s", t->setup_error);
}

/* ---- while it is a member ---- */

/* Only the code: its text changes often, and load on a partition must not write to the root. */
static void
report_alarm(struct task *t, const struct gov_place *daemon)
{
	json_t *alarm, *health = gov_try(daemon, json_pack("{s:s}", "request", "health"));
	size_t i;

	json_array_foreach(json_object_get(health, "findings"), i, alarm) {
		if (field_is(alarm, "code", "lagging") || field_is(alarm, "code", "no-leader"))
			continue;
		/* As partition-degraded, these would roll back the root's rollouts. */
		if (field_is(alarm, "code", "fleet-lost") ||
		    field_is(alarm, "code", "not-listening"))
			continue;
		snprintf(t->problem, sizeof(t->problem), "the partition has the alarm %s%s%s",
		    gov_str(alarm, "code"), field_is(alarm, "host", "") ? "" : " for ",
		    gov_str(alarm, "host"));
		break;
	}
	json_decref(health);
}

static void
report_not_writable(struct task *t, const char *state, const char *problem)
{
	if (t->set_up_ns != 0 && clock_now_ns() < t->set_up_ns + STARTUP_S * NS_PER_S) {
		set_state(t, "starting");
		return;
	}
	set_state(t, state);
	if (t->problem[0] == '\0')
		snprintf(t->problem, sizeof(t->problem), "%s", problem);
}

/* Only the manager changes roles.  The flag tells it that it has one to restore (votes.c). */
static void
report_restored_role(struct task *t, const struct gov_place *daemon, const json_t *status)
{
	const json_t *member;
	json_t *reply;

	if (!field_flag(t->report, "held_back") || is_held_back(t))
		return;
	reply = gov_try(daemon, json_pack("{s:s}", "request", "hosts"));
	member = list_find(json_object_get(reply, "hosts"), "id", gov_str(status, "id"));
	if (member != NULL && !field_is(member, "part", "observer") &&
	    !field_is(member, "why", "drained"))
		json_object_set_new(t->report, "held_back", json_false());
	json_decref(reply);
}

static void
report_daemon(struct task *t, const struct gov_place *daemon, const json_t *status)
{
	const bool was_up = field_is(t->self, "state", "up");
	const bool is_electing = was_up && field_is(status, "health", "suspended");

	if (!is_electing && !field_flag(status, "writable")) {
		report_not_writable(t, "read-only", "the partition accepts no writes there");
	} else if (!was_up && !instance_is_mounted(&t->instance)) {
		report_not_writable(t, "down", "the partition is not mounted there");
	} else {
		t->set_up_ns = 0;
		set_state(t, "up");
		report_alarm(t, daemon);
		report_restored_role(t, daemon, status);
	}
	json_set_text(t->report, "role", gov_str(status, "role"));
	json_set_text(t->report, "leader", gov_str(status, "leader"));
	json_set_number(t->report, "voters", (uint64_t)gov_int(status, "voters"));
	json_object_set_new(t->report, "disk_trouble", json_boolean(
	    !field_is(status, "disk", "") && !field_flag(status, "disk_is_fine")));
	json_object_set_new(t->report, "backup", json_boolean(
	    json_object_get(status, "backup_rev") != NULL ||
	    json_is_object(json_object_get(status, "archive"))));
}

/* A fenced cluster also says "removed", but may hold the only copy of recent changes. */
static bool
was_removed(struct task *t, const json_t *status)
{
	if (!field_flag(status, "removed") || field_is(status, "role", "fenced")) {
		t->removed_ns = 0;
		return false;
	}
	if (t->removed_ns == 0)
		t->removed_ns = clock_now_ns();
	return (t->self != NULL && !field_flag(t->self, "selected")) ||
	    clock_now_ns() > t->removed_ns + REMOVED_S * NS_PER_S;
}

static void
maintain_partition(struct task *t, const json_t *status)
{
	char why[WHY_BYTES];

	if (field_flag(t->partition, "lacks_link"))
		(void)try_commit(t, json_pack("[o, o]", table_require_record(t->partition),
		    table_link(t->name)));
	if (field_is(t->partition, "state", "creating"))
		update_record(t, "state", "ready");
	else if (!membership_manage(t->agent, &t->instance, t->partition, status, &t->manager, why))
		snprintf(t->problem, sizeof(t->problem), "%s", why);
}

/* "": the daemon has no mount, or not yet at its final place. */
static const char *
mount_in(const json_t *status)
{
	const char *mount = gov_str(status, "root");

	return field_is(status, "mountpoint", mount) ? mount : "";
}

/* The link is relative to the root's mount point, which an operator can move. */
static void
follow_root_mount(struct task *t, const json_t *status)
{
	const char *root_mount = mount_in(t->agent->status), *mount = mount_in(status);

	if (*root_mount == '\0' || *mount == '\0' ||
	    instance_is_linked(&t->instance, root_mount, mount))
		return;
	if (instance_move_mount(&t->instance, root_mount, mount, t->problem)) {
		gov_note("partition %s: moved its mount from %s, next to %s", t->name, mount,
		    root_mount);
		t->set_up_ns = clock_now_ns();
		set_state(t, "starting");
	}
}

static void
run_instance(struct task *t, bool is_current)
{
	const struct gov_place daemon = {.control = t->instance.control};
	json_t *status = gov_try(&daemon, json_pack("{s:s}", "request", "status"));

	if (status == NULL) {
		if (clock_now_ns() >= t->respawn_ns) {
			(void)instance_start(&t->instance, t->problem);
			t->respawn_ns = clock_now_ns() + RESPAWN_S * NS_PER_S;
		}
		report_not_writable(t, "down", "the partition's govfsd is not running there");
		json_object_set(t->report, "backup",
		    json_object_get(json_object_get(t->self, "report"), "backup"));
	} else if (was_removed(t, status)) {
		erase_instance(t, true, "the partition has removed this host");
	} else {
		report_daemon(t, &daemon, status);
		if (is_current)
			follow_root_mount(t, status);
	}
	if (is_current && field_is(t->report, "state", "up"))
		maintain_partition(t, status);
	json_decref(status);
}

/* ---- this host's copy of the record ---- */

/* False: the table's record was outdated, so nothing may be decided from it. */
static bool
synchronize_record(struct task *t)
{
	const json_t *listed = json_object_get(t->partition, "record");
	json_t *own = instance_load_record(&t->instance);
	const bool is_outdated = field_is(own, "id", t->instance.id) &&
	    gov_int(own, "version") > gov_int(listed, "version");

	if (is_outdated)
		(void)agent_commit(t->agent,
		    json_pack("[o]", table_replace_record(t->partition, own)), t->problem);
	else if (!json_equal(own, listed))
		(void)instance_save_record(&t->instance, listed, t->problem);
	json_decref(own);
	return !is_outdated;
}

/*
 * The table has no record, or that of another partition with this name.  Publishing needs the
 * partition's quorum: a lone copy may have missed a deletion whose tombstone was lost too.
 */
static void
report_unlisted(struct task *t, bool may_publish)
{
	const bool is_vacant = field_is(t->partition, "state", PARTITION_UNLISTED);
	json_t *own = instance_load_record(&t->instance);
	const bool is_successor = field_is(t->partition, "health", "down") &&
	    gov_int(own, "version") > gov_int(json_object_get(t->partition, "record"), "version");
	const bool is_published = may_publish && (is_vacant || is_successor) &&
	    field_is(t->report, "state", "up") && field_is(own, "id", t->instance.id) &&
	    try_commit(t, json_pack("[o]", table_replace_record(t->partition, own)));

	json_decref(own);
	if (is_published) {
		gov_note("partition %s: published its record again", t->name);
		return;
	}
	/* What is here is not the partition in the table, and must not be reported as that. */
	json_decref(t->report);
	t->report = NULL;
	set_state(t, "failed");
	snprintf(t->problem, sizeof(t->problem), "%.150s holds a cluster that is not in the "
	    "partition table, and is kept; see docs/partitions.md", t->instance.state);
}

/* ---- each round ---- */

static void
close_presence(struct task *t)
{
	if (t->presence != -1)
		close(t->presence);
	t->presence = -1;
}

static bool
locate_own_file(const struct task *t, const char *dir, char ret[PATH_MAX])
{
	return snprintf(ret, PATH_MAX, "%s/" PARTITION_TABLE "/%s/%s/%s",
	    gov_str(t->agent->status, "root"), t->name, dir, gov_str(t->agent->status, "name")) <
	    PATH_MAX;
}

static int
open_own_file(const struct task *t, const char *dir)
{
	char path[PATH_MAX];

	return locate_own_file(t, dir, path) ?
	    open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644) : -1;
}

/* A refresh is no Raft entry.  Unlike an open for writing, it also works during a freeze. */
static bool
send_heartbeat(struct task *t)
{
	char path[PATH_MAX];
	int fd;

	t->heartbeat_ns = clock_now_ns() + HEARTBEAT_S * NS_PER_S;
	if (locate_own_file(t, "alive", path) &&
	    utimensat(AT_FDCWD, path, NULL, AT_SYMLINK_NOFOLLOW) == 0)
		return true;
	fd = open_own_file(t, "alive");
	return fd != -1 && close(fd) == 0;
}

/* A restore omits directories of ephemeral files, and an operator can remove any of them. */
static void
repair_directories(const struct task *t)
{
	(void)try_commit(t, table_add_directories(t->partition == NULL ? json_array() :
	    json_pack("[o]", table_require_record(t->partition)), t->name));
}

/* agents/HOST disappears when this process ends, or when the root loses this host's session. */
static void
open_presence(struct task *t)
{
	if (t->presence != -1 && field_flag(t->self, "agent")) {
		if (clock_now_ns() >= t->heartbeat_ns)
			(void)send_heartbeat(t);
		return;
	}
	close_presence(t);
	t->presence = open_own_file(t, "agents");
	if (t->presence == -1 || fsync(t->presence) != 0 || !send_heartbeat(t)) {
		close_presence(t);
		repair_directories(t);
	}
}

/* Writes only what has changed.  Without the presence file, nobody trusts an outdated report. */
static void
publish_report(struct task *t)
{
	const json_t *published = json_object_get(t->self, "report");
	const char *host = gov_str(t->agent->status, "name");
	json_t *changes = json_array();
	char why[WHY_BYTES];
	bool is_published;

	if (t->report != NULL) {
		json_set_text(t->report, "problem", t->problem);
		json_set_text(t->report, "name", instance_host_name(&t->instance));
	}
	/* gov partition delete relies on these reports, so they must belong to its record. */
	if (t->partition != NULL && t->report != NULL && (published == NULL ||
	    field_is(t->report, "state", PARTITION_ERASED) !=
	    field_is(published, "state", PARTITION_ERASED)))
		json_array_append_new(changes, table_require_record(t->partition));
	if (t->report != NULL && published == NULL)
		table_add_directories(changes, t->name);
	if (t->report != NULL && !json_equal(t->report, published))
		json_array_append_new(changes, table_write(t->name, "hosts", host, t->report));
	if (t->report == NULL && published != NULL)
		json_array_append_new(changes, table_delete(t->name, "hosts", host));
	if (json_object_get(t->self, "token") != NULL &&
	    (t->used_token || !field_is(t->report, "state", "joining")))
		json_array_append_new(changes, table_delete(t->name, "tokens", host));
	is_published = json_array_size(changes) == 0 ||
	    agent_commit(t->agent, json_incref(changes), why);
	json_decref(changes);
	if (!is_published) {
		snprintf(t->problem, sizeof(t->problem), "cannot write the report: %.250s", why);
		repair_directories(t);
	}
	if (is_published && t->report != NULL)
		open_presence(t);
	else
		close_presence(t);
}

/* A host that has left keeps its settings, also while the record is missing. */
static void
reconcile_without_data(struct task *t)
{
	struct instance *in = &t->instance;

	if (!field_is(t->partition, "state", "creating") &&
	    !field_is(t->partition, "state", "ready"))
		return;
	if (in->id[0] != '\0' && !partition_has_id(t->partition, in->id))
		erase_instance(t, false, "it is empty, and another partition has its name");
	else if (field_flag(t->self, "selected"))
		set_up_instance(t);
	else if (!instance_clear_link_target(in, gov_str(t->agent->status, "root"), t->problem))
		set_state(t, "failed");
}

/* False: this round has nothing to report. */
static bool
reconcile_instance(struct task *t)
{
	struct instance *in = &t->instance;
	const bool is_marked = in->id[0] != '\0', has_data = instance_has_identity(in);
	const bool is_current = partition_has_id(t->partition, in->id);
	const bool is_deleting = field_is(t->partition, "state", "deleting");
	const bool is_unlisted = is_marked && !is_current && t->agent->partitions != NULL;
	const int tombstone = is_unlisted ? table_has_tombstone(&t->agent->root, in->id) : 0;
	bool is_outdated = false;

	if (strcmp(in->id, INSTANCE_ERASING) == 0) {
		erase_instance(t, false, "an earlier attempt was interrupted");
	} else if ((is_current && is_deleting) || tombstone > 0) {
		erase_instance(t, false, "the partition was deleted");
	} else if (is_marked && in->is_leaving) {
		erase_instance(t, true, "an earlier attempt was interrupted");
	} else {
		is_outdated = is_current && !synchronize_record(t);
		if (is_marked && has_data)
			run_instance(t, is_current && !is_outdated);
		else if (!has_data && !is_outdated)
			reconcile_without_data(t);
		if (has_data && (is_unlisted || (!is_marked && field_flag(t->self, "selected"))))
			report_unlisted(t, is_unlisted && tombstone == 0);
	}
	if (is_deleting && t->self != NULL && t->report == NULL && !instance_has_identity(in))
		set_state(t, PARTITION_ERASED);
	return !is_outdated && t->agent->partitions != NULL;
}

static void
run_task(struct task *t, const struct agent *a)
{
	int err;

	t->agent = a;
	t->partition = list_find(a->partitions, "name", t->name);
	t->self = partition_host(t->partition, gov_str(a->status, "name"));
	t->report = NULL;
	t->used_token = false;
	t->problem[0] = '\0';
	instance_init(&t->instance, &a->layout, t->name);
	/* An interrupted gov recover must not look like a host without data. */
	err = t->instance.id[0] != '\0' ? setup_settle(t->instance.state) : 0;
	if (t->instance.id[0] != '\0' && !instance_resume(&t->instance))
		return;
	if (err != 0)
		snprintf(t->problem, sizeof(t->problem), "cannot finish replacing its state: %s",
		    setup_strerror(err));
	if (err == 0 && reconcile_instance(t))
		publish_report(t);
	else
		close_presence(t);
	if (t->problem[0] != '\0' && strcmp(t->problem, t->logged) != 0)
		gov_note("partition %s: %s", t->name, t->problem);
	memcpy(t->logged, t->problem, sizeof(t->logged));
	if (t->report == NULL && t->instance.id[0] == '\0')
		t->name[0] = '\0';
	json_decref(t->report);
}

static void
add_task(struct task tasks[TASKS_MAX], struct slice name)
{
	struct task *unused = NULL;

	for (struct task *t = tasks; t < tasks + TASKS_MAX; t++) {
		if (slice_eq(slice_str(t->name), name))
			return;
		if (unused == NULL && t->name[0] == '\0')
			unused = t;
	}
	if (unused == NULL || !partition_name_is_valid(name))
		return;
	*unused = (struct task){.presence = -1};
	memcpy(unused->name, name.ptr, name.len);
}

/* Local instances keep running while the root cluster is unavailable. */
static void
find_tasks(const struct agent *a, struct task tasks[TASKS_MAX])
{
	DIR *dir = opendir(a->layout.states);
	const struct dirent *entry;
	json_t *partition;
	size_t i;

	while (dir != NULL && (entry = readdir(dir)) != NULL) {
		const char *dot = strchr(entry->d_name, '.');

		if (dot != NULL && strcmp(dot, INSTANCE_MARK) == 0)
			add_task(tasks, slice_of(entry->d_name, (size_t)(dot - entry->d_name)));
	}
	if (dir != NULL)
		closedir(dir);
	json_array_foreach(a->partitions, i, partition)
		add_task(tasks, slice_str(gov_str(partition, "name")));
}

/* The table may be incomplete until the root has imported its backup. */
static bool
is_importing(const struct agent *a)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" IMPORT_NAME, a->root_state);
	return access(path, F_OK) == 0;
}

/* The cluster time differs in every reply. */
static bool
is_same_table(json_t *previous, const json_t *current)
{
	json_t *partition;
	size_t i;

	json_array_foreach(previous, i, partition)
		json_object_set(partition, "time_ms",
		    json_object_get(json_array_get(current, i), "time_ms"));
	return json_equal(previous, current);
}

/* True if the table differs from that of the last round. */
static bool
fetch_table(struct agent *a)
{
	json_t *previous = a->partitions;
	struct identity identity;
	bool changed;

	json_decref(a->status);
	a->status = gov_try(&a->root, json_pack("{s:s}", "request", "status"));
	a->partitions = NULL;
	if (field_flag(a->status, "writable") && !is_importing(a) &&
	    identity_load(a->root_state, &identity) == 0) {
		hex_print(identity.cluster, sizeof(identity.cluster), a->root_id);
		a->partitions = table_fetch(&a->root);
	}
	changed = a->partitions != NULL && !is_same_table(previous, a->partitions);
	json_decref(previous);
	return changed;
}

static void __attribute__((noreturn))
run_rounds(struct agent *a)
{
	static struct task tasks[TASKS_MAX];
	uint64_t busy_until_ns = 0;

	for (;;) {
		while (waitpid(-1, NULL, WNOHANG) > 0)
			continue;
		if (fetch_table(a))
			busy_until_ns = clock_now_ns() + BUSY_S * NS_PER_S;
		find_tasks(a, tasks);
		for (struct task *t = tasks; t < tasks + TASKS_MAX; t++) {
			if (t->name[0] != '\0')
				run_task(t, a);
		}
		(void)poll(NULL, 0, clock_now_ns() < busy_until_ns ? TABLE_POLL_MS : IDLE_MS);
	}
}

int
partitions_serve(const char *conf_path, const char *state)
{
	static struct conf conf;
	static struct agent agent;
	static char control[PATH_MAX + 16];
	char why[512];
	int lock;

	if (geteuid() != 0)
		return gov_fail("--serve must run as root");
	if (conf_load(conf_path, &conf, why, sizeof(why)) != 0)
		return gov_fail("%s", why);
	agent.root_conf = conf_path;
	agent.root_state = state != NULL ? state : conf.state;
	snprintf(control, sizeof(control), "%s/control", agent.root_state);
	agent.root.control = control;
	layout_init(&agent.layout, conf_path != NULL ? conf_path : "", agent.root_state);
	umask(022);
	(void)mkdir(agent.layout.states, 0755);
	lock = open(agent.layout.states, O_DIRECTORY | O_CLOEXEC);
	if (lock == -1 || flock(lock, LOCK_EX | LOCK_NB) != 0)
		return gov_fail("%s: %s", agent.layout.states, errno == EWOULDBLOCK ?
		    "another agent is running for this host" : strerror(errno));
	gov_note("following the partition table; partitions are stored in %s", agent.layout.states);
	run_rounds(&agent);
}

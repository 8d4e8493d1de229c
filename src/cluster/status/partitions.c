/*
 * partitions.c: see partitions.h.
 */
#include "config.h"

#include "status/partitions.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/hex.h"
#include "rules/labels.h"
#include "rules/partitions.h"
#include "status/monitor_internal.h"
#include "tree/fleet.h"

/* How long a creation or deletion may take before it counts as interrupted. */
#define UNFINISHED_S 60
/* How long the selected hosts have to notice a new partition. */
#define NOTICE_S 10
/* How long a disposable host has to start its agent. */
#define BOOT_S 60
/* How long a departed voter may keep its vote. */
#define REBOOT_S 600

struct partition {
	const struct survey *survey;
	bool internal;
	char name[LIMIT_PARTITION_NAME + 1];
	uint64_t reports, tokens, agents, alive; /* inodes of those directories; 0: missing */
	json_t *record;
	struct attr record_attr;

	/* What the hosts add up to. */
	json_t *hosts, *former_hosts;
	unsigned n_selected, n_current, n_writable, n_without_agent;
	bool has_backup;
	char leader[64];
	char problem[400]; /* the first one */
};

static const char *
text_at(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != NULL ? text : "";
}

/* Agents run as root and obey the table, so files that another user can write are ignored. */
static bool
lookup_trusted(struct store_txn *txn, uint64_t dir, const char *name, struct attr *ret)
{
	return dir != 0 && tree_lookup(txn, dir, slice_str(name), ret) && ret->uid == 0 &&
	    (ret->mode & (S_IWGRP | S_IWOTH)) == 0;
}

static uint64_t
trusted_inode(struct store_txn *txn, uint64_t dir, const char *name)
{
	struct attr attr;

	return lookup_trusted(txn, dir, name, &attr) ? attr.ino : 0;
}

/* NULL: the file is missing or is no JSON object. */
static json_t *
load_object(struct store_txn *txn, uint64_t ino)
{
	struct slice text = ino != 0 ? tree_content(txn, ino) : SLICE_EMPTY;
	json_t *object = NULL;

	if (text.len != 0 && text.len <= LIMIT_PARTITION_FILE)
		object = json_loadb(text.ptr, text.len, 0, NULL);
	if (json_is_object(object))
		return object;
	json_decref(object);
	return NULL;
}

static bool
is_older_than(const struct partition *p, uint64_t seconds)
{
	return p->survey->time_ns > p->record_attr.ctime_ns + seconds * NS_PER_S;
}

static bool
is_host_selected(const struct partition *p, const struct host_row *h, bool has_report)
{
	struct labelled host = {.name = slice_str(h->name)};
	char path[128];
	uint64_t ino;

	snprintf(path, sizeof(path), "nodes/%s/labels", h->name);
	ino = tree_lookup_path(p->survey->txn, slice_str(path));
	/* A host that has not published its labels yet must not lose its data for that. */
	if (ino == 0 && has_report)
		return true;
	if (ino != 0)
		host.labels = tree_content(p->survey->txn, ino);
	return labels_select(&host, slice_str(text_at(p->record, "selector")));
}

static void
note_problem(struct partition *p, const char *host, const char *problem)
{
	if (p->problem[0] == '\0' && *problem != '\0')
		snprintf(p->problem, sizeof(p->problem), "%s: %.300s", host, problem);
}

static void
count_current_report(struct partition *p, const char *host, const json_t *report)
{
	p->n_current++;
	note_problem(p, host, text_at(report, "problem"));
	if (strcmp(text_at(report, "state"), "up") != 0)
		return;
	p->n_writable++;
	if (p->leader[0] == '\0' || strcmp(text_at(report, "role"), "leader") == 0)
		snprintf(p->leader, sizeof(p->leader), "%s", text_at(report, "leader"));
}

static enum standing
standing_of(const struct tree_member *m)
{
	if (m->disposable)
		return STANDING_DISPOSABLE;
	if (m->drains)
		return STANDING_DRAINED;
	return m->observes ? STANDING_OBSERVER : STANDING_VOTER;
}

static void
add_internals(const struct partition *p, const struct host_row *h, json_t *entry)
{
	struct store_txn *txn = p->survey->txn;
	uint64_t token = trusted_inode(txn, p->tokens, h->name);
	struct tree_member member;
	char key[2 * sizeof(member.key) + 1];

	json_set_text(entry, "address", h->address);
	if (tree_member_get(txn, h->id, &member)) {
		hex_print(member.key, sizeof(member.key), key);
		json_set_text(entry, "key", key);
		json_set_number(entry, "standing", standing_of(&member));
		json_object_set_new(entry, "departed",
		    json_boolean(tree_member_has_departed(&member)));
		if (fleet_departed_within(txn, &member, p->survey->time_ns, REBOOT_S))
			json_object_set_new(entry, "may_be_rebooting", json_true());
	}
	if (token != 0 && tree_content(txn, token).len <= LIMIT_PARTITION_FILE)
		json_object_set_new(entry, "token", json_of_text(tree_content(txn, token)));
}

static bool
has_entry(const struct partition *p, uint64_t dir, const char *name)
{
	return dir != 0 && tree_name_ino(p->survey->txn, dir, slice_str(name)) != 0;
}

/* A former host has no part in the partition, but a deletion names it. */
static json_t *
load_report(struct partition *p, const char *name)
{
	struct store_txn *txn = p->survey->txn;
	json_t *report = load_object(txn, trusted_inode(txn, p->reports, name));

	if (strcmp(text_at(report, "state"), PARTITION_FORMER) != 0)
		return report;
	json_array_append_new(p->former_hosts, json_of_text(slice_str(name)));
	json_decref(report);
	return NULL;
}

/* The author of a report under an unknown name may still be in the root cluster. */
static bool
is_renamed(const struct partition *p, const json_t *report)
{
	struct tree_member member;
	uint64_t id;

	return hex_parse_u64(text_at(report, "host_id"), &id) == 0 &&
	    tree_member_get(p->survey->txn, id, &member);
}

/* The heartbeat of an agent outlasts the agent by up to a minute. */
static bool
is_booting_or_stopping(const struct partition *p, const char *name)
{
	struct store_txn *txn = p->survey->txn;
	struct attr since;
	char path[128];

	snprintf(path, sizeof(path), "nodes/%s/since", name);
	return has_entry(p, p->alive, name) ||
	    (tree_node_get(txn, tree_lookup_path(txn, slice_str(path)), &since) &&
	    p->survey->time_ns < since.ctime_ns + BOOT_S * NS_PER_S);
}

/* h is NULL for a host that has a report but is not in the root cluster. */
static void
add_partition_host(struct partition *p, const char *name, const struct host_row *h)
{
	json_t *entry, *report = load_report(p, name);
	bool selected = h != NULL && is_host_selected(p, h, report != NULL);
	bool has_agent = has_entry(p, p->agents, name) && has_entry(p, p->alive, name);
	const char *state, *problem = "";
	struct tree_member member = {0};

	if ((!selected && report == NULL) || (h == NULL && is_renamed(p, report))) {
		json_decref(report);
		return;
	}
	if (h != NULL)
		(void)tree_member_get(p->survey->txn, h->id, &member);
	entry = json_pack("{s:o, s:b}", "host", json_of_text(slice_str(name)), "selected",
	    selected);
	if (strcmp(text_at(report, "state"), PARTITION_ERASED) == 0) {
		state = PARTITION_ERASED;
	} else if (h == NULL) {
		state = "removed";
	} else if (!h->up || tree_member_has_departed(&member)) {
		state = "unreachable";
		problem = member.disposable ? "" : "the host is unreachable";
	} else if (report == NULL && !is_older_than(p, NOTICE_S)) {
		state = "joining";
	} else if (!has_agent || report == NULL) {
		state = "no-agent";
		if (!member.disposable || !is_booting_or_stopping(p, name))
			problem = "govfs-partitions is stopped or hangs there, or cannot write its "
			    "report";
		p->n_without_agent++;
	} else {
		state = text_at(report, "state");
		problem = text_at(report, "problem");
		json_set_text(entry, "role", text_at(report, "role"));
		count_current_report(p, name, report);
	}
	json_set_text(entry, "state", state);
	json_set_text(entry, "problem", problem);
	if (selected || (h != NULL && h->up))
		note_problem(p, name, problem);
	p->n_selected += selected && !tree_member_has_departed(&member);
	p->has_backup |= h != NULL && json_is_true(json_object_get(report, "backup"));
	if (p->internal && report != NULL)
		json_object_set(entry, "report", report);
	if (p->internal && h != NULL) {
		json_object_set_new(entry, "agent", json_boolean(has_agent));
		add_internals(p, h, entry);
	}
	json_array_append_new(p->hosts, entry);
	json_decref(report);
}

/* The order is the same on every host, so all agents agree on which host comes first. */
static void
add_partition_hosts(struct partition *p)
{
	const struct survey *s = p->survey;
	json_t *in_root = json_object();
	char name[LIMIT_NAME + 1] = "";
	struct tree_name entry;
	struct slice next;

	for (unsigned i = 0; s->hosts != NULL && i < s->n_hosts; i++) {
		add_partition_host(p, s->hosts[i].name, &s->hosts[i]);
		json_object_set_new_nocheck(in_root, s->hosts[i].name, json_null());
	}
	for (unsigned n = 0; p->reports != 0 && n < LIMIT_HOSTS &&
	    tree_name_next(s->txn, p->reports, slice_str(name), &next, &entry); n++) {
		name[slice_copy(name, next).len] = '\0';
		if (json_object_get(in_root, name) == NULL)
			add_partition_host(p, name, NULL);
	}
	json_decref(in_root);
}

static bool
has_link(const struct partition *p)
{
	uint64_t ino = tree_lookup_path(p->survey->txn, slice_str(p->name));

	return ino != 0 && partition_is_link(p->name, tree_content(p->survey->txn, ino));
}

/* An old stored record has only the size. */
static json_int_t
recorded_copies(const struct partition *p)
{
	json_int_t copies = json_integer_value(json_object_get(p->record, "copies"));
	json_int_t size = json_integer_value(json_object_get(p->record, "size"));

	return copies > 0 ? copies : MAX(1, MIN(size, PARTITION_REDUNDANT));
}

/* Returns the health, and sets *ret_why unless that is "ok". */
static const char *
judge_partition(const struct partition *p, const char **ret_why)
{
	const char *state = text_at(p->record, "state");
	enum engine_health root = p->survey->st.engine.health;

	*ret_why = p->problem;
	if (p->survey->st.engine.apart || (root != ENGINE_OK && root != ENGINE_SUSPENDED)) {
		*ret_why = "this host cannot reach a quorum of the root cluster";
		return "unknown";
	}
	if (strcmp(state, PARTITION_UNLISTED) == 0)
		return "degraded";
	if (strcmp(state, "ready") != 0 && !is_older_than(p, UNFINISHED_S))
		return "pending";
	if (strcmp(state, "deleting") == 0) {
		*ret_why = "its deletion is unfinished; run 'gov partition delete' again";
		return "degraded";
	}
	if (p->n_current == 0 && p->n_without_agent > 0) {
		if (p->problem[0] == '\0')
			*ret_why = "govfs-partitions runs on none of its hosts";
		return "degraded";
	}
	if (p->n_writable == 0 || strcmp(state, "ready") != 0) {
		if (p->problem[0] == '\0')
			*ret_why = "no host reports that it accepts writes";
		return "down";
	}
	if (!has_link(p))
		*ret_why = "its link in the root tree is missing; move away any file of that name";
	else if (p->problem[0] == '\0' && p->n_selected < recorded_copies(p))
		*ret_why = "its selector matches too few hosts; give more hosts its label, or "
		    "change the selector or shrink it with 'gov partition set'";
	return **ret_why == '\0' ? "ok" : "degraded";
}

/* NULL: the directory holds no record, and no running host has a copy. */
static json_t *
describe_partition(struct partition *p, uint64_t dir)
{
	struct store_txn *txn = p->survey->txn;
	const char *health, *why;
	json_t *result;
	bool is_unlisted;

	if (lookup_trusted(txn, dir, "record", &p->record_attr))
		p->record = load_object(txn, p->record_attr.ino);
	is_unlisted = *text_at(p->record, "id") == '\0';
	if (is_unlisted) {
		json_decref(p->record);
		p->record = json_pack("{s:s}", "state", PARTITION_UNLISTED);
	}
	p->reports = trusted_inode(txn, dir, "hosts");
	p->tokens = trusted_inode(txn, dir, "tokens");
	p->agents = trusted_inode(txn, dir, "agents");
	p->alive = trusted_inode(txn, dir, "alive");
	p->hosts = json_array();
	p->former_hosts = json_array();
	add_partition_hosts(p);
	health = judge_partition(p, &why);
	result = json_pack("{s:s, s:s, s:s, s:s, s:I, s:b, s:o}", "name", p->name,
	    "state", text_at(p->record, "state"), "health", health,
	    "selector", text_at(p->record, "selector"),
	    "port", json_integer_value(json_object_get(p->record, "port")),
	    "backup", p->has_backup, "hosts", p->hosts);
	json_set_text(result, "leader", p->leader);
	json_set_text(result, "problem", why);
	if (p->internal) {
		const struct identity *root = &p->survey->monitor->identity;
		char root_id[2 * sizeof(root->cluster) + 1];

		hex_print(root->cluster, sizeof(root->cluster), root_id);
		json_set_text(result, "root_id", root_id);
		json_object_set(result, "record", p->record);
		json_object_set(result, "former_hosts", p->former_hosts);
		json_set_number(result, "rev", p->record_attr.rev);
		json_set_number(result, "time_ms", p->survey->time_ns / NS_PER_MS);
		json_set_number(result, "copies", (uint64_t)recorded_copies(p));
		json_object_set_new(result, "lacks_link",
		    json_boolean(!has_entry(p, TREE_ROOT, p->name)));
	}
	json_decref(p->former_hosts);
	json_decref(p->record);
	if (!is_unlisted || p->n_current + p->n_without_agent > 0)
		return result;
	json_decref(result);
	return NULL;
}

json_t *
partitions_describe(const struct survey *s, bool internal)
{
	uint64_t table = trusted_inode(s->txn, TREE_ROOT, PARTITION_TABLE);
	char name[LIMIT_NAME + 1] = "";
	json_t *list = json_array();
	struct tree_name entry;
	struct slice next;

	/* Concurrent creations can exceed the limit slightly, and must not hide a partition. */
	for (unsigned n = 0; table != 0 && n < 2 * LIMIT_PARTITIONS &&
	    tree_name_next(s->txn, table, slice_str(name), &next, &entry); n++) {
		struct partition p = {.survey = s, .internal = internal};

		name[slice_copy(name, next).len] = '\0';
		if (!partition_name_is_valid(slice_str(name)))
			continue;
		memcpy(p.name, name, sizeof(p.name));
		(void)json_array_append_new(list,
		    describe_partition(&p, trusted_inode(s->txn, table, name)));
	}
	return list;
}

json_t *
monitor_partitions(struct monitor *m, bool internal)
{
	struct store_txn *txn = store_begin(engine_store(m->engine), STORE_READ);
	bool has_table = trusted_inode(txn, TREE_ROOT, PARTITION_TABLE) != 0;
	struct survey s;
	json_t *list;

	store_abort(txn);
	if (!has_table)
		return json_array();
	survey_begin(&s, m);
	list = partitions_describe(&s, internal);
	survey_end(&s);
	return list;
}

void
partitions_add_to(json_t *object, json_t *list)
{
	if (json_array_size(list) > 0)
		json_object_set(object, "partitions", list);
	json_decref(list);
}

/* Appends the words that direct a quoted command at the partition. */
static void
add_target(struct buf *b, struct slice command, const char *mountpoint, const char *name)
{
	if (memchr(command.ptr, '@', command.len) != NULL)
		return; /* it already names an instance of a unit */
	if (slice_begins(command, "'systemctl ") || slice_begins(command, "'journalctl -u "))
		buf_printf(b, "@%s", name);
	else if (slice_begins(command, "'govfs-archive ") || slice_begins(command, "'gov join") ||
	    slice_begins(command, "'gov init"))
		buf_printf(b, " -c " PARTITION_UNIT_CONFS "/%s.conf", name);
	else if (slice_begins(command, "'gov ") && !slice_begins(command, "'gov help"))
		buf_printf(b, " --mount %s", mountpoint);
}

void
partitions_adapt_remedy(const char *mountpoint, const char *remedy, char ret[REMEDY_BYTES])
{
	const char *name = partition_of_mount(mountpoint), *end;
	struct buf b;

	buf_init(&b, REMEDY_BYTES - 1);
	for (const char *at = remedy; name != NULL && *at != '\0'; at = end) {
		end = strchrnul(at + 1, '\'');
		buf_printf(&b, "%.*s", (int)(end - at), at);
		add_target(&b, slice_of(at, (size_t)(end - at)), mountpoint, name);
	}
	if (name != NULL && buf_error(&b) == 0)
		ret[slice_copy(ret, buf_slice(&b)).len] = '\0';
	else
		snprintf(ret, REMEDY_BYTES, "%s", remedy);
	buf_fini(&b);
}

/*
 * membership.c: makes a partition's members match the hosts that its labels select.
 *
 * A host that is no longer selected stays until the selected hosts have the recorded copies.
 * One agent, the manager, does this for each partition.  Two managers at once are harmless: a token
 * file is created only once, and the partition itself refuses a removal that would cost its quorum.
 */
#include "config.h"

#include <sys/param.h>

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/hex.h"
#include "govpartitions/agent.h"
#include "net/key.h"

enum { TOKEN_LIFETIME_S = 60, REMOVAL_RETRY_S = 30 };
enum { SEALED_BYTES = crypto_box_SEALBYTES + INVITE_TEXT_BYTES };

bool
membership_open_token(const struct agent *a, const char *sealed, char ret[INVITE_TEXT_BYTES],
    char ret_why[WHY_BYTES])
{
	uint8_t box[SEALED_BYTES];
	struct host_key key;
	bool opened = sodium_init() >= 0 && hex_parse(sealed, box, sizeof(box)) == 0 &&
	    host_key_load(a->root_state, &key) == 0 &&
	    crypto_box_seal_open((uint8_t *)ret, box, sizeof(box), key.pair.shown,
		key.pair.secret) == 0;

	sodium_memzero(&key, sizeof(key));
	ret[INVITE_TEXT_BYTES - 1] = '\0';
	if (!opened)
		snprintf(ret_why, WHY_BYTES, "cannot decrypt the join token with this host's key");
	return opened;
}

/* Every host stores the root tree, so only the invited host may be able to read the token. */
static bool
seal_token(const char *token, const char *key_hex, char ret[2 * SEALED_BYTES + 1])
{
	uint8_t signing_key[NOISE_KEY], key[NOISE_KEY], box[SEALED_BYTES];
	char padded[INVITE_TEXT_BYTES] = "";

	snprintf(padded, sizeof(padded), "%s", token);
	if (sodium_init() < 0 || hex_parse(key_hex, signing_key, sizeof(signing_key)) != 0 ||
	    host_key_for_link(signing_key, key) != 0 ||
	    crypto_box_seal(box, (const uint8_t *)padded, sizeof(padded), key) != 0)
		return false;
	hex_print(box, sizeof(box), ret);
	return true;
}

static json_t *
invite_request(const struct round *r, const json_t *host, bool is_substitute)
{
	json_t *request = json_pack("{s:s, s:i, s:i}", "request", "invite", "uses", 1, "expires_s",
	    TOKEN_LIFETIME_S);
	const long long standing = gov_int(host, "standing");

	if (is_substitute || standing <= r->preferred || standing == STANDING_DRAINED)
		return request;
	if (field_flag(json_object_get(host, "report"), "held_back"))
		json_object_set_new(request, standing == STANDING_DISPOSABLE ? "disposable" :
		    "observes", json_true());
	return request;
}

static bool
invite_member(struct round *r, const json_t *host, bool is_substitute)
{
	json_t *reply = ask_quietly(&r->daemon, invite_request(r, host, is_substitute), r->why);
	char sealed[2 * SEALED_BYTES + 1];
	json_t *change, *changes;
	bool is_sealed;

	if (reply == NULL)
		return false;
	is_sealed = seal_token(gov_str(reply, "code"), gov_str(host, "key"), sealed);
	json_decref(reply);
	if (!is_sealed) {
		snprintf(r->why, WHY_BYTES, "%s has no valid public key", gov_str(host, "host"));
		return false;
	}
	change = table_change(gov_str(r->partition, "name"), "tokens", gov_str(host, "host"));
	json_object_update_new(change, json_pack("{s:s, s:s, s:i}", "content", sealed, "mode",
	    "0600", "if_rev", 0));
	changes = table_add_directories(json_pack("[o]", table_require_record(r->partition)),
	    gov_str(r->partition, "name"));
	json_array_append_new(changes, change);
	return agent_commit(r->agent, changes, r->why);
}

static bool
has_state(const json_t *host, const char *state)
{
	return field_flag(host, "selected") && field_is(host, "state", state);
}

/* A host that is renamed in the root cluster keeps its name in the partition. */
const json_t *
round_member(const struct round *r, const json_t *host)
{
	const char *name = gov_str(json_object_get(host, "report"), "name");

	return list_find(r->members, "host", *name != '\0' ? name : gov_str(host, "host"));
}

const json_t *
round_raft_status(const struct round *r, const json_t *member)
{
	return list_find(json_object_get(r->status, "members"), "id", gov_str(member, "id"));
}

bool
round_is_caught_up(const struct round *r, const json_t *raft_status)
{
	return field_flag(raft_status, "alive") && gov_int(raft_status, "applied") >= r->commit;
}

bool
round_set_part(const struct round *r, const char *member, const char *part)
{
	char why[WHY_BYTES];
	json_t *reply = ask_quietly(&r->daemon, json_pack("{s:s, s:s, s:s}", "request", "part",
	    "host", member, "part", part), why);
	const bool is_accepted = reply != NULL;

	json_decref(reply);
	return is_accepted;
}

bool
host_is_arriving(const json_t *host)
{
	return (has_state(host, "joining") || has_state(host, "starting")) &&
	    field_is(host, "problem", "");
}

/* The host has lost its copy, and comes back as a new member with the same name. */
static bool
is_replaced(const struct round *r, const json_t *host, const json_t *member)
{
	const json_t *report = json_object_get(host, "report");

	return has_state(host, "joining") && member != NULL && !field_is(report, "member", "") &&
	    !field_is(report, "member", gov_str(member, "id")) &&
	    !field_flag(round_raft_status(r, member), "alive");
}

/* A host that has not reported since the root was restored was not removed from it, and may have
 * a newer record that selects it. */
static bool
is_unwanted(const struct round *r, const json_t *host)
{
	const json_t *report = json_object_get(host, "report");

	return !field_flag(host, "selected") && (field_is(report, "root", r->agent->root_id) ||
	    field_is(report, "seen_in", r->agent->root_id));
}

/* Is the member caught up, and does it vote or can it take over a vote? */
static bool
is_usable(const struct round *r, const json_t *host, const json_t *member)
{
	const json_t *raft = round_raft_status(r, member);
	const json_t *observer = list_find(json_object_get(r->status, "observers"), "id",
	    gov_str(member, "id"));

	if (gov_int(host, "standing") > r->preferred) /* votes.c promotes it when it is needed */
		return round_is_caught_up(r, raft) || gov_int(observer, "rev") >= r->rev;
	return round_is_caught_up(r, raft) && !field_is(member, "part", "observer") &&
	    !field_is(member, "why", "drained");
}

static long long
count_copies(const struct round *r)
{
	long long n = 0;
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(r->partition, "hosts"), i, host) {
		const json_t *member = has_state(host, "up") ? round_member(r, host) : NULL;

		if (member == NULL || field_flag(json_object_get(host, "report"), "disk_trouble"))
			continue;
		n += is_usable(r, host, member) && !field_is(member, "why", "being removed");
	}
	return n;
}

static bool
is_any_joining(const json_t *hosts)
{
	json_t *host;
	size_t i;

	json_array_foreach(hosts, i, host) {
		if (host_is_arriving(host))
			return true;
	}
	return false;
}

/* A removal from the root cluster is an operator's order, and a missing label may be a typo. */
static bool
may_leave(struct round *r, const json_t *host, long long n_copies)
{
	const bool is_removed = field_is(host, "state", "removed");
	const long long needed = is_removed ? 1 : gov_int(r->partition, "copies");

	if (n_copies < needed) {
		snprintf(r->why, WHY_BYTES, "%.64s is no longer selected, but stays until %lld "
		    "selected hosts are healthy and caught up; correct the labels, or run 'gov "
		    "partition set %.32s --hosts LABEL'", gov_str(host, "host"), needed,
		    gov_str(r->partition, "name"));
		return false;
	}
	if (is_removed || field_is(json_object_get(host, "report"), "root", r->agent->root_id))
		return true;
	snprintf(r->why, WHY_BYTES, "%.64s has not been selected since the root was restored, and "
	    "keeps its copy; put its label back, or run 'gov partition set %.32s --hosts LABEL' to "
	    "let it leave", gov_str(host, "host"), gov_str(r->partition, "name"));
	return false;
}

/* Of two hosts only one votes, and it can leave only after the other has taken over its vote. */
static bool
hand_over_vote(struct round *r, const char *name)
{
	return json_array_size(r->members) == 2 &&
	    !field_is(list_find(r->members, "host", name), "why", "drained") &&
	    round_set_part(r, name, "drains");
}

/* One at a time, because the quorum check of each removal assumes that the others stay. */
static bool
remove_one_member(struct round *r, struct manager *m, long long n_copies)
{
	const json_t *hosts = json_object_get(r->partition, "hosts");
	const bool shrinks = !is_any_joining(hosts);
	char why[WHY_BYTES];
	bool refused = false;
	json_t *host;
	size_t i;

	if (list_find(r->members, "id", m->removing) != NULL &&
	    clock_now_ns() < m->removing_ns + REMOVAL_RETRY_S * NS_PER_S)
		return true;
	json_array_foreach(hosts, i, host) {
		const json_t *member = round_member(r, host);
		const char *name = gov_str(member, "host");
		const bool leaves = shrinks && is_unwanted(r, host);
		json_t *reply;

		if (member == NULL || !(leaves || is_replaced(r, host, member)))
			continue;
		if (leaves && !may_leave(r, host, n_copies)) {
			refused = true;
			continue;
		}
		reply = ask_quietly(&r->daemon, json_pack("{s:s, s:s}", "request", "remove", "host",
		    name), why);
		if (reply != NULL) {
			json_decref(reply);
			gov_note("partition %s: removing %s", gov_str(r->partition, "name"), name);
			snprintf(m->removing, sizeof(m->removing), "%s", gov_str(member, "id"));
			m->removing_ns = clock_now_ns();
			return true;
		}
		if (hand_over_vote(r, name))
			return true;
		snprintf(r->why, WHY_BYTES, "cannot remove %.64s yet: %.200s", name, why);
		refused = true;
	}
	return !refused;
}

/* A host outside the root cluster cannot update its own report.  Disposable hosts are forgotten,
 * because there is no end to them. */
static bool
record_former_host(struct round *r, const json_t *host)
{
	const char *partition = gov_str(r->partition, "name"), *name = gov_str(host, "host");
	json_t *report = json_pack("{s:s}", "state", PARTITION_FORMER);
	json_t *change = field_flag(json_object_get(host, "report"), "disposable") ?
	    table_delete(partition, "hosts", name) : table_write(partition, "hosts", name, report);

	json_decref(report);
	return agent_commit(r->agent, json_pack("[o]", change), r->why);
}

static bool
serve_hosts(struct round *r, const json_t *substitutes)
{
	bool done = true;
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(r->partition, "hosts"), i, host) {
		const char *name = gov_str(host, "host");
		const json_t *member = round_member(r, host);

		if (has_state(host, "joining") && json_object_get(host, "token") == NULL &&
		    !field_is(json_object_get(host, "report"), "member", "") &&
		    !is_replaced(r, host, member))
			done &= invite_member(r, host, json_object_get(substitutes, name) != NULL);
		if (field_is(host, "state", "removed") && member == NULL)
			done &= record_former_host(r, host);
	}
	return done;
}

/* The record grows with the voters.  The second of two hosts counts, although it does not vote. */
static bool
resize_partition(struct round *r, struct manager *m)
{
	const long long n_copies = count_copies(r);
	/* The number of voters is even only while a vote moves. */
	const long long n_voters = (gov_int(r->status, "voters") - 1) | 1;
	const json_int_t grown = MIN(n_copies, MAX(n_voters, PARTITION_REDUNDANT));

	if (grown <= gov_int(r->partition, "copies") || gov_int(r->partition, "copies") == 0)
		return remove_one_member(r, m, n_copies);
	return agent_commit(r->agent, json_pack("[o]", table_update_record(r->partition,
	    json_pack("{s:I}", "copies", grown))), r->why);
}

/* The first Raft member whose agent runs.  An observer cannot tell whether a removal is safe. */
static bool
is_manager(const struct agent *a, const json_t *partition)
{
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(partition, "hosts"), i, host) {
		if (field_is(host, "state", "up") && !field_is(host, "role", "observer"))
			return field_is(host, "host", gov_str(a->status, "name"));
	}
	return false;
}

bool
membership_manage(const struct agent *a, const struct instance *in, const json_t *partition,
    const json_t *status, struct manager *m, char ret_why[WHY_BYTES])
{
	char control[sizeof(in->control)];
	struct round r = {.agent = a, .partition = partition, .daemon = {.control = control},
	    .status = status, .why = ret_why, .preferred = votes_preferred_standing(partition),
	    .commit = m->commit != 0 ? m->commit : gov_int(status, "commit"),
	    .rev = m->rev != 0 ? m->rev : gov_int(status, "rev")};
	json_t *reply, *substitutes;
	bool done, has_voters;

	m->commit = gov_int(status, "commit");
	m->rev = gov_int(status, "rev");
	if (!is_manager(a, partition))
		return true;
	memcpy(control, in->control, sizeof(control));
	reply = ask_quietly(&r.daemon, json_pack("{s:s}", "request", "hosts"), ret_why);
	if (reply == NULL)
		return false;
	r.members = json_object_get(reply, "hosts");
	substitutes = json_object();
	has_voters = votes_adjust(&r, (unsigned)gov_int(reply, "voters"), substitutes);
	done = serve_hosts(&r, substitutes);
	if (has_voters)
		done &= resize_partition(&r, m);
	json_decref(substitutes);
	json_decref(reply);
	return done;
}

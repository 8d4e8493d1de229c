/*
 * membership.c: makes a partition's members match the hosts that its labels select.
 *
 * One agent, the manager, does this for each partition.  Two managers at once are harmless: a token
 * file is created only once, and the partition itself refuses a removal that would cost its quorum.
 */
#include "config.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/hex.h"
#include "govpartitions/agent.h"
#include "net/key.h"

enum { TOKEN_LIFETIME_S = 60, REMOVAL_RETRY_S = 30 };
enum { SEALED_BYTES = crypto_box_SEALBYTES + INVITE_TEXT_BYTES };

struct round {
	const struct agent *agent;
	const json_t *partition;
	struct gov_place daemon; /* of the partition, on this host */
	const json_t *members;	 /* of the partition's cluster */
	char *why;
};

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

static bool
invite_member(struct round *r, const json_t *host)
{
	json_t *change, *reply = ask_quietly(&r->daemon, json_pack("{s:s, s:i, s:i}", "request",
	    "invite", "uses", 1, "expires_s", TOKEN_LIFETIME_S), r->why);
	char sealed[2 * SEALED_BYTES + 1];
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
	return agent_commit(r->agent, json_pack("[o]", change), r->why);
}

static bool
has_state(const json_t *host, const char *state)
{
	return field_flag(host, "selected") && field_is(host, "state", state);
}

/* The host has lost its copy, and comes back as a new member with the same name. */
static bool
is_replaced(const json_t *host, const json_t *member)
{
	const json_t *report = json_object_get(host, "report");

	return has_state(host, "joining") && member != NULL && !field_is(report, "member", "") &&
	    !field_is(report, "member", gov_str(member, "id"));
}

/* After the root was restored from a backup, its other hosts are missing but were not removed. */
static bool
has_left(const struct round *r, const json_t *host)
{
	if (field_is(host, "state", "removed"))
		return field_is(json_object_get(host, "report"), "root", r->agent->root_id);
	return !field_flag(host, "selected");
}

/* Hosts join before others leave, and the data always reaches a selected host first. */
static bool
may_shrink(const json_t *hosts)
{
	bool has_successor = false;
	json_t *host;
	size_t i;

	json_array_foreach(hosts, i, host) {
		if ((has_state(host, "joining") || has_state(host, "starting")) &&
		    field_is(host, "problem", ""))
			return false;
		has_successor |= has_state(host, "up");
	}
	return has_successor;
}

/* Of two hosts only one votes, and it can leave only after the other has taken over its vote. */
static bool
hand_over_vote(struct round *r, const char *name)
{
	char why[WHY_BYTES];
	json_t *reply;
	bool requested;

	if (json_array_size(r->members) != 2 ||
	    field_is(list_find(r->members, "host", name), "why", "drained"))
		return false;
	reply = ask_quietly(&r->daemon, json_pack("{s:s, s:s, s:s}", "request", "part", "host",
	    name, "part", "drains"), why);
	requested = reply != NULL;
	json_decref(reply);
	return requested;
}

/* One at a time, because the quorum check of each removal assumes that the others stay. */
static bool
remove_one_member(struct round *r, struct manager *m)
{
	const json_t *hosts = json_object_get(r->partition, "hosts");
	const bool shrinks = may_shrink(hosts);
	char why[WHY_BYTES];
	bool refused = false;
	json_t *host;
	size_t i;

	if (list_find(r->members, "id", m->removing) != NULL &&
	    clock_now_ns() < m->removing_ns + REMOVAL_RETRY_S * NS_PER_S)
		return true;
	json_array_foreach(hosts, i, host) {
		const char *name = gov_str(host, "host");
		const json_t *member = list_find(r->members, "host", name);
		json_t *reply;

		if (member == NULL ||
		    !(is_replaced(host, member) || (shrinks && has_left(r, host))))
			continue;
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

/* A host outside the root cluster cannot update its own report. */
static bool
record_former_host(struct round *r, const char *name)
{
	json_t *report = json_pack("{s:s}", "state", PARTITION_FORMER);
	json_t *change = table_write(gov_str(r->partition, "name"), "hosts", name, report);

	json_decref(report);
	return agent_commit(r->agent, json_pack("[o]", change), r->why);
}

static bool
serve_hosts(struct round *r)
{
	bool done = true;
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(r->partition, "hosts"), i, host) {
		const char *name = gov_str(host, "host");
		const json_t *member = list_find(r->members, "host", name);

		if (has_state(host, "joining") && json_object_get(host, "token") == NULL &&
		    !field_is(json_object_get(host, "report"), "member", "") &&
		    !is_replaced(host, member))
			done &= invite_member(r, host);
		if (field_is(host, "state", "removed") && has_left(r, host) && member == NULL)
			done &= record_former_host(r, name);
	}
	return done;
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
    struct manager *m, char ret_why[WHY_BYTES])
{
	char control[sizeof(in->control)];
	struct round r = {.agent = a, .partition = partition, .daemon = {.control = control},
	    .why = ret_why};
	json_t *reply;
	bool done;

	if (!is_manager(a, partition))
		return true;
	memcpy(control, in->control, sizeof(control));
	reply = ask_quietly(&r.daemon, json_pack("{s:s}", "request", "hosts"), ret_why);
	if (reply == NULL)
		return false;
	r.members = json_object_get(reply, "hosts");
	done = serve_hosts(&r);
	done &= remove_one_member(&r, m);
	json_decref(reply);
	return done;
}

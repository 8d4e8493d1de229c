/*
 * rollouts.c: see rollouts.h.
 */
#include "config.h"

#include "status/rollouts.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/line.h"
#include "status/monitor_internal.h"
#include "tree/shadow.h"

enum { PHRASE_SIZE = LIMIT_ROLLOUT_DETAIL + 200, PATH_SHOWN = 160, RING_SHOWN = 64 };

static const struct {
	const char *name, *text;
} states[] = {
	[ROLLOUT_DEPLOYING] = {"deploying", "waiting for a host to confirm the new version"},
	[ROLLOUT_SOAKING] = {"soaking", "waiting for the soak time to end"},
	[ROLLOUT_CHECKING] = {"checking", "waiting for the health check"},
	[ROLLOUT_PAUSED] = {"paused", "waiting for 'gov rollout --promote'"},
	[ROLLOUT_NO_HOST] = {"no_host", "stalled, because no host of the ring is online"},
	[ROLLOUT_NO_CHECKER] = {"no_checker", "stalled, because no process runs the health check"},
	[ROLLOUT_BLOCKED] = {"blocked", "stalled, because the change cannot be committed"},
	[ROLLOUT_FINISHED] = {"finished", "finished"},
	[ROLLOUT_ROLLED_BACK] = {"rolled_back", "rolled back"},
};

const char *
rollout_cause_name(enum rollout_cause cause)
{
	static const char *const names[] = {"", [ROLLOUT_ABORTED] = "aborted",
	    [ROLLOUT_CHECK_FAILED] = "check_failed", [ROLLOUT_ALARM] = "alarm",
	    [ROLLOUT_HOST_LOST] = "host_lost", [ROLLOUT_NEW_CLUSTER] = "new_cluster",
	    [ROLLOUT_RELOAD_FAILED] = "reload_failed"};

	return names[cause];
}

static const char *
obstacle_text(int error)
{
	if (error == EROFS)
		return "a file is frozen or in a freeze window";
	return error == ESTALE ? "a file has expired, or its lock is not held" : strerror(error);
}

static bool
is_cancelled(const struct tree_rollout *r)
{
	return r->state == ROLLOUT_NO_CHECKER && strcmp(r->plan.check, ROLLOUT_PAUSE_CHECK) == 0;
}

bool
rollout_is_paused(const struct tree_rollout *r)
{
	return r->state == ROLLOUT_PAUSED || is_cancelled(r);
}

static void
print_phrase(struct store_txn *txn, const struct tree_rollout *r, char ret[PHRASE_SIZE])
{
	struct rollout_census hosts = {0};

	if (r->state == ROLLOUT_DEPLOYING)
		rollout_census(txn, r, &hosts);
	if (hosts.awaited.host != 0)
		snprintf(ret, PHRASE_SIZE, "waiting for reloader %s on %s to load the new version",
		    hosts.awaited.name, hosts.awaited.host_name);
	else if (r->state == ROLLOUT_BLOCKED)
		snprintf(ret, PHRASE_SIZE, "%s: %s", states[r->state].text,
		    obstacle_text((int)r->error));
	else if (is_cancelled(r))
		snprintf(ret, PHRASE_SIZE, "paused, because 'gov rollout' was cancelled; run 'gov "
		    "rollout PATH' to continue");
	else if (r->state != ROLLOUT_ROLLED_BACK)
		snprintf(ret, PHRASE_SIZE, "%s", states[r->state].text);
	else if (r->cause == ROLLOUT_HOST_LOST)
		snprintf(ret, PHRASE_SIZE, "host %s was lost while it had the new version",
		    r->detail);
	else if (r->cause == ROLLOUT_RELOAD_FAILED)
		snprintf(ret, PHRASE_SIZE, "a service on %s failed to load the new version",
		    r->detail);
	else if (r->cause == ROLLOUT_NEW_CLUSTER)
		snprintf(ret, PHRASE_SIZE, "the files were restored into a new cluster");
	else if (r->cause == ROLLOUT_ABORTED)
		snprintf(ret, PHRASE_SIZE, "aborted by %s%s%s", r->actor,
		    r->detail[0] != '\0' ? ": " : "", r->detail);
	else
		snprintf(ret, PHRASE_SIZE, "%s", r->detail);
}

/* Only the leader sees renewals.  Other hosts learn of a silent host by its suspension. */
static void
print_awaited_renewal(struct store_txn *txn, const struct tree_rollout *r, char ret[PHRASE_SIZE])
{
	const char *name = "each updated host";
	struct tree_member host;

	for (struct tree_session s = {0}; tree_session_next(txn, s.id, &s);) {
		if (s.suspended && tree_reach(txn, r->id, s.host) == REACH_CONFIRMED &&
		    tree_member_get(txn, s.host, &host)) {
			name = host.name;
			break;
		}
	}
	snprintf(ret, PHRASE_SIZE, "the soak time has ended; waiting until %s renews its session "
	    "or is lost", name);
}

void
rollout_describe(struct store_txn *txn, const struct tree_rollout *r, char *ret, size_t size)
{
	const struct survey anyone = {.txn = txn};
	char phrase[PHRASE_SIZE], path[PATH_SHOWN + 1] = "", ring[RING_SHOWN + 1] = "";
	json_t *o = json_object();

	if (survey_path(&anyone, 0, "", r->files[0], o))
		path[line_clean(slice_str(json_string_value(json_object_get(o, "path"))), path,
		    PATH_SHOWN)] = '\0';
	json_decref(o);
	ring[line_clean(rollout_ring(&r->plan, r->ring), ring, RING_SHOWN)] = '\0';
	print_phrase(txn, r, phrase);
	snprintf(ret, size, "rollout %" PRIu64 "%s%s by %s%s at ring %s: %s", r->id,
	    *path != '\0' ? " of /" : "", path, r->by,
	    r->state == ROLLOUT_ROLLED_BACK ? " was rolled back" : "", ring, phrase);
}

bool
rollout_is_stalled(const struct tree_rollout *r, uint64_t time_ns)
{
	if (r->state == ROLLOUT_DEPLOYING)
		return time_ns > r->changed_ns + LIMIT_ROLLOUT_DEPLOY_S * NS_PER_S;
	return r->state == ROLLOUT_NO_HOST || r->state == ROLLOUT_BLOCKED ||
	    (r->state == ROLLOUT_NO_CHECKER && !is_cancelled(r));
}

json_t *
rollout_summary(struct store_txn *txn, const struct tree_rollout *r, uint64_t time_ns)
{
	json_t *o = json_pack("{s:s, s:b, s:b, s:o}", "state",
	    states[rollout_is_paused(r) ? ROLLOUT_PAUSED : r->state].name, "open",
	    rollout_is_open(r), "stalled", rollout_is_stalled(r, time_ns), "ring",
	    json_of_text(rollout_ring(&r->plan, r->ring)));
	char phrase[PHRASE_SIZE];
	struct tree_meta meta;

	print_phrase(txn, r, phrase);
	json_set_text(o, "text", phrase);
	json_set_number(o, "id", r->id);
	json_set_number(o, "ring_index", r->ring);
	json_set_number(o, "n_files",
	    r->plan.structural ? shadow_n_paths(txn, r->id) : r->n_files);
	json_set_text(o, "by", r->by);
	json_set_number(o, "uid", r->uid);
	json_set_number(o, "since_s", r->since_ns / NS_PER_S);
	json_set_number(o, "changed_s", r->changed_ns / NS_PER_S);
	if (r->state == ROLLOUT_SOAKING && tree_meta_get(txn, &meta)) {
		uint64_t now = meta.lived_ns;

		now += time_ns > meta.clock_ns ? time_ns - meta.clock_ns : 0;
		json_set_number(o, "left_s",
		    r->until_ns > now ? (r->until_ns - now) / NS_PER_S : 0);
		if (now >= r->until_ns) {
			print_awaited_renewal(txn, r, phrase);
			json_set_text(o, "text", phrase);
		}
	}
	return o;
}

json_t *
survey_rollouts(const struct survey *s)
{
	json_t *list = json_array();

	for (struct tree_rollout r = {0}; tree_rollout_next_open(s->txn, r.id, &r);) {
		json_t *o = rollout_summary(s->txn, &r, s->time_ns);

		(void)survey_path(s, 0, "", r.files[0], o);
		json_array_append_new(list, o);
	}
	return list;
}

json_t *
monitor_rollouts(struct engine *e, bool all)
{
	struct survey s = {.txn = store_begin(engine_store(e), STORE_READ),
	    .time_ns = engine_time_ns(e), .all = all};
	json_t *list = survey_rollouts(&s);

	store_abort(s.txn);
	return list;
}

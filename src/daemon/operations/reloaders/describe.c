/*
 * describe.c: lists the reloaders of a path or a rollout, and whether each is up to date.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/hash.h"
#include "base/idmap.h"
#include "base/json.h"
#include "operations/reloaders/reloaders.h"
#include "operations/reloaders/scan.h"
#include "tree/fleet.h"

/* Most hosts watch the same paths and serve the same version, so they share one scan. */
struct known_scan {
	struct buf key;
	struct scan_hashes hashes; /* zeroed if the scan failed */
	UT_hash_handle hh;
};

struct reloader_list {
	struct query *query;
	struct slice paths; /* whose reloaders are wanted */
	uint64_t rollout;   /* 0: none */
	uint64_t since;	    /* a report of this or a later revision counts as current */
	struct known_scan *scans;
	struct idmap answers; /* of reloader_counts() */
	json_t *skipped; /* gets the names of departed hosts; may be NULL */
	bool awaits_lost; /* the alarm fleet-lost is active, so its hosts are not skipped */
};

static const struct scan_hashes *
current_hashes(struct reloader_list *l, const struct tree_reloader *r)
{
	struct store_txn *txn = l->query->txn;
	struct known_scan *known;
	struct buf key;

	buf_init(&key, SIZE_MAX);
	buf_slice16(&key, r->version.paths);
	for (struct tree_rollout open = {0}; tree_rollout_next_open(txn, open.id, &open);)
		buf_u8(&key, tree_reach(txn, open.id, r->by.host) != REACH_NONE);
	assert(buf_error(&key) == 0);
	HASH_FIND(hh, l->scans, key.ptr, key.len, known);
	if (known != NULL) {
		buf_fini(&key);
		return &known->hashes;
	}
	known = calloc(1, sizeof(*known));
	assert(known != NULL);
	known->key = key;
	(void)scan_as_host(l->query, r->by.host, r->version.paths, &known->hashes);
	HASH_ADD_KEYPTR(hh, l->scans, key.ptr, key.len, known);
	return &known->hashes;
}

static void
forget_scans(struct reloader_list *l)
{
	struct known_scan *known = l->scans, *next;

	HASH_CLEAR(hh, l->scans);
	for (; known != NULL; known = next) {
		next = known->hh.next;
		buf_fini(&known->key);
		free(known);
	}
}

/*
 * The message can quote any watched file, including a private one that has since been deleted.  It
 * can also quote files outside the tree, so it is only for the users who can repair the failure.
 */
static bool
may_see_message(struct reloader_list *l, const struct tree_reloader *r)
{
	const struct principal *caller = &l->query->caller;
	const struct scan_hashes *now = current_hashes(l, r);

	if (principal_sees_all(caller))
		return true;
	return now->is_readable && now->privacy == r->version.privacy_hash &&
	    (now->is_writable || caller->uid == r->by.uid);
}

static json_t *
describe_reloader(struct reloader_list *l, const struct tree_reloader *r, const char *host,
    const char *state)
{
	json_t *row = json_pack("{s:s, s:s}", "name", r->name, "state", state);

	json_set_text(row, "host", host);
	json_set_number(row, "uid", r->by.uid);
	json_set_number(row, "rev", r->version.rev);
	json_set_number(row, "time_s", r->reported_ns / NS_PER_S);
	if (r->message.len != 0 && may_see_message(l, r))
		json_object_set_new(row, "message", json_of_text(r->message));
	if (l->rollout != 0)
		json_object_set_new(row, "required", json_boolean(reloader_counts(l->query->txn, r,
		    l->rollout, l->paths, &l->answers)));
	return row;
}

static const char *
reloader_state(struct reloader_list *l, const struct tree_reloader *r, const char *host)
{
	const bool is_current = l->rollout != 0 ?
	    reload_version_has_rollout(&r->version, l->rollout) :
	    r->version.rev >= l->since || current_hashes(l, r)->change == r->version.change_hash;

	if (!tree_host_is_online(l->query->txn, host))
		return "offline";
	if (r->is_dead)
		return "dead";
	if (!is_current || r->result == RELOAD_LOADING)
		return "pending";
	return r->result == RELOAD_LOADED ? "loaded" : "failed";
}

static bool
covers_any(struct slice tops, struct slice paths)
{
	for (struct slice path; reload_paths_next(&paths, &path);) {
		if (reload_paths_cover(tops, path))
			return true;
	}
	return false;
}

static bool
is_skipped_host(const struct reloader_list *l, const struct tree_member *host)
{
	return tree_member_has_departed(host) &&
	    !(l->awaits_lost && fleet_recently_lost(l->query->txn, host, l->query->now_ns));
}

/* The success of a reloader that cannot read the paths proves nothing, but its failure counts. */
static void
list_reloaders(struct reloader_list *l)
{
	json_t *rows = json_array();
	struct tree_member host;
	uint64_t last_skipped = 0;

	for (struct tree_reloader r = {0}; tree_reloader_next(l->query->txn, 0, &r);) {
		const struct slice watched = r.version.paths;
		const char *state;

		if (!(covers_any(watched, l->paths) || covers_any(l->paths, watched)) ||
		    !tree_member_get(l->query->txn, r.by.host, &host))
			continue;
		if (is_skipped_host(l, &host)) {
			if (l->skipped != NULL && r.by.host != last_skipped)
				json_array_append_new(l->skipped,
				    json_of_text(slice_str(host.name)));
			last_skipped = r.by.host;
			continue;
		}
		state = reloader_state(l, &r, host.name);
		if (strcmp(state, "loaded") != 0 ||
		    reloader_reads_within(l->query->txn, &r, l->paths))
			json_array_append_new(rows, describe_reloader(l, &r, host.name, state));
	}
	json_object_set_new(l->query->reply, "reloaders", rows);
}

int
query_reloaders(struct query *q, struct slice *ret_bytes)
{
	const json_t *since = json_object_get(q->request, "since");
	struct reloader_list l = {.query = q, .skipped = json_array(),
	    .awaits_lost = fleet_is_lost(fleet_count(q->txn, q->now_ns)),
	    .since = since != NULL ? (uint64_t)json_integer_value(since) : UINT64_MAX};
	struct buf paths;
	int err;

	buf_init(&paths, LIMIT_RELOADER_PATH_BYTES);
	err = scan_request_path(q, &paths);
	l.paths = buf_slice(&paths);
	if (err == 0)
		list_reloaders(&l);
	if (json_array_size(l.skipped) > 0)
		json_object_set(q->reply, "skipped_hosts", l.skipped);
	json_decref(l.skipped);
	forget_scans(&l);
	buf_fini(&paths);
	return err;
}

/* Once a rollout has ended, the list shows who has loaded the current content of its files. */
void
reloaders_describe_rollout(struct query *q, const struct tree_rollout *rollout, bool with_hosts)
{
	struct reloader_list l = {.query = q, .since = UINT64_MAX,
	    .rollout = rollout_is_open(rollout) ? rollout->id : 0};
	struct tree_reloader failed;
	struct buf paths;

	if (tree_rollout_failure_get(q->txn, rollout->id, &failed))
		json_object_set_new(q->reply, "failure",
		    describe_reloader(&l, &failed, rollout->detail, "failed"));
	if (with_hosts) {
		l.paths = rollout_list_paths(q->txn, rollout, &paths);
		list_reloaders(&l);
		buf_fini(&paths);
	}
	forget_scans(&l);
	idmap_fini(&l.answers);
}

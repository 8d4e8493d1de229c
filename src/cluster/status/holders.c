/*
 * holders.c: who holds what, for the snapshot: sessions, locks, frozen places, trials, and the
 * files that stand for instances.
 */
#include "config.h"

#include <sys/stat.h>

#include "base/clock.h"
#include "status/lock_json.h"
#include "status/monitor_internal.h"
#include "status/rollouts.h"
#include "status/trial_json.h"
#include "tree/freezes.h"
#include "tree/rules.h"
#include "tree/trials.h"

/* Holders and waiters that are looked at, of all files; of status/, how deep. */
enum { LOCK_STEPS = 4096, INSTANCE_DEPTH = 8 };

struct holders {
	const struct survey *survey;
	unsigned steps; /* that are left */
	json_t *list;
};

static json_t *
tell_sessions(struct holders *h)
{
	struct tree_session s = {0};
	json_t *list = json_array();

	while (tree_session_next(h->survey->txn, s.id, &s)) {
		json_t *o = json_object();

		json_set_id(o, "id", s.id);
		json_set_text(o, "host", s.name);
		json_set_text(o, "state", s.suspended ? "suspended" : "alive");
		json_set_number(o, "ttl_ms", s.ttl_ms);
		json_array_append_new(list, o);
	}
	return list;
}

static void
set_host(const struct survey *s, json_t *o, uint64_t id)
{
	const struct host_row *host = survey_host(s, id);
	struct tree_member member;

	if (s->hosts == NULL && tree_member_get(s->txn, id, &member))
		json_set_text(o, "host", member.name);
	else
		json_set_text(o, "host", host != NULL ? host->name : "");
}

/* ---- locks ---- */

static json_t *
tell_locker(const struct survey *s, const struct tree_lock *l)
{
	json_t *o = json_object();

	set_host(s, o, l->host);
	json_set_number(o, "pid", l->pid);
	json_set_text(o, "program", l->comm);
	json_set_text(o, "kind", l->is_flock ? "flock" : "range");
	json_object_set_new(o, "exclusive", json_boolean(l->exclusive));
	json_set_number(o, "since_s", l->since_ns / NS_PER_S);
	if (l->revoked)
		json_object_set_new(o, "broken", json_true());
	if (l->session == 0)
		json_set_number(o, "delay_ms", l->delay_ms);
	return o;
}

typedef bool lock_next_fn(struct store_txn *, uint64_t node, uint64_t ordinal,
    uint64_t *ret_node, struct tree_lock *ret);

static void
tell_lockers(struct holders *h, uint64_t node, lock_next_fn *next, json_t *o, const char *key,
    const char *count)
{
	struct tree_lock l = {0};
	json_t *list = json_array();
	uint64_t of, n = 0;

	while ((n < LIMIT_SNAPSHOT_LOCKERS || h->steps > 0) &&
	    next(h->survey->txn, node, l.ordinal, &of, &l) && of == node) {
		if (n++ < LIMIT_SNAPSHOT_LOCKERS)
			json_array_append_new(list, tell_locker(h->survey, &l));
		h->steps -= h->steps > 0;
	}
	json_object_set_new(o, key, list);
	json_set_number(o, count, n);
}

static void
describe_lock(struct holders *h, uint64_t node, json_t *o)
{
	json_set_number(o, "token", tree_lock_token(h->survey->txn, node));
	tell_lockers(h, node, tree_lock_held_next, o, "holders", "n_holders");
	tell_lockers(h, node, tree_lock_waiter_next, o, "waiters", "n_waiters");
}

/* One that has no name any more is root's to know of. */
static void
add_locked(struct holders *h, uint64_t node)
{
	const struct survey *s = h->survey;
	json_t *o = json_object();

	h->steps -= h->steps > 0;
	if (!survey_path(s, 0, "", node, o) && !s->all) {
		json_decref(o);
		return;
	}
	describe_lock(h, node, o);
	json_array_append_new(h->list, o);
}

json_t *
monitor_lock_json(struct store_txn *txn, uint64_t node)
{
	const struct survey s = {.txn = txn};
	struct holders h = {.survey = &s, .steps = LOCK_STEPS};
	json_t *o = json_object();

	describe_lock(&h, node, o);
	if (h.steps < LOCK_STEPS) /* each holder or waiter takes a step */
		return o;
	json_decref(o);
	return NULL;
}

static bool
has_room_for_locks(const struct holders *h)
{
	return h->steps > 0 && json_array_size(h->list) < LIMIT_SNAPSHOT_LOCKS;
}

/* Those that somebody waits for come first. */
static json_t *
tell_locks(struct holders *h)
{
	struct store_txn *txn = h->survey->txn;
	struct tree_lock l;
	uint64_t node = 0, of;

	h->list = json_array();
	h->steps = LOCK_STEPS;
	while (has_room_for_locks(h) && tree_lock_waiter_next(txn, node, UINT64_MAX, &node, &l))
		add_locked(h, node);
	for (node = 0; has_room_for_locks(h) && tree_lock_node_next(txn, node, &node);) {
		if (!tree_lock_waiter_next(txn, node, 0, &of, &l) || of != node)
			add_locked(h, node);
	}
	return h->list;
}

/* ---- frozen places ---- */

static json_t *
tell_frozen(const struct survey *s)
{
	struct tree_freeze f = {0};
	json_t *list = json_array();

	while (tree_freeze_next(s->txn, f.node, &f)) {
		json_t *o = json_object();

		if (tree_freeze_holds(s->txn, &f, s->time_ns) && survey_path(s, 0, "", f.node, o)) {
			json_set_text(o, "by", f.by);
			json_set_number(o, "uid", f.uid);
			json_set_text(o, "why", f.why);
			json_set_number(o, "since_s", f.since_ns / NS_PER_S);
			if (f.until_ns != 0)
				json_set_number(o, "until_s", f.until_ns / NS_PER_S);
			json_array_append(list, o);
		}
		json_decref(o);
	}
	return list;
}

static json_t *
tell_freeze_windows(const struct survey *s)
{
	const int64_t now_s = (int64_t)(s->time_ns / NS_PER_S);
	json_t *list = json_array();
	int64_t left_s = 0;

	for (uint64_t dir = 0; (dir = tree_window_next(s->txn, dir, now_s, &left_s)) != 0;) {
		json_t *o = json_pack("{s:I}", "until_s", (json_int_t)(now_s + left_s));

		if (survey_path(s, 0, "", dir, o))
			json_array_append(list, o);
		json_decref(o);
	}
	return list;
}

static void
add_lock_lists(const struct survey *s, json_t *o)
{
	struct holders h = {.survey = s};
	struct tree_locks all;

	tree_locks_get(s->txn, &all);
	json_object_set_new(o, "locks", tell_locks(&h));
	json_set_number(o, "n_lockers", all.n);
	json_object_set_new(o, "frozen", tell_frozen(s));
	json_object_set_new(o, "freeze_windows", tell_freeze_windows(s));
}

void
monitor_add_locks(struct store_txn *txn, uint64_t now_ns, path_filter *filter, const void *viewer,
    json_t *o)
{
	add_lock_lists(&(const struct survey){.txn = txn, .time_ns = now_ns, .all = filter == NULL,
	    .filter = filter, .viewer = viewer}, o);
}

/* ---- changes that are to go back ---- */

static json_t *
tell_trials(const struct survey *s)
{
	struct tree_trial t = {0};
	json_t *list = json_array();

	while (tree_trial_next(s->txn, t.rev, &t)) {
		json_t *o;

		if (t.state != TRIAL_OPEN)
			continue;
		o = monitor_trial_json(s->txn, &t, s->time_ns);
		(void)survey_path(s, 0, "", t.node, o);
		json_array_append_new(list, o);
	}
	return list;
}

json_t *
monitor_trial_json(struct store_txn *txn, const struct tree_trial *t, uint64_t now_ns)
{
	struct tree_meta meta = {0};
	json_t *o = json_object();
	uint64_t lived_ns;

	(void)tree_meta_get(txn, &meta);
	lived_ns = meta.lived_ns + (now_ns > meta.clock_ns ? now_ns - meta.clock_ns : 0);
	json_set_number(o, "rev", t->rev);
	json_set_text(o, "by", t->by);
	json_set_number(o, "uid", t->uid);
	json_set_number(o, "left_s", t->until_ns > lived_ns ?
	    (t->until_ns - lived_ns) / NS_PER_S : 0);
	json_object_set_new(o, "temporary", json_boolean(t->temporary));
	return o;
}

json_t *
monitor_trials(struct engine *e, bool all)
{
	struct survey s = {.txn = store_begin(engine_store(e), STORE_READ),
	    .time_ns = engine_time_ns(e), .all = all};
	json_t *list = tell_trials(&s);

	store_abort(s.txn);
	return list;
}

/* ---- instances ---- */

static void
add_instances(struct holders *h, uint64_t dir, unsigned depth)
{
	const struct survey *s = h->survey;
	struct slice name = SLICE_EMPTY;
	char copy[LIMIT_NAME + 1];
	struct tree_name n;
	struct attr a;

	while (h->steps > 0 && tree_name_next(s->txn, dir, name, &name, &n)) {
		json_t *o;

		h->steps--;
		name = slice_copy(copy, name);
		copy[name.len] = '\0';
		if (!instance_name_valid(service_root_of("status"), copy))
			continue;
		if (tree_node_get(s->txn, n.ino, &a) && S_ISDIR(a.mode)) {
			if (depth < INSTANCE_DEPTH)
				add_instances(h, n.ino, depth + 1);
			continue;
		}
		o = json_object();
		set_host(s, o, instance_host(&s->monitor->instances.ranges, s->txn, n.ino));
		if (survey_path(s, dir, copy, n.ino, o))
			json_array_append(h->list, o);
		json_decref(o);
	}
}

void
holders_tell(const struct survey *s, json_t *snapshot)
{
	uint64_t status = tree_lookup_path(s->txn, slice_str("status"));
	struct holders h = {.survey = s};

	json_object_set_new(snapshot, "sessions", tell_sessions(&h));
	add_lock_lists(s, snapshot);
	json_object_set_new(snapshot, "trials", tell_trials(s));
	json_object_set_new(snapshot, "rollouts", survey_rollouts(s));
	h.list = json_array();
	h.steps = LIMIT_SNAPSHOT_INSTANCES;
	if (status != 0)
		add_instances(&h, status, 0);
	json_object_set_new(snapshot, "instances", h.list);
	json_object_set_new(snapshot, "more_instances", json_boolean(h.steps == 0));
}

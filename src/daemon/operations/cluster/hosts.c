/*
 * hosts.c: the hosts of the cluster, as the tree has them, and who has changed that.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "operations/handlers.h"
#include "hosts/history.h"
#include "status/monitor.h"
#include "tree/tree.h"

/* NULL: it has no part in the group. */
static const struct engine_member *
in_group(const struct status *st, uint64_t id)
{
	for (unsigned i = 0; i < st->n_members; i++)
		if (st->members[i].id == id)
			return &st->members[i];
	return NULL;
}

/* In the group it is what that says; *ret_why: what made it so. */
static const char *
part_of(const struct status *st, uint64_t id, const struct tree_member *m,
    const char **ret_why)
{
	const struct engine_member *in = in_group(st, id);

	*ret_why = m->leaves ? "being removed" : m->drains ? "drained" :
	    in == NULL || in->alive ? "" : "unreachable";
	if (in == NULL || (m->observes && strcmp(in->role, "standby") == 0)) {
		if (tree_member_part(m) == PART_DEMOTED)
			*ret_why = "has not yet acknowledged its demotion to observer";
		return "observer";
	}
	if (m->observes && **ret_why == '\0')
		*ret_why = "becomes an observer once its vote is not needed for quorum";
	else if (strcmp(in->role, "standby") == 0 && **ret_why == '\0')
		*ret_why = "not voting: the cluster has enough voters, or this host is still "
		    "catching up";
	return in->role;
}

void
set_allowed_paths(json_t *o, struct slice places)
{
	json_t *list = json_array();
	size_t at = 0;

	while (at < places.len) {
		const char *one = (const char *)places.ptr + at;
		size_t len = strnlen(one, places.len - at);

		json_array_append_new(list, json_stringn(one, len));
		at += len + 1;
	}
	json_object_set_new(o, "allow", list);
}

static void
add_places(json_t *o, struct store_txn *txn, uint64_t id)
{
	struct slice places;

	if (tree_allowed_get(txn, id, &places))
		set_allowed_paths(o, places);
}

void
set_told(json_t *obj, struct store_txn *txn, const char *host, const char *file)
{
	char path[128], text[LIMIT_HOST_FACTS_BYTES];
	struct slice content = SLICE_EMPTY;
	uint64_t node;
	size_t len = 0;

	snprintf(path, sizeof(path), "nodes/%s/%s", host, file);
	node = tree_lookup_path(txn, slice_str(path));
	if (node != 0)
		content = tree_content(txn, node);
	while (len < content.len && len < sizeof(text)) {
		text[len] = ((const char *)content.ptr)[len];
		if (text[len] == '\n')
			text[len] = ' ';
		len++;
	}
	while (len > 0 && text[len - 1] == ' ')
		len--;
	set_text(obj, file, text, len);
}

void
set_host_state(json_t *obj, struct store_txn *txn, const struct status *st, uint64_t id,
    const char *host)
{
	const char *recorded;

	set_told(obj, txn, host, "state");
	recorded = json_string_value(json_object_get(obj, "state"));
	if (recorded != NULL)
		json_object_set_new(obj, "state", json_string(status_host_state(st, id, recorded)));
}

static json_t *
tell_observer(struct ctl *ctl, const struct status *st, struct store_txn *txn, uint64_t id,
    const struct tree_member *m)
{
	char id_text[17];
	json_t *o;

	snprintf(id_text, sizeof(id_text), "%016" PRIx64, id);
	o = json_pack("{s:s, s:s, s:s, s:s}", "host", m->name, "id", id_text, "address",
	    m->address, "role", "observer");
	set_host_state(o, txn, st, id, m->name);
	set_told(o, txn, m->name, "labels");
	monitor_progress(ctl->source.monitor, id, o);
	if (id != st->id)
		return o;
	json_object_set_new(o, "alive", json_true());
	json_object_set_new(o, "applied", json_integer((json_int_t)st->engine.applied));
	json_object_set_new(o, "rev", json_integer((json_int_t)st->engine.rev));
	json_object_set_new(o, "replayed", json_integer((json_int_t)st->mount.cursor));
	return o;
}

json_t *
observers(struct ctl *ctl, const struct status *st)
{
	struct store_txn *txn = store_begin(engine_store(ctl->engine), STORE_READ);
	json_t *list = json_array();
	struct tree_member m;

	/* One that observes and has heard nobody yet doesn't know who is in the group. */
	for (uint64_t id = 0; tree_member_next(txn, id, &id, &m);)
		if (st->n_members > 0 ? in_group(st, id) == NULL : m.observes)
			json_array_append_new(list, tell_observer(ctl, st, txn, id, &m));
	store_abort(txn);
	return list;
}

int
answer_hosts(struct ctl_call *c, json_t *request, json_t *reply)
{
	struct store_txn *txn = store_begin(engine_store(c->ctl->engine), STORE_READ);
	json_t *list = json_array(), *o;
	struct tree_member m;
	struct status st;
	const char *why;
	char id_text[17];

	status_take(&c->ctl->source, &st);
	for (uint64_t id = 0; tree_member_next(txn, id, &id, &m);) {
		snprintf(id_text, sizeof(id_text), "%016" PRIx64, id);
		o = json_pack("{s:s, s:s, s:s}", "host", m.name, "id", id_text, "address",
		    m.address);
		json_object_set_new(o, "part", json_string(part_of(&st, id, &m, &why)));
		json_object_set_new(o, "why", json_string(why));
		json_object_set_new(o, "since_s", json_integer((json_int_t)(m.since_ns /
		    NS_PER_S)));
		set_host_state(o, txn, &st, id, m.name);
		set_told(o, txn, m.name, "version");
		add_places(o, txn, id);
		if (m.disposable)
			json_object_update_new(o, json_pack("{s:b, s:b}", "disposable", true,
			    "departed", tree_member_has_departed(&m)));
		json_array_append_new(list, o);
	}
	json_object_set_new(reply, "voters", json_integer(tree_voters(txn)));
	store_abort(txn);
	json_object_set_new(reply, "hosts", list);
	return 0;
}

static const char *
name_of(struct store_txn *txn, uint64_t id, struct tree_member *m)
{
	return tree_member_get(txn, id, m) ? m->name : "a removed host";
}

int
answer_history(struct ctl_call *c, json_t *request, json_t *reply)
{
	struct store_txn *txn = store_begin(engine_store(c->ctl->engine), STORE_READ);
	json_t *list = json_array();
	struct history h = {0};
	struct tree_member m;

	while (history_next(txn, h.number, &h))
		json_array_append_new(list, json_pack("{s:I, s:s, s:s, s:s}", "time_s",
		    (json_int_t)(h.at_ns / NS_PER_S), "by", name_of(txn, h.by, &m), "host",
		    h.host, "what", h.what));
	store_abort(txn);
	json_object_set_new(reply, "history", list);
	return 0;
}

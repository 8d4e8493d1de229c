/*
 * registration.c: registering instances, and their HTTP heartbeats.
 */
#include "config.h"

#include "nacos/nacos_internal.h"

#include "base/container.h"

enum lifetime { LIFE_PERSISTENT, LIFE_HEARTBEAT, LIFE_SESSION };

/* HTTP clients send the instance's fields as parameters, except in a heartbeat. */
static json_t *
given_instance(const struct nacos_call *c)
{
	json_t *instance = json_object_get(c->args, "instance");

	return instance != NULL ? instance : c->args;
}

bool
nacos_find_instance(struct nacos_call *c, const json_t *instance, struct nacos_path *ret)
{
	const char *mistake = nacos_service_path(c->args, ret) ?
	    nacos_instance_path(instance, ret) : NACOS_BAD_NAME;

	return mistake == NULL || nacos_fail(c, NACOS_INVALID, "%s", mistake);
}

static void
note_beat_result(struct nacos_call *c, int code, const json_t *settings)
{
	json_decref(c->result);
	c->result = json_pack("{si sI sb}", "code", code, "clientBeatInterval",
	    (json_int_t)nacos_instance_beat_ms(settings), "lightBeatEnabled", false);
}

bool
nacos_add_settings(struct nacos *n, struct deal_item item, const json_t *settings)
{
	struct buf content;
	bool fits;

	buf_init(&content, LIMIT_NACOS_INSTANCE);
	nacos_dump(settings, &content);
	buf_u8(&content, '\n');
	fits = buf_error(&content) == 0;
	item.value = buf_slice(&content);
	if (fits)
		deal_add(&n->items, &item);
	buf_fini(&content);
	return fits;
}

static bool
add_instance(struct nacos_call *c, const char *path, const json_t *instance, enum lifetime life)
{
	struct deal_item item = {.what = DEAL_SET, .path = slice_str(path)};
	json_t *settings = NULL;
	const char *mistake = nacos_instance_settings(instance, &settings);
	bool fits;

	if (mistake != NULL)
		return nacos_fail(c, NACOS_INVALID, "%s", mistake);
	nacos_apply_update(c->nacos, path, settings);
	if (life == LIFE_HEARTBEAT) {
		item.ttl_ms = nacos_instance_ttl_ms(settings);
		item.mark = NACOS_MARK_HEARTBEAT;
		note_beat_result(c, NACOS_BEAT_OK, settings);
	} else if (life == LIFE_SESSION) {
		item.lease = slice_str(c->session->path);
		item.mark = c->session->id;
	}
	fits = nacos_add_settings(c->nacos, item, settings);
	json_decref(settings);
	return fits || nacos_fail(c, NACOS_TOO_LARGE, "the instance's metadata exceeds 32 KiB");
}

static void
add_removal(struct nacos_call *c, const char *path)
{
	deal_add(&c->nacos->items,
	    &(const struct deal_item){.what = DEAL_REMOVE, .path = slice_str(path)});
}

static void
write_instance(struct nacos_call *c, enum lifetime life)
{
	const json_t *instance = given_instance(c);
	struct nacos_path path;

	if (nacos_find_instance(c, instance, &path) && add_instance(c, path.text, instance, life))
		nacos_submit(c);
}

void
nacos_register(struct nacos_call *c)
{
	write_instance(c,
	    nacos_flag(c->args, "ephemeral", true) ? LIFE_HEARTBEAT : LIFE_PERSISTENT);
}

void
nacos_deregister(struct nacos_call *c)
{
	struct nacos_path path;

	if (!nacos_find_instance(c, given_instance(c), &path))
		return;
	add_removal(c, path.text);
	nacos_submit(c);
}

static void
on_renewed(struct gate_renewal *renewal)
{
	struct nacos_call *c = container_of(renewal, struct nacos_call, renewal);

	nacos_succeed(c, json_incref(c->result));
}

/* The response waits for the leader, so that the client of a partitioned gateway tries another. */
static void
renew_instance(struct nacos_call *c, const struct copy_key *key)
{
	json_t *settings;

	(void)nacos_instance_read(key->value, &settings);
	note_beat_result(c, NACOS_BEAT_OK, settings);
	json_decref(settings);
	c->renewal.file = key->facts.value;
	c->renewal.confirmed = on_renewed;
	gate_renew(c->nacos->gate, &c->renewal, true);
}

void
nacos_heartbeat(struct nacos_call *c)
{
	const struct copy_key *key;
	struct nacos_path path;

	if (!nacos_find_instance(c, given_instance(c), &path) ||
	    !nacos_check_readable(c, path.text))
		return;
	key = nacos_find_file(c->nacos, path.text);
	if (key != NULL) {
		renew_instance(c, key);
	} else if (given_instance(c) != c->args) {
		nacos_expect(c->nacos, path.text);
		write_instance(c, LIFE_HEARTBEAT);
	} else if (nacos_sync(c)) {
		note_beat_result(c, NACOS_BEAT_UNKNOWN, NULL);
		nacos_succeed(c, json_incref(c->result));
	}
}

/* Adds the instances, and deletes their paths from `obsolete'. */
static bool
add_session_instances(struct nacos_call *c, const json_t *instances, json_t *obsolete)
{
	struct nacos_session *s = c->session;
	struct nacos_path path;
	json_t *instance;
	size_t i;

	if (json_array_size(instances) > 0 && nacos_find_file(c->nacos, s->path) == NULL) {
		deal_add(&c->nacos->items, &(const struct deal_item){.what = DEAL_SET,
		    .path = slice_str(s->path), .value = slice_str(s->watcher.conn->address),
		    .ttl_ms = LIMIT_NACOS_SESSION_S * UINT64_C(1000), .mark = s->id});
		s->may_have_file = true;
	}
	json_array_foreach(instances, i, instance) {
		if (!nacos_find_instance(c, instance, &path) ||
		    !add_instance(c, path.text, instance, LIFE_SESSION))
			return false;
		(void)json_object_del(obsolete, path.text);
	}
	return true;
}

/* Makes `instances', which this takes, the connection's only instances of the service. */
static void
replace_instances(struct nacos_call *c, const char *service, json_t *instances)
{
	json_t *obsolete = json_copy(json_object_get(c->session->instances, service)), *unused;
	const char *path;

	(void)json_object_del(c->session->displaced, service);
	/* Another connection may be taking these instances over. */
	json_object_foreach(obsolete, path, unused)
		nacos_expect(c->nacos, path);
	if (add_session_instances(c, instances, obsolete)) {
		json_object_foreach(obsolete, path, unused)
			add_removal(c, path);
		if (c->nacos->items.len > 0)
			nacos_submit(c);
		else
			nacos_succeed(c, json_incref(c->result));
	}
	json_decref(obsolete);
	json_decref(instances);
}

void
nacos_change_instances(struct nacos_call *c)
{
	json_t *instance = given_instance(c), *batch = json_object_get(c->args, "instances");
	bool is_ephemeral = nacos_flag(instance, "ephemeral", true);
	const char *type = nacos_text(c->args, "type").ptr;
	struct nacos_path service;

	if (!nacos_take_turn(c))
		return;
	if (c->result == NULL)
		c->result = json_pack("{ss}", "type", type);
	if (!nacos_service_path(c->args, &service))
		nacos_fail(c, NACOS_INVALID, NACOS_BAD_NAME);
	else if (strcmp(type, "registerInstance") == 0 && is_ephemeral)
		replace_instances(c, service.text, json_pack("[O]", instance));
	else if (strcmp(type, "registerInstance") == 0)
		write_instance(c, LIFE_PERSISTENT);
	else if (strcmp(type, "deregisterInstance") == 0 && is_ephemeral)
		replace_instances(c, service.text, json_array());
	else if (strcmp(type, "deregisterInstance") == 0)
		nacos_deregister(c);
	else if (strcmp(type, "batchRegisterInstance") != 0)
		nacos_fail(c, NACOS_INVALID, "the type of the instance request is unknown");
	else if (!json_is_array(batch) || json_array_size(batch) > LIMIT_NACOS_BATCH)
		nacos_fail(c, NACOS_INVALID, "a batch must be a list of at most %d instances",
		    LIMIT_NACOS_BATCH);
	else
		replace_instances(c, service.text, json_incref(batch));
}

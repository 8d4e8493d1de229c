/*
 * namespaces.c: the list of namespaces, which are the directories below config and naming.
 */
#include "config.h"

#include "nacos/nacos_internal.h"

enum { TYPE_PUBLIC = 0, TYPE_CUSTOM = 2, NOMINAL_QUOTA = 200 };

static int
count_configs(const struct nacos_call *c, const struct copy_key *namespace)
{
	int n = 0;

	for (const struct copy_key *group = namespace->children; group; group = group->next) {
		for (const struct copy_key *k = group->children; k != NULL; k = k->next)
			n += k->current != NULL &&
			    copy_may_read(c->nacos->gate->copy, c->user, k->path, k->current);
	}
	return n;
}

/* Clients know the public namespace by its empty ID. */
static json_t *
describe_namespace(struct slice id, int n_configs)
{
	const bool is_public = slice_eq(id, slice_str("public"));

	return json_pack("{ss% ss% sn si si si}", "namespace", id.ptr, is_public ? 0 : id.len,
	    "namespaceShowName", id.ptr, id.len, "namespaceDesc", "quota", NOMINAL_QUOTA,
	    "configCount", n_configs, "type", is_public ? TYPE_PUBLIC : TYPE_CUSTOM);
}

static void
add_namespaces(const struct nacos_call *c, const char *top, json_t *by_id)
{
	const struct copy_key *directory = copy_find(c->nacos->gate->copy, slice_str(top));
	const bool has_configs = strcmp(top, NACOS_CONFIGS) == 0;
	struct buf id;

	buf_init(&id, LIMIT_PATH);
	for (const struct copy_key *k = directory ? directory->children : NULL; k; k = k->next) {
		buf_reset(&id);
		if (k->current != NULL || !gate_unescape(k->name, SLICE_EMPTY, &id) ||
		    !copy_may_read(c->nacos->gate->copy, c->user, k->path, NULL))
			continue;
		if (has_configs || json_object_getn(by_id, (char *)id.ptr, id.len) == NULL)
			(void)json_object_setn_new(by_id, (char *)id.ptr, id.len,
			    describe_namespace(buf_slice(&id),
				has_configs ? count_configs(c, k) : 0));
	}
	buf_fini(&id);
}

void
nacos_list_namespaces(struct nacos_call *c)
{
	json_t *by_id, *list, *namespace;
	const char *id;

	if (!nacos_sync_if_possible(c))
		return;
	by_id = json_pack("{so}", "public", describe_namespace(slice_str("public"), 0));
	add_namespaces(c, NACOS_CONFIGS, by_id);
	add_namespaces(c, NACOS_SERVICES, by_id);
	list = json_array();
	json_object_foreach(by_id, id, namespace)
		(void)json_array_append(list, namespace);
	json_decref(by_id);
	nacos_succeed(c, json_pack("{so}", "namespaces", list));
}

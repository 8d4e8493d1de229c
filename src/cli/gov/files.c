/*
 * files.c: see files.h.
 */
#include "config.h"

#include "gov/files.h"

json_t *
path_request(const char *name, const char *rel)
{
	json_t *request = json_pack("{s:s}", "request", name);

	gov_json_set_path(request, rel);
	return request;
}

json_t *
file_facts(const struct gov_place *place, const char *rel)
{
	json_t *request = path_request("get", rel);

	json_object_update_new(request, json_pack("{s:b, s:b, s:b}", "content", false,
	    "attributes", true, "follow", true));
	return gov_call(place, request);
}

int
list_entries(struct gov_connection *connection, json_t *request, void (*each)(void *, json_t *),
    void *arg, json_t **ret_reply)
{
	json_t *reply, *entry;
	size_t i;
	int err;

	while ((err = gov_connection_call(connection, request, &reply)) == 0) {
		json_array_foreach(json_object_get(reply, "entries"), i, entry)
			each(arg, entry);
		if (json_object_get(reply, "next") == NULL) {
			*ret_reply = reply;
			break;
		}
		json_object_set(request, "after", json_object_get(reply, "next"));
		json_decref(reply);
	}
	json_decref(request);
	return err;
}

/*
 * compare.c: what differs between two revisions, asked one directory after the other.
 */
#include "config.h"

#include "actions/difference.h"

#include <sys/stat.h>

#include <stdlib.h>
#include <string.h>

#define ROOT_NODE "0000000000000001"

/* Between which revisions; 0: as if there were nothing. */
struct span {
	const struct gov_place *place;
	uint64_t from, to;
	bool is_new; /* it has another name than it had, if any */
};

static bool compare_dir(const struct span *, const char *node, struct differences *);

/* Of a directory, what is in it, too. */
static bool
compare_below(const struct span *s, json_t *name, struct differences *d)
{
	const json_t *was = json_object_get(name, "was"), *is = json_object_get(name, "is");
	const char *old = S_ISDIR(gov_int(was, "mode")) ? gov_str(was, "node") : "";
	const char *new = S_ISDIR(gov_int(is, "mode")) ? gov_str(is, "node") : "";
	struct span before = *s, after = *s;

	if (*old != '\0' && strcmp(old, new) == 0)
		return compare_dir(s, new, d);
	before.to = 0;
	after.is_new = true;
	return (*old == '\0' || compare_dir(&before, old, d)) &&
	    (*new == '\0' || compare_dir(&after, new, d));
}

/* Takes it. */
static json_t *
ask_names(const struct span *s, json_t *request, struct differences *d)
{
	json_t *reply, *name;
	size_t i;

	json_object_set_new(request, "request", json_string("compare"));
	json_object_set_new(request, "from", json_integer((json_int_t)s->from));
	json_object_set_new(request, "new", json_boolean(s->is_new));
	json_object_set_new(request, "to", json_integer((json_int_t)s->to));
	reply = gov_request(s->place, request);
	if (reply == NULL)
		return NULL;
	differences_add(d, json_object_get(reply, "names"));
	json_array_foreach(json_object_get(reply, "names"), i, name) {
		if (!compare_below(s, name, d)) {
			json_decref(reply);
			return NULL;
		}
	}
	return reply;
}

static bool
compare_dir(const struct span *s, const char *node, struct differences *d)
{
	json_t *request, *reply = NULL, *last, *hex;
	bool more;

	do {
		request = json_pack("{s:s}", "node", node);
		last = json_object_get(reply, "last");
		hex = json_object_get(reply, "last_hex");
		if (last != NULL)
			json_object_set(request, "last", last);
		if (hex != NULL)
			json_object_set(request, "last_hex", hex);
		json_decref(reply);
		reply = ask_names(s, request, d);
		more = json_object_get(reply, "last") != NULL;
	} while (more);
	json_decref(reply);
	return reply != NULL;
}

static int
by_path(const void *a, const void *b)
{
	return strcmp(((const struct difference *)a)->path, ((const struct difference *)b)->path);
}

bool
compare_revisions(const struct gov_place *place, uint64_t from, uint64_t to, const char *path,
    struct differences *ret)
{
	struct span s = {place, from, to, false};
	json_t *request, *reply;
	bool done;

	*ret = (struct differences){0};
	if (*path == '\0') {
		done = compare_dir(&s, ROOT_NODE, ret);
	} else {
		request = json_object();
		gov_json_set_path(request, path);
		reply = ask_names(&s, request, ret);
		done = reply != NULL;
		json_decref(reply);
	}
	if (!done) {
		differences_fini(ret);
		return false;
	}
	differences_pair(ret);
	if (ret->n > 0)
		qsort(ret->at, ret->n, sizeof(*ret->at), by_path);
	return true;
}

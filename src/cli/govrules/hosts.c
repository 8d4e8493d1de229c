/*
 * hosts.c: whom a step or a ring is about, by what nodes/ has of them.
 */
#include "config.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "govrules/govrules.h"
#include "rules/labels.h"

static int
by_bytes(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

static bool
is_selected(int nodes, const char *name, const char *selector)
{
	int dir = openat(nodes, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	char state[32], labels[LIMIT_HOST_FACTS_BYTES] = "";
	bool there = dir != -1 && note_read(dir, "state", state, sizeof(state)) == 0;

	if (dir != -1) {
		(void)note_read(dir, "labels", labels, sizeof(labels));
		close(dir);
	}
	return there && strcmp(state, "left") != 0 && labels_select(&(const struct labelled){
	    slice_str(name), slice_str(labels)}, slice_str(selector));
}

json_t *
hosts_selected(const char *mount, const char *selector)
{
	json_t *list = json_array();
	struct dirent **names = NULL;
	char path[PATH_MAX];
	int nodes, n;

	snprintf(path, sizeof(path), "%s/nodes", mount);
	nodes = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	n = nodes == -1 ? 0 : scandirat(nodes, ".", &names, NULL, by_bytes);
	for (int i = 0; i < n; i++) {
		if (*names[i]->d_name != '.' && is_selected(nodes, names[i]->d_name, selector))
			json_array_append_new(list, json_string(names[i]->d_name));
		free(names[i]);
	}
	free(names);
	if (nodes != -1)
		close(nodes);
	return list;
}

void
hosts_selector(const char *word, size_t len, struct buf *ret)
{
	buf_raw(ret, ",", ret->len != 0);
	buf_raw(ret, word, len);
	if (memchr(word, '=', len) != NULL || slice_eq(slice_of(word, len), slice_str("all")))
		return;
	buf_printf(ret, ",ring=");
	buf_raw(ret, word, len);
}

json_t *
hosts_disposable(const struct gov_place *place)
{
	json_t *reply = gov_try_optional(place, json_pack("{s:s}", "request", "hosts"));
	json_t *host, *found = json_object();
	size_t i;

	json_array_foreach(json_object_get(reply, "hosts"), i, host) {
		if (json_is_true(json_object_get(host, "disposable")))
			json_object_set(found, gov_str(host, "host"), host);
	}
	json_decref(reply);
	return found;
}

json_t *
hosts_take_departed(json_t *names, const json_t *disposable)
{
	json_t *name, *all = json_copy(names), *departed = json_array();
	size_t i;

	json_array_clear(names);
	json_array_foreach(all, i, name) {
		const json_t *host = json_object_get(disposable, json_string_value(name));

		json_array_append(json_is_true(json_object_get(host, "departed")) ? departed :
		    names, name);
	}
	json_decref(all);
	return departed;
}

void
hosts_note_skipped(const char *subject, const json_t *names)
{
	char text[200];

	list_print(names, text, sizeof(text));
	if (json_array_size(names) > 0)
		gov_note("%s: skipped disposable hosts that are offline: %s", subject, text);
}

bool
list_has(const json_t *list, const char *text)
{
	const json_t *one;
	size_t i;

	json_array_foreach(list, i, one) {
		if (json_is_string(one) && strcmp(json_string_value(one), text) == 0)
			return true;
	}
	return false;
}

void
list_print(const json_t *list, char *ret, size_t size)
{
	const json_t *one;
	size_t i, len = 0;

	*ret = '\0';
	json_array_foreach(list, i, one) {
		const char *text = json_is_string(one) ? json_string_value(one) : "?";

		if (len + strlen(text) + sizeof(" and 100000 more") + 1 > size) {
			snprintf(ret + len, size - len, " and %zu more", json_array_size(list) - i);
			return;
		}
		len += (size_t)snprintf(ret + len, size - len, "%s%s", i > 0 ? " " : "", text);
	}
}

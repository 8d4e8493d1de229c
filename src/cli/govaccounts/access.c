/*
 * access.c: options and output that 'gov account' and 'gov token' share.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/limits_requests.h"
#include "govaccounts/govaccounts.h"

int
access_parse_paths(const struct gov_args *args, const char *list, json_t *request)
{
	char copy[LIMIT_PATH], *rest = copy;
	bool whole_tree = false;
	struct gov_place place;
	const char *path;
	json_t *paths;

	if (list == NULL)
		return EXIT_OK;
	if (snprintf(copy, sizeof(copy), "%s", list) >= (int)sizeof(copy))
		return gov_usage("--path: the list is too long");
	paths = json_array();
	json_object_set_new(request, "paths", paths);
	while ((path = strsep(&rest, ",")) != NULL) {
		json_t *text;

		/* An unset shell variable must not grant the whole tree. */
		if (*path == '\0')
			return gov_usage("--path: a path is empty; use / for the whole tree");
		if (!gov_find_in_tree(args, strcmp(path, "/") == 0 ? "" : path, &place))
			return EXIT_FAILED;
		whole_tree = whole_tree || place.rel[0] == '\0';
		text = json_string(place.rel);
		gov_place_fini(&place);
		if (json_array_append_new(paths, text) != 0)
			return gov_usage("--path %s: the path is not valid UTF-8", path);
	}
	if (whole_tree)
		json_array_clear(paths);
	return EXIT_OK;
}

const char *
access_describe(const json_t *row)
{
	static char text[2 * LIMIT_SCOPE_BYTES];
	FILE *out = fmemopen(text, sizeof(text) - 1, "w");
	json_t *path;
	size_t i;

	if (out == NULL)
		return "?";
	if (json_is_true(json_object_get(row, "suspended")))
		fputs("suspended, ", out);
	fputs(json_is_true(json_object_get(row, "read_only")) ? "read-only" : "read-write", out);
	if (json_is_true(json_object_get(row, "validate")))
		fputs(", validate", out);
	if (json_is_true(json_object_get(row, "operator")))
		fputs(", operator", out);
	if (json_is_true(json_object_get(row, "proxy")))
		fputs(", proxy", out);
	if (json_is_true(json_object_get(row, "nss")))
		fputs(", nss", out);
	json_array_foreach(json_object_get(row, "paths"), i, path)
		fprintf(out, " /%s", json_string_value(path));
	fclose(out);
	return text;
}

static int
compare_rows(const void *a, const void *b, void *key)
{
	const char *name = *(const char **)key;

	return strcmp(gov_str(*(json_t *const *)a, name), gov_str(*(json_t *const *)b, name));
}

void
access_print_rows(const json_t *rows, const char *sort_key, void (*print_heading)(void),
    void (*print_row)(const json_t *))
{
	size_t n = json_array_size(rows);
	json_t **sorted = calloc(n + 1, sizeof(json_t *));

	if (sorted == NULL)
		exit(gov_fail("out of memory"));
	for (size_t i = 0; i < n; i++)
		sorted[i] = json_array_get(rows, i);
	qsort_r(sorted, n, sizeof(json_t *), compare_rows, &sort_key);
	if (!gov_json_enabled())
		print_heading();
	for (size_t i = 0; i < n; i++) {
		if (gov_json_enabled())
			gov_print_json(json_incref(sorted[i]));
		else
			print_row(sorted[i]);
	}
	free(sorted);
}

/*
 * names.c: see names.h.
 */
#include "config.h"

#include "nacos/names.h"

#include <assert.h>
#include <stdio.h>

#include "registration/nacos_file.h"

bool
nacos_group_path(const char *top, struct slice namespace, struct slice group,
    struct nacos_path *ret)
{
	(void)snprintf(ret->text, sizeof(ret->text), "%s", top);
	return nacos_path_add(ret, namespace.len > 0 ? namespace : slice_str("public")) &&
	    nacos_path_add(ret, group.len > 0 ? group : slice_str(NACOS_DEFAULT_GROUP));
}

bool
nacos_path_add(struct nacos_path *path, struct slice name)
{
	size_t at = strlen(path->text), len;
	struct slice label;

	assert(at + GATE_NAME_BYTES + 2 <= sizeof(path->text));
	path->text[at++] = '/';
	len = gate_escape(name, path->text + at, &label);
	path->text[at + len] = '\0';
	return len > 0 && label.len == 0;
}

const char *
nacos_type_named(struct slice name)
{
	static const char *const types[] = {"text", "json", "xml", "yaml", "html", "properties",
	    "toml", NULL};

	for (const char *const *type = types; *type != NULL; type++) {
		if (slice_eq(name, slice_str(*type)))
			return *type;
	}
	return slice_eq(name, slice_str("yml")) ? "yaml" : NULL;
}

const char *
nacos_type_of(struct slice path, struct slice label)
{
	const char *type = nacos_type_named(label);
	struct slice stem, suffix;

	if (type == NULL && nacos_split_last(path, '.', &stem, &suffix))
		type = nacos_type_named(suffix);
	return type != NULL ? type : "text";
}

/*
 * change_args.c: reads the arguments of the requests that write files.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "operations/changes/change.h"
#include "operations/history/history.h"

int
change_get_path(const struct compilation *c, json_t *o, const char *key, char ret[LIMIT_PATH])
{
	char bytes[LIMIT_PATH];
	size_t start = 0, end;
	struct slice path;

	*ret = '\0';
	if (!history_get_path(o, key, bytes, sizeof(bytes) - 1, &end))
		end = 0;
	while (start < end && bytes[start] == '/')
		start++;
	while (start < end && bytes[end - 1] == '/')
		end--;
	path = slice_of(bytes + start, end - start);
	if (!path_valid(path))
		return ctl_refuse(c->reply, -EINVAL, "\"%s\" must be a path below the root of the "
		    "tree, without \".\" or \"..\", for example config/app.conf", key);
	ret[slice_copy(ret, path).len] = '\0';
	return 0;
}

uint64_t
change_number(const json_t *o, const char *key, uint64_t absent)
{
	const json_t *value = json_object_get(o, key);

	if (json_is_string(value))
		return strtoul(json_string_value(value), NULL, 8);
	return value != NULL ? (uint64_t)json_integer_value(value) : absent;
}

bool
change_flag(const json_t *o, const char *key)
{
	return json_is_true(json_object_get(o, key));
}

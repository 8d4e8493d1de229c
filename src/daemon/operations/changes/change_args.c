/*
 * change_args.c: checks and reads the arguments of the requests that write files.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "operations/changes/change.h"
#include "operations/history/history.h"

/* Keys of every request.  The dispatcher and the identification of the caller read them. */
static const struct change_key common_keys[] = {{.name = "request"}, {.name = "request_id"},
    {.name = "sync"}, {.name = "token"}, {.name = "as"}, {.name = "scope"}, {.name = "program"},
    {.name = "traceparent"}, {.name = "message"}, {.name = "break_glass"}, {.name = "by"},
    {.name = "sudo_user"}, {.name = "sudo_uid"}, {0}};

static bool
is_number_up_to(const json_t *value, uint64_t max)
{
	return json_is_integer(value) && json_integer_value(value) >= 0 &&
	    (uint64_t)json_integer_value(value) <= max;
}

/* Returns NULL if the value is valid. */
static const char *
expected_type(const struct change_key *key, const json_t *value)
{
	const char *text = json_string_value(value);

	switch (key->type) {
	case KEY_STRING:
		return text != NULL ? NULL : "a string";
	case KEY_FLAG:
		return json_is_boolean(value) ? NULL : "true or false";
	case KEY_NUMBER:
		return is_number_up_to(value, key->max != 0 ? key->max : INT64_MAX) ? NULL :
		    "a non-negative integer within its limit";
	case KEY_OBJECT:
		return json_is_object(value) ? NULL : "an object";
	case KEY_LIST:
		return json_is_array(value) ? NULL : "a list";
	case KEY_MODE:
		break;
	}
	return is_number_up_to(value, 07777) || (text != NULL && *text != '\0' &&
	    text[strspn(text, "01234567")] == '\0' && strtoul(text, NULL, 8) <= 07777) ? NULL :
	    "permission bits, for example \"0640\"";
}

int
change_check_keys(const json_t *o, const struct change_key *key, json_t *reply)
{
	for (; key->name != NULL; key++) {
		const json_t *value = json_object_get(o, key->name);
		const char *expected = value != NULL ? expected_type(key, value) : NULL;

		if (expected != NULL)
			return ctl_refuse(reply, -EINVAL, "\"%s\" must be %s", key->name, expected);
	}
	return 0;
}

static bool
lists_key(const struct change_key *key, const char *name)
{
	for (; key != NULL && key->name != NULL; key++) {
		if (strcmp(key->name, name) == 0)
			return true;
	}
	return false;
}

static int
refuse_unknown_key(const char *name, json_t *reply)
{
	return ctl_refuse(reply, -EINVAL, "unknown key \"%.64s\"; nothing was changed", name);
}

int
change_check_request(json_t *request, const struct change_key *keys,
    const struct change_key *more, json_t *reply)
{
	const char *name;
	json_t *value;

	json_object_foreach(request, name, value) {
		if (!lists_key(keys, name) && !lists_key(more, name) &&
		    !lists_key(common_keys, name))
			return refuse_unknown_key(name, reply);
	}
	if (more != NULL && change_check_keys(request, more, reply) != 0)
		return -EINVAL;
	return change_check_keys(request, keys, reply);
}

int
change_check_object(json_t *o, const struct change_key *keys, json_t *reply)
{
	const char *name;
	json_t *value;

	json_object_foreach(o, name, value) {
		if (!lists_key(keys, name))
			return refuse_unknown_key(name, reply);
	}
	return change_check_keys(o, keys, reply);
}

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
	return scope_covers(&c->who->scope, path) ? 0 :
	    ctl_refuse_as(c->reply, REFUSAL_out_of_scope);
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

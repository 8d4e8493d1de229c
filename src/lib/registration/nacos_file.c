/*
 * nacos_file.c: see nacos_file.h.
 */
#include "config.h"

#include "registration/nacos_file.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

#include "base/split.h"

enum { WEIGHT_MAX = 10000 };

size_t
nacos_count_values(struct slice text)
{
	const char *p = text.ptr;
	bool in_string = false;
	size_t n = 1;

	for (size_t i = 0; i < text.len; i++) {
		if (p[i] == '"')
			in_string = !in_string;
		else if (in_string)
			i += p[i] == '\\';
		else
			n += p[i] == ',' || p[i] == '[' || p[i] == '{';
	}
	return n;
}

json_t *
nacos_parse_object(struct slice text)
{
	json_t *object;

	if (nacos_count_values(text) > LIMIT_NACOS_VALUES)
		return NULL;
	object = json_loadb(text.ptr, text.len, JSON_ALLOW_NUL, NULL);
	if (json_is_object(object))
		return object;
	json_decref(object);
	return NULL;
}

struct slice
nacos_text(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);

	if (!json_is_string(value))
		return slice_str("");
	return slice_of(json_string_value(value), json_string_length(value));
}

double
nacos_number(const json_t *object, const char *key, double absent)
{
	const json_t *value = json_object_get(object, key);
	double number;
	char *end;

	if (value == NULL || json_is_null(value))
		return absent;
	if (!json_is_string(value))
		return json_is_number(value) ? json_number_value(value) : NAN;
	number = strtod(json_string_value(value), &end);
	return *end == '\0' && json_string_length(value) > 0 ? number : NAN;
}

bool
nacos_flag(const json_t *object, const char *key, bool absent)
{
	const json_t *value = json_object_get(object, key);

	if (json_is_string(value))
		return strcasecmp(json_string_value(value), "true") == 0;
	return json_is_boolean(value) ? json_is_true(value) : absent;
}

json_t *
nacos_parse_pairs(struct slice text)
{
	json_t *object = json_object();

	while (text.len > 0) {
		struct slice pair = slice_split(&text, ','), value = pair;
		struct slice key = slice_split(&value, '=');

		if (key.len == pair.len || memchr(key.ptr, '\0', key.len) != NULL ||
		    json_object_setn_new(object, key.ptr, key.len,
		    json_stringn(value.ptr, value.len)) != 0) {
			json_decref(object);
			return NULL;
		}
	}
	return object;
}

static json_t *
parse_metadata(const json_t *instance)
{
	json_t *given = json_object_get(instance, "metadata");
	struct slice text = nacos_text(instance, "metadata");

	if (json_is_object(given))
		return json_copy(given);
	if (given == NULL || json_is_null(given) || slice_eq(text, slice_str("null")))
		return json_object();
	if (!json_is_string(given) || text.len > LIMIT_NACOS_INSTANCE)
		return NULL;
	return slice_begins(text, "{") ? nacos_parse_object(text) : nacos_parse_pairs(text);
}

/* One value that is not a string would make typed clients reject the service's whole list. */
static void
stringify_values(json_t *metadata)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(metadata, next, key, value) {
		if (json_is_null(value)) {
			(void)json_object_del(metadata, key);
		} else if (!json_is_string(value)) {
			char *text = json_dumps(value,
			    JSON_ENCODE_ANY | JSON_COMPACT | JSON_REAL_PRECISION(15));

			(void)json_object_set_new(metadata, key, json_string(text));
			free(text);
		}
	}
}

const char *
nacos_instance_settings(const json_t *instance, json_t **ret)
{
	double weight = nacos_number(instance, "weight", 1);
	json_t *metadata;

	if (!(weight >= 0 && weight <= WEIGHT_MAX))
		return "the weight must be a number from 0 to 10000";
	metadata = parse_metadata(instance);
	if (metadata == NULL)
		return "the metadata must be a JSON object or k=v,k=v, of at most 32 KiB";
	stringify_values(metadata);
	*ret = json_pack("{sf sb sb so}", "weight", weight,
	    "enabled", nacos_flag(instance, "enabled", nacos_flag(instance, "enable", true)),
	    "healthy", nacos_flag(instance, "healthy", true), "metadata", metadata);
	return NULL;
}

const char *
nacos_instance_read(struct slice content, json_t **ret)
{
	json_t *file = content.len <= LIMIT_NACOS_INSTANCE ? nacos_parse_object(content) : NULL;
	const char *mistake = "it is not a JSON object of at most 32 KiB";

	if (file != NULL || content.len == 0 || slice_eq(content, slice_str("\n")))
		mistake = nacos_instance_settings(file, ret);
	if (mistake != NULL)
		(void)nacos_instance_settings(NULL, ret);
	json_decref(file);
	return mistake;
}

/* Accepts only the spelling that nacos_instance_path() produces.  Returns -1 otherwise. */
static int
parse_port(struct slice text)
{
	const char *p = text.ptr;
	int port = 0;

	if (text.len == 0 || text.len > 5 || (text.len > 1 && p[0] == '0'))
		return -1;
	for (size_t i = 0; i < text.len; i++) {
		if (p[i] < '0' || p[i] > '9')
			return -1;
		port = port * 10 + (p[i] - '0');
	}
	return port <= UINT16_MAX ? port : -1;
}

bool
nacos_split_last(struct slice text, char separator, struct slice *ret_head, struct slice *ret_tail)
{
	const char *found = text.len > 0 ? memrchr(text.ptr, separator, text.len) : NULL;

	if (found == NULL)
		return false;
	*ret_head = slice_of(text.ptr, (size_t)(found - (const char *)text.ptr));
	*ret_tail = slice_of(found + 1, text.len - ret_head->len - 1);
	return true;
}

bool
nacos_name_parse(struct slice name, struct nacos_name *ret)
{
	struct slice address, port;

	if (!nacos_split_last(name, '@', &address, &ret->cluster) ||
	    !nacos_split_last(address, ':', &ret->ip, &port))
		return false;
	ret->port = parse_port(port);
	return ret->cluster.len != 0 && ret->ip.len != 0 && ret->port >= 0;
}

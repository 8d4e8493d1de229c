/*
 * schema.c: see schema.h.
 */
#include "config.h"

#include "protocol/schema.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"

const struct schema_field *
schema_next_field(const struct schema *object, const struct schema_field *previous)
{
	const struct schema_field *field = previous != NULL ? previous + 1 : object->fields;

	assert(object->kind == SCHEMA_OBJECT);
	while (field->name != NULL && field->type == NULL)
		field++;
	return field->name != NULL ? field : NULL;
}

bool
schema_has_key(const struct schema_field *field, const char *key)
{
	const size_t len = strlen(field->name);

	if (strncmp(key, field->name, len) != 0)
		return false;
	if (field->type->kind == SCHEMA_PATH && strcmp(key + len, "_hex") == 0)
		return true;
	return key[len] == '\0';
}

const struct schema_field *
schema_find(const struct schema *object, const char *key)
{
	const struct schema_field *field = schema_next_field(object, NULL);

	while (field != NULL && !schema_has_key(field, key))
		field = schema_next_field(object, field);
	return field;
}

bool
schema_requires(const struct schema *object, const struct schema_field *field)
{
	assert(object->kind == SCHEMA_OBJECT);
	for (const struct schema_field *f = object->fields; f->type != NULL; f++) {
		if (f == field)
			return true;
	}
	return false;
}

bool
schema_is_given(const struct schema_field *field, const json_t *object)
{
	char hex_key[64];

	assert(strlen(field->name) + sizeof("_hex") <= sizeof(hex_key));
	if (json_object_get(object, field->name) != NULL)
		return true;
	snprintf(hex_key, sizeof(hex_key), "%s_hex", field->name);
	return field->type->kind == SCHEMA_PATH && json_object_get(object, hex_key) != NULL;
}

static bool __attribute__((format(printf, 2, 3)))
explain(struct schema_error *error, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(error->text, sizeof(error->text), fmt, ap);
	va_end(ap);
	return false;
}

bool
schema_reject_key(const char *key, struct schema_error *error)
{
	return explain(error, "unknown key \"%.64s\"; nothing was changed", key);
}

static bool
is_count_up_to(const json_t *value, uint64_t max)
{
	return json_is_integer(value) && json_integer_value(value) >= 0 &&
	    (uint64_t)json_integer_value(value) <= max;
}

static bool
is_mode(const json_t *value)
{
	const char *text = json_string_value(value);

	if (text == NULL)
		return is_count_up_to(value, 07777);
	if (*text == '\0' || text[strspn(text, "01234567")] != '\0')
		return false;
	return strtoul(text, NULL, 8) <= 07777;
}

/* Returns NULL if the value is of that kind. */
static const char *
expected_kind(enum schema_kind kind, const json_t *value)
{
	switch (kind) {
	case SCHEMA_ANY:
		return NULL;
	case SCHEMA_FLAG:
		return json_is_boolean(value) ? NULL : "true or false";
	case SCHEMA_COUNT:
		return is_count_up_to(value, INT64_MAX) ? NULL : "a non-negative integer";
	case SCHEMA_INTEGER:
		return json_is_integer(value) ? NULL : "an integer";
	case SCHEMA_REAL:
		return json_is_number(value) ? NULL : "a number";
	case SCHEMA_TEXT:
	case SCHEMA_PATH:
		return json_is_string(value) ? NULL : "a string";
	case SCHEMA_TEXT_OR_NULL:
		return json_is_string(value) || json_is_null(value) ? NULL : "a string or null";
	case SCHEMA_MODE:
		return is_mode(value) ? NULL : "permission bits, for example \"0640\"";
	case SCHEMA_REVISION:
		return json_is_string(value) || json_is_integer(value) ? NULL :
		    "a revision number or a string";
	case SCHEMA_LIST:
		return json_is_array(value) ? NULL : "an array";
	case SCHEMA_MAP:
	case SCHEMA_OBJECT:
		return json_is_object(value) ? NULL : "an object";
	}
	abort();
}

static bool
check_choice(const char *const *choices, const char *key, const char *text,
    struct schema_error *error)
{
	for (size_t i = 0; choices[i] != NULL; i++) {
		if (strcmp(choices[i], text) == 0)
			return true;
	}
	(void)explain(error, "\"%.64s\" must be one of:", key);
	for (size_t i = 0; choices[i] != NULL; i++) {
		const size_t len = strlen(error->text);

		snprintf(error->text + len, sizeof(error->text) - len, " %s", choices[i]);
	}
	return false;
}

/* The depth of the recursion is that of the schema, whatever the client sends. */
/* NOLINTBEGIN(misc-no-recursion) */
static bool
check_object(const struct schema *type, json_t *object, struct schema_error *error)
{
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value) {
		const struct schema_field *field = schema_find(type, key);

		if (field == NULL)
			return schema_reject_key(key, error);
		if (!schema_check_field(field, key, value, error))
			return false;
	}
	return schema_check_required(type, object, error);
}

static bool
check_value(const struct schema *type, const char *key, json_t *value, struct schema_error *error)
{
	const char *expected = expected_kind(type->kind, value), *name;
	char item_key[80];
	json_t *item;
	size_t i;

	if (expected != NULL)
		return explain(error, "\"%.80s\" must be %s", key, expected);
	if (type->max != 0 && !is_count_up_to(value, type->max))
		return explain(error, "\"%.80s\" must be at most %" PRIu64, key, type->max);
	if (type->choices != NULL)
		return check_choice(type->choices, key, json_string_value(value), error);
	if (type->kind == SCHEMA_OBJECT)
		return check_object(type, value, error);
	json_array_foreach(value, i, item) {
		snprintf(item_key, sizeof(item_key), "%.40s[%zu]", key, i);
		if (type->items != NULL && !check_value(type->items, item_key, item, error))
			return false;
	}
	json_object_foreach(value, name, item) {
		if (type->items != NULL && !check_value(type->items, name, item, error))
			return false;
	}
	return true;
}

/* Some operations would take a path that they cannot decode for the root. */
static bool
is_decodable_path(const json_t *value, bool is_hex)
{
	const size_t len = json_string_length(value);

	if (!is_hex)
		return len < LIMIT_PATH;
	return len % 2 == 0 && len / 2 < LIMIT_PATH &&
	    strspn(json_string_value(value), "0123456789abcdefABCDEF") == len;
}

bool
schema_check_field(const struct schema_field *field, const char *key, json_t *value,
    struct schema_error *error)
{
	const bool is_hex = strcmp(key, field->name) != 0;

	assert(!is_hex || field->type->kind == SCHEMA_PATH);
	if (!check_value(field->type, key, value, error))
		return false;
	if (field->type->kind == SCHEMA_PATH && !is_decodable_path(value, is_hex))
		return explain(error, "\"%s\" is malformed or too long", key);
	return true;
}
/* NOLINTEND(misc-no-recursion) */

bool
schema_check_required(const struct schema *type, const json_t *object, struct schema_error *error)
{
	assert(type->kind == SCHEMA_OBJECT && json_is_object(object));
	for (const struct schema_field *field = type->fields; field->type != NULL; field++) {
		if (!schema_is_given(field, object))
			return explain(error, "\"%s\" is required", field->name);
	}
	return true;
}

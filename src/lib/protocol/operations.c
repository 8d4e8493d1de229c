/*
 * operations.c: compiles types.def and operations.def into constants.
 */
#include "config.h"

#include "protocol/operations.h"

#include <assert.h>
#include <string.h>

#include "base/limits.h"

static const struct schema schema_any = {.kind = SCHEMA_ANY};
static const struct schema schema_flag = {.kind = SCHEMA_FLAG};
static const struct schema schema_count = {.kind = SCHEMA_COUNT};
static const struct schema schema_integer = {.kind = SCHEMA_INTEGER};
static const struct schema schema_real = {.kind = SCHEMA_REAL};
static const struct schema schema_text = {.kind = SCHEMA_TEXT};
static const struct schema schema_text_or_null = {.kind = SCHEMA_TEXT_OR_NULL};
static const struct schema schema_path = {.kind = SCHEMA_PATH};
static const struct schema schema_mode = {.kind = SCHEMA_MODE};
static const struct schema schema_revision = {.kind = SCHEMA_REVISION};

#define SCHEMA(...) (&(const struct schema){__VA_ARGS__})
#define FIELDS(...) .kind = SCHEMA_OBJECT, .fields = (const struct schema_field[]){__VA_ARGS__, {0}}

#define OPTIONAL {"", NULL}
#define OF(key, type) {#key, &schema_##type}
#define FLAG(key) {#key, &schema_flag}
#define COUNT(key) {#key, &schema_count}
#define REAL(key) {#key, &schema_real}
#define TEXT(key) {#key, &schema_text}
#define PATH(key) {#key, &schema_path}
#define AT_MOST(key, limit) {#key, SCHEMA(.kind = SCHEMA_COUNT, .max = (limit))}
#define CHOICE(key, ...) \
	{#key, SCHEMA(.kind = SCHEMA_TEXT, .choices = (const char *const[]){__VA_ARGS__, NULL})}
#define LIST(key, type) {#key, SCHEMA(.kind = SCHEMA_LIST, .items = &schema_##type)}
#define MAP(key, type) {#key, SCHEMA(.kind = SCHEMA_MAP, .items = &schema_##type)}
#define OBJECT(key, ...) {#key, SCHEMA(FIELDS(__VA_ARGS__))}
#define OBJECTS(key, ...) {#key, SCHEMA(.kind = SCHEMA_LIST, .items = SCHEMA(FIELDS(__VA_ARGS__)))}

#define TYPE(type, ...) const struct schema schema_##type = {.name = #type, FIELDS(__VA_ARGS__)};
#include "protocol/types.def"

#define ARGS(...) .args = SCHEMA(FIELDS(__VA_ARGS__))
#define REPLY(...) .reply = SCHEMA(FIELDS(FLAG(ok), __VA_ARGS__))
#define REPLY_OF(type) .reply = (&schema_##type)
#define UNCHECKED_WITHOUT_ID .check = CHECK_WITH_ID
#define UNCHECKED .check = CHECK_NEVER
#define OPERATION(name, users, effect, scope, handler, ...) \
	{name, USERS_##users, EFFECT_##effect, SCOPE_##scope, __VA_ARGS__},
#define ROUTE(...)
const struct operation operations[] = {
#include "protocol/operations.def"
};

const struct operation *
operation_find(const char *name)
{
	for (size_t i = 0; name != NULL && i < sizeof(operations) / sizeof(*operations); i++) {
		if (strcmp(operations[i].name, name) == 0)
			return &operations[i];
	}
	return NULL;
}

const struct schema_field *
operation_argument(const struct operation *op, const char *key)
{
	const struct schema_field *field = op->args != NULL ? schema_find(op->args, key) : NULL;

	return field != NULL ? field : schema_find(&schema_Request, key);
}

/*
 * Handlers read a missing key as its default, so a write must have no unknown key: a misspelled
 * "undo" would confirm a change, and a misspelled "dry_run" would commit one.
 */
bool
operation_check(const struct operation *op, json_t *request, struct schema_error *error)
{
	const char *key;
	json_t *value;

	assert(json_is_object(request));
	if (op->check == CHECK_NEVER)
		return true;
	if (op->check == CHECK_WITH_ID && json_object_get(request, "request_id") == NULL)
		return true;
	json_object_foreach(request, key, value) {
		const struct schema_field *field = operation_argument(op, key);

		if (field == NULL && op->effect != EFFECT_READS)
			return schema_reject_key(key, error);
		if (field != NULL && !schema_check_field(field, key, value, error))
			return false;
	}
	return op->args == NULL || schema_check_required(op->args, request, error);
}

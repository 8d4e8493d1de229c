/*
 * schema.h: the types of JSON arguments and replies, and the one check of a value against them.
 *
 * Schemas are constants; operations.def and types.def define them.
 */
#ifndef PROTOCOL_SCHEMA_H
#define PROTOCOL_SCHEMA_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum schema_kind {
	SCHEMA_ANY,
	SCHEMA_FLAG,
	SCHEMA_COUNT,	/* an integer from 0 */
	SCHEMA_INTEGER, /* may be negative */
	SCHEMA_REAL,
	SCHEMA_TEXT,
	SCHEMA_TEXT_OR_NULL,
	SCHEMA_PATH,	 /* bytes: UTF-8 under NAME, or hexadecimal under NAME_hex */
	SCHEMA_MODE,	 /* permission bits: an octal string or a number */
	SCHEMA_REVISION, /* a number, or text such as a tag */
	SCHEMA_LIST,
	SCHEMA_MAP, /* an object with arbitrary keys */
	SCHEMA_OBJECT,
};

struct schema_field {
	const char *name;	   /* NULL ends the array */
	const struct schema *type; /* NULL: not a field; the fields after it are optional */
};

struct schema {
	enum schema_kind kind;
	const char *name;		   /* of a type in types.def; otherwise NULL */
	uint64_t max;			   /* COUNT; 0: no limit */
	const char *const *choices;	   /* TEXT: the allowed values and NULL; NULL: any text */
	const struct schema *items;	   /* LIST and MAP */
	const struct schema_field *fields; /* OBJECT */
};

/* An explanation for the client. */
struct schema_error {
	char text[200];
};

/* The field of an object after `previous' (NULL: the first), or NULL. */
const struct schema_field *schema_next_field(const struct schema *,
    const struct schema_field *previous);
/* A path has two keys: its name, and its name with _hex. */
bool schema_has_key(const struct schema_field *, const char *key);
/* The field that has this key, or NULL. */
const struct schema_field *schema_find(const struct schema *, const char *key);
bool schema_requires(const struct schema *, const struct schema_field *);
/* Does the object have the field, under either key? */
bool schema_is_given(const struct schema_field *, const json_t *object);

/* Checks the value of one key.  Objects inside the value must have no unknown keys. */
bool schema_check_field(const struct schema_field *, const char *key, json_t *value,
    struct schema_error *);
bool schema_check_required(const struct schema *, const json_t *object, struct schema_error *);
/* Explains that no field has the key.  Returns false. */
bool schema_reject_key(const char *key, struct schema_error *);

#endif

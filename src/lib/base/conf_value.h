/*
 * conf_value.h: between conf.c, which reads the file, and its values.
 */
#ifndef BASE_CONF_VALUE_H
#define BASE_CONF_VALUE_H

#include "base/conf.h"

enum conf_type { /* as conf.def calls them */
	CONF_NAME,
	CONF_ADDRESS,
	CONF_DOOR,
	CONF_AUTH,
	CONF_TLS,
	CONF_STRIP,
	CONF_SWITCH,
	CONF_PATH,
	CONF_COMMAND,
	CONF_URL,
	CONF_BUCKET,
	CONF_CONTEXT,
	CONF_SPAN,
	CONF_LABELS,
	CONF_LEVEL,
	CONF_CLUSTER,
	CONF_TIME,
	CONF_SIZE,
	CONF_COUNT,
	N_CONF_TYPES
};

struct conf_key {
	const char *section, *name, *value; /* value: the default */
	enum conf_type type;
	size_t offset; /* of the field in struct conf */
	uint32_t min, max;
};

/* Checks the text and sets the key's field by it; -EINVAL. */
int conf_value_set(struct conf *, const struct conf_key *, const char *text);
/* Completes "must be ..."; valid until the next call. */
const char *conf_value_kind(const struct conf_key *);
/* A host's name; ret has CONF_NAME_BYTES.  -EINVAL. */
int conf_value_name(const char *text, char *ret);

#endif

/*
 * attributes.h: the extended attributes that can be set, besides user.*; see attributes.def.
 */
#ifndef COMMAND_ATTRIBUTES_H
#define COMMAND_ATTRIBUTES_H

#include <stdint.h>

#include "base/slice.h"

struct attribute {
	const char *name;
	enum { ATTRIBUTE_SETTING, ATTRIBUTE_RULE, ATTRIBUTE_POSIX_ACL } kind;
	uint32_t level; /* the first feature level that knows it */
	bool trims;
};

const struct attribute *attribute_find(struct slice name); /* NULL: it is not in the table */
/* The value as it is to be stored. */
struct slice attribute_trim(struct slice name, struct slice value);

#endif

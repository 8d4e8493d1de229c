/*
 * attributes.c: see attributes.h.
 */
#include "config.h"

#include "command/attributes.h"

#include "command/command.h"

static const struct attribute attributes[] = {
#define ATTRIBUTE(name, kind, level, trims) {name, ATTRIBUTE_##kind, level, trims},
#include "command/attributes.def"
#undef ATTRIBUTE
};

const struct attribute *
attribute_find(struct slice name)
{
	for (size_t i = 0; i < sizeof(attributes) / sizeof(*attributes); i++) {
		if (slice_eq(name, slice_str(attributes[i].name)))
			return &attributes[i];
	}
	return NULL;
}

struct slice
attribute_trim(struct slice name, struct slice value)
{
	const struct attribute *a = attribute_find(name);
	const char *text = value.ptr;

	if (a == NULL || !a->trims)
		return value;
	while (value.len > 0 && (text[value.len - 1] == '\r' || text[value.len - 1] == '\n'))
		value.len--;
	return value;
}

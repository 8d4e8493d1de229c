/*
 * partitions.c: see partitions.h.
 */
#include "config.h"

#include "rules/partitions.h"

#include <stdio.h>

bool
partition_name_is_valid(struct slice name)
{
	const char *text = name.ptr;

	for (size_t i = 0; i < name.len; i++) {
		bool is_alphanumeric = (text[i] >= 'a' && text[i] <= 'z') ||
		    (text[i] >= '0' && text[i] <= '9');

		if (!is_alphanumeric && (i == 0 || (text[i] != '-' && text[i] != '_')))
			return false;
	}
	return name.len > 0 && name.len <= LIMIT_PARTITION_NAME;
}

bool
partition_is_link(const char *name, struct slice target)
{
	char expected[sizeof(PARTITION_LINK_FORMAT) + LIMIT_PARTITION_NAME];

	snprintf(expected, sizeof(expected), PARTITION_LINK_FORMAT, name);
	return partition_name_is_valid(slice_str(name)) && slice_eq(target, slice_str(expected));
}

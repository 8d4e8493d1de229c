/*
 * unified_json.h: unified diffs for reviewers, as JSON strings.
 */
#ifndef CHANGES_UNIFIED_JSON_H
#define CHANGES_UNIFIED_JSON_H

#include <jansson.h>

#include "base/slice.h"

/*
 * As unified_print(), but UTF-16 is converted and other bytes that are not UTF-8 are escaped.  Last
 * lines that start with a backslash then say so.  NULL: out of memory.
 */
json_t *unified_json(const char *old_path, struct slice old, const char *new_path,
    struct slice now);

#endif

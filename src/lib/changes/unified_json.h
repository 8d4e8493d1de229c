/*
 * unified_json.h: unified diffs for reviewers, as JSON strings, and their decoding of text.
 */
#ifndef CHANGES_UNIFIED_JSON_H
#define CHANGES_UNIFIED_JSON_H

#include <jansson.h>

#include "base/slice.h"

struct decoded_text {
	struct slice text;
	const char *encoding; /* from which `text' was converted, or NULL */
	char *converted;      /* owned */
};

/* Converts UTF-16 that has a byte order mark.  An unpaired surrogate becomes invalid UTF-8. */
struct decoded_text decode_utf16(struct slice content);
bool is_utf8_text(const char *, size_t len); /* and without a NUL */
size_t utf8_put(char *out, uint32_t c);	     /* returns the length: 1 to 4 */

/*
 * As unified_print(), but UTF-16 is converted and other bytes that are not UTF-8 are escaped.  Last
 * lines that start with a backslash then say so.  NULL: out of memory.
 */
json_t *unified_json(const char *old_path, struct slice old, const char *new_path,
    struct slice now);

#endif

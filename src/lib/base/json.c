/*
 * json.c: see json.h.
 */
#include "config.h"

#include "base/json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hex.h"

json_t *
json_of_text(struct slice bytes)
{
	json_t *text = json_stringn(bytes.len > 0 ? bytes.ptr : "", bytes.len);
	char *copy;

	if (text != NULL || (copy = strndup(bytes.ptr, bytes.len)) == NULL)
		return text;
	for (char *p = copy; *p != '\0'; p++)
		if ((unsigned char)*p >= 0x80)
			*p = '?';
	text = json_string(copy);
	free(copy);
	return text;
}

void
json_set_path(json_t *o, const char *key, struct slice path)
{
	json_t *text = json_of_text(path);
	char hex_key[32], *hex;
	bool exact = slice_eq(path, slice_of(json_string_value(text), json_string_length(text)));

	json_object_set_new(o, key, text);
	if (exact || (hex = malloc(2 * path.len + 1)) == NULL)
		return;
	hex_print(path.ptr, path.len, hex);
	snprintf(hex_key, sizeof(hex_key), "%s_hex", key);
	json_object_set_new(o, hex_key, json_string(hex));
	free(hex);
}

void
json_set_text(json_t *o, const char *key, const char *text)
{
	json_object_set_new(o, key, json_of_text(slice_str(text)));
}

void
json_set_number(json_t *o, const char *key, uint64_t n)
{
	json_object_set_new(o, key, json_integer((json_int_t)n));
}

void
json_set_id(json_t *o, const char *key, uint64_t id)
{
	char hex[17];

	snprintf(hex, sizeof(hex), "%016" PRIx64, id);
	json_object_set_new(o, key, json_string(hex));
}

/*
 * items.h: the JSON forms of an encoded change set (apply_add() in command/command.h).
 *
 * govfs-control(7) describes the keys.
 */
#ifndef CHANGES_ITEMS_H
#define CHANGES_ITEMS_H

#include <jansson.h>

#include "changes/unified.h"
#include "command/command.h"
#include "command/spaces.h"

/* Reads a path as it is before the change set.  Sets *ret_mode if the path exists, even if its
 * content is unreadable.  Returns 0 or -errno. */
struct items_origin {
	int (*read)(const void *arg, const char *path, uint32_t *ret_mode, struct buf *ret);
	const void *arg;
};

/* The value of an extended attribute: text, or 0x and hexadecimal digits. */
json_t *items_attribute_value(struct slice);
/* The reverse, for text that a NUL follows.  Anything but valid digits stands for itself. */
struct slice items_attribute_bytes(struct slice text, uint8_t room[LIMIT_KEY_NAME]);
/* The "changes" of a request. */
json_t *items_to_changes(struct slice items);
/* The "files" of a dry run. */
json_t *items_describe(struct slice items, const struct items_origin *);
/* The same as a patch.  Lines that start with # show what a patch cannot express. */
void items_print(struct slice items, const struct items_origin *,
    bool uses_names /* see acl_text.h */, const struct diff_output *);

#endif

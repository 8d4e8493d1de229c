/*
 * saved_file.h: the data of a put_back command, which is a file's content and extended attributes.
 */
#ifndef COMMAND_SAVED_FILE_H
#define COMMAND_SAVED_FILE_H

#include "base/buf.h"
#include "base/limits.h"
#include "base/reader.h"

/* The rest of a command takes at most as much as it does beside the largest patch. */
#define SAVED_FILE_MAX (LIMIT_FILE_MAX + 4096)

/* Call the first once, and then the second for each attribute. */
void saved_file_add_content(struct buf *, struct slice content);
void saved_file_add_xattr(struct buf *, struct slice name, struct slice value);

/* These two are for data that saved_file_valid() has accepted. */
struct slice saved_file_content(struct reader *);
bool saved_file_next_xattr(struct reader *, struct slice *ret_name, struct slice *ret_value);

/* `mode' must be that of a regular file or of a symbolic link. */
bool saved_file_valid(struct slice data, uint32_t mode);

#endif

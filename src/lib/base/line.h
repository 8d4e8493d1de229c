/*
 * line.h: a line of text that may be printed anywhere, whoever wrote it.
 *
 * It is UTF-8, and nothing in it moves a cursor, ends a line, or turns around what
 * stands beside it.
 */
#ifndef BASE_LINE_H
#define BASE_LINE_H

#include "base/slice.h"

bool line_valid(struct slice);
/*
 * Makes one of any bytes: what isn't text becomes '?', and what a line can't have a
 * blank, of which there are no two beside each other, and none at the ends.  What is more
 * than size is cut between two characters.  The length; there is no NUL behind it.
 */
size_t line_clean(struct slice bytes, char *ret, size_t size);
/*
 * The same text, but for what a line can't have: of that each byte is shown as \ooo, its
 * octal number.  What is more than size is cut.  The length; there is no NUL behind it.
 */
size_t line_show(struct slice bytes, char *ret, size_t size);

#endif

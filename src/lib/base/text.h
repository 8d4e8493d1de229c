/*
 * text.h: text files as people, editors and other systems save them.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include "base/slice.h"

/*
 * UTF-8 with or without a byte-order mark, and UTF-16 of either order, as UTF-8;
 * every end of a line as \n, a no-break space as a blank.  *ret_len < size, with
 * a NUL behind.  -EILSEQ: it is no text: *ret_len is where; -EFBIG.
 */
int text_decode(struct slice bytes, char *ret, size_t size, size_t *ret_len);
bool text_ends(struct slice, const char *suffix);

#endif

/*
 * wording.h: display text for the sentences in the membership log.
 *
 * The state machine stores these sentences in replicated state, where they count in the digest:
 * rewording one at its source would make hosts of different releases diverge.
 */
#ifndef BASE_WORDING_H
#define BASE_WORDING_H

#include <stddef.h>

/*
 * Writes the display form of `stored` to `ret`, truncated to `size`, and returns `ret`.
 * Paths, users' reasons and unknown sentences are copied unchanged.
 */
const char *wording_display(const char *stored, char *ret, size_t size);

#endif

/*
 * lz.h: compression whose output never changes.
 *
 * Packed history is replicated state and counts in the digest, so every host and every release
 * must produce the same bytes.  zstd and liblz4 do not promise that.  The format is LZ4's block
 * format (lz4_Block_format.md), so other tools can decode it.
 */
#ifndef PAST_LZ_H
#define PAST_LZ_H

#include "base/buf.h"
#include "base/slice.h"

/* Appends to `ret'.  A change of the output needs a new feature level. */
void lz_compress(struct slice plain, struct buf *ret);
/* False: the input is invalid, or does not expand to exactly `len' bytes. */
bool lz_expand(struct slice packed, uint8_t *ret, size_t len);

#endif

/*
 * duration.h: the duration syntax of options, govfs.conf and extended attributes.
 *
 * A duration is the sum of one or more terms: 90s, 1h30m, 1.5 h, 1y 6w.  A term is a decimal
 * number and a unit: ms, s, m or min, h, d, w, y (365 days).  Units ignore case, except that
 * "M" is rejected: it could mean months, and gov.keep uses it for mebibytes.
 *
 * The state machine uses this parser from LEVEL_DURATION on, so any change to the syntax
 * needs a new feature level.
 */
#ifndef BASE_DURATION_H
#define BASE_DURATION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

#define DURATION_MS UINT64_C(1000000)
#define DURATION_S (1000 * DURATION_MS)
#define DURATION_NEEDS_UNIT 0

/* bare_ns is the unit of a text that is only a number: one of the three values above.
 * Returns false if the text is not a duration, or exceeds 64 bits of nanoseconds. */
bool duration_parse(struct slice text, uint64_t bare_ns, uint64_t *ret_ns);

/* Parses one term at *at and advances past it.  On failure, *at is unchanged. */
bool duration_take_term(const char **at, const char *end, uint64_t *ret_ns);

#endif

/*
 * size.h: byte sizes and counts in options, govfs.conf and messages.
 */
#ifndef BASE_SIZE_H
#define BASE_SIZE_H

#include <stdbool.h>
#include <stdint.h>

/* An integer and an optional unit: B, K, M or G, also written KB or KiB.  Units are powers of
 * 1024 and ignore case.  False: not a size, or above INT64_MAX. */
bool size_parse(const char *text, uint64_t *ret);
/* The same without a unit. */
bool size_parse_count(const char *text, uint64_t *ret);

/* For example "512 B" or "1.5 MiB".  Returns `ret`. */
enum { SIZE_TEXT = 32 };
const char *size_print(uint64_t bytes, char ret[SIZE_TEXT]);

#endif

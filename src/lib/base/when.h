/*
 * when.h: moments as people write them.
 */
#ifndef BASE_WHEN_H
#define BASE_WHEN_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Since the epoch; now_ns is the present, the same way.  False: it says no time.
 *
 *   2026-12-01  2026-12-01T10:00  2026-12-01T10:00:30  10:00 (the last one)
 *       of this host's time zone, or with Z or +02:00 behind the time of that one;
 *       a blank does as well as the T; any RFC 3339 timestamp
 *   yesterday (at this time)  today (since midnight)  now
 *   90s  30m  1h  2d  1w  1h30m     so long ago
 *   @1764583200                     seconds since the epoch
 */
bool when_parse(const char *text, uint64_t now_ns, uint64_t *ret_ns);
/* A time that is still to come: 2h is from now on, 10:00 the next one; tomorrow, its midnight. */
bool when_parse_ahead(const char *text, uint64_t now_ns, uint64_t *ret_ns);
/* A duration on the command line (duration.h), where a bare number counts seconds. */
bool when_parse_duration(const char *text, uint64_t most_s, uint64_t *ret_ns);
/* The same, rounded up to whole seconds.  Zero is rejected. */
bool when_parse_span(const char *text, uint64_t most, uint64_t *ret_s);
/* 2026-12-01 10:00:30, in this host's time zone; returns ret. */
enum { WHEN_BYTES = 32 };
const char *when_print(uint64_t seconds, char ret[WHEN_BYTES]);

#endif

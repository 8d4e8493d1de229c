/*
 * reply.h: the result of a renewal, as a leader or an upstream host sends it.
 */
#ifndef LEASE_REPLY_H
#define LEASE_REPLY_H

#include <errno.h>
#include <stdint.h>

/* A result besides 0 and negative errnos: success, and every file still existed at the leader. */
#define RENEWED_ALL 1

/*
 * A flag in a request's ID, without which 0.11.0 never answers RENEWED_ALL.  This release sets it,
 * but does not test it, so the next release can remove it.
 */
#define RENEW_ID_REPORT_ALL (UINT64_C(1) << 62)

/* A reply carries the negated result. */
static inline int
renew_decode_result(uint32_t field)
{
	if (field == (uint32_t)-RENEWED_ALL)
		return RENEWED_ALL;
	return field == 0 ? 0 : field == ESTALE ? -ESTALE : -EAGAIN;
}

#endif

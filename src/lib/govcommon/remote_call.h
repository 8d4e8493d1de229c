/*
 * remote_call.h: one control request over HTTP, with failover.
 *
 * A call tries the URLs in turn, unless an attempt may have made a change that must not be made
 * twice.  Its result is what the control socket would have sent.
 */
#ifndef GOVCOMMON_REMOTE_CALL_H
#define GOVCOMMON_REMOTE_CALL_H

#include "base/buf.h"
#include "govcommon/remote_http.h"

struct remote_call;

enum call_state {
	CALL_WAITING,	/* for the reply */
	CALL_STREAMING, /* a watch has begun */
	CALL_ANSWERED,
	CALL_BROKEN, /* the watch has ended; the client learns that from a closed connection */
};

/* Takes the request.  NULL: it names no operation, or memory is short. */
struct remote_call *remote_call_begin(struct remote_client *, json_t *request, bool patient);
/* After remote_client_perform(): appends the lines that have arrived. */
enum call_state remote_call_advance(struct remote_call *, struct buf *lines);
void remote_call_free(struct remote_call *);

#endif

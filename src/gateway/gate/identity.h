/*
 * identity.h: which user a request runs as, and the log of what users were refused.
 *
 * A client is identified by its token or, if it sends none, by its connection: the common name of
 * its certificate, or the Unix user that owns its socket.  Either becomes a copy_user.
 */
#ifndef GATE_IDENTITY_H
#define GATE_IDENTITY_H

#include "gate/conn.h"
#include "gate/request.h"

/* Does every request need a user? */
bool gate_has_users(const struct gate *);
/* Does a connection identify its client? */
bool gate_asserts_identity(const struct gate *);

enum gate_identity {
	GATE_IDENTIFIED,
	GATE_IDENTIFYING, /* the request waits, and runs again */
	GATE_NO_TOKEN,
	GATE_BAD_TOKEN,
	GATE_NO_ACCOUNT, /* with the certificate's common name; this has been logged */
};

/*
 * Call this from `run', in any phase but GATE_FAILED, until it returns something other than
 * GATE_IDENTIFYING.  `token' is the client's, and may be empty.  The user is held.  The request
 * may end in GATE_DEALT, so restart it with gate_begin().
 */
enum gate_identity gate_identify(struct gate_request *, const struct gate_conn *,
    struct slice token, struct copy_user **ret);

/* Log a refusal with the user, who may be NULL, and the key or path.  Each has a rate limit. */
void gate_log_refused_read(const struct gate_conn *, const struct copy_user *, struct slice key);
void gate_log_refused_write(const struct gate_conn *, const struct copy_user *, struct slice key,
    struct slice why);
/* The path of the first change in a deal's items, for the function above. */
struct slice gate_first_change(struct slice items);

#endif

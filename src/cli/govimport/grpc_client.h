/*
 * grpc_client.h: gRPC calls with one request message, on libcurl.
 *
 * A transport failure is printed and ends the program.
 */
#ifndef GOVIMPORT_GRPC_CLIENT_H
#define GOVIMPORT_GRPC_CLIENT_H

#include "base/buf.h"

enum { GRPC_CLIENT_OK = 0, GRPC_CLIENT_UNAUTHENTICATED = 16 };

struct grpc_target {
	char base[320];				    /* http[s]://HOST:PORT */
	const char *ca_file, *cert_file, *key_file; /* each may be NULL */
	char token[2048];			    /* sent as the header "token", unless empty */
};

/* Runs one call at a time.  It borrows the target. */
struct grpc_client *grpc_client_open(const struct grpc_target *);
void grpc_client_close(struct grpc_client *); /* NULL is fine */
/* Starts a call, for example of "/etcdserverpb.KV/Range".  timeout_s 0: it may last forever. */
void grpc_client_begin(struct grpc_client *, const char *method, struct slice request,
    long timeout_s);

enum grpc_progress { GRPC_CLIENT_MESSAGE, GRPC_CLIENT_WAITING, GRPC_CLIENT_ENDED };
/* Waits up to wait_ms for the next response, which is valid until this is called again. */
enum grpc_progress grpc_client_next(struct grpc_client *, int wait_ms, struct slice *ret);
/* Waits for the end of the call, and returns its status.  *ret is its only response. */
int grpc_client_finish(struct grpc_client *, struct slice *ret);
const char *grpc_client_error(const struct grpc_client *); /* of a call that has ended */

#endif

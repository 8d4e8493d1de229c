/*
 * remote_http.h: the HTTP requests of remote.h.  Only remote_http.c calls libcurl.
 *
 * A client belongs to one thread at a time, and keeps connections open for later transfers.
 */
#ifndef GOVCOMMON_REMOTE_HTTP_H
#define GOVCOMMON_REMOTE_HTTP_H

#include "base/buf.h"
#include "govcommon/remote.h"

enum { TRANSFER_ERROR_BYTES = 256 };

struct remote_client;

/* One POST.  The caller sets the first five fields and zeroes the rest. */
struct transfer {
	unsigned url; /* index */
	const char *operation;
	char *body;	      /* owned */
	bool must_not_repeat; /* not even inside libcurl */
	unsigned connect_s;   /* time limit, including the name lookup */

	void *handle;
	size_t body_len, sent; /* the server cannot have acted while sent < body_len */
	long status;	       /* 0: no response yet */
	struct buf received;
	uint64_t active_ns; /* when bytes last moved */
	enum { TRANSFER_RUNNING, TRANSFER_COMPLETE, TRANSFER_FAILED } state;
	bool lookup_timed_out;
	char error[TRANSFER_ERROR_BYTES];
};

/* Loads libcurl and checks the URLs.  False: the error is printed. */
bool remote_http_init(const struct gov_remote_options *, const char *token);
unsigned remote_url_count(void);
const char *remote_url_name(unsigned url); /* without the user and password */

struct remote_client *remote_client_take(void);	    /* NULL: out of memory */
void remote_client_release(struct remote_client *); /* it has no transfers; NULL is fine */
/* Advances all transfers without blocking. */
void remote_client_perform(struct remote_client *);
/* Returns when a transfer can advance, when fd hangs up or is readable, or after that time. */
void remote_client_wait(struct remote_client *, int fd, bool wants_input, int timeout_ms);

void transfer_start(struct remote_client *, struct transfer *); /* a failure shows in `state' */
void transfer_stop(struct remote_client *, struct transfer *);	/* again is harmless */

#endif

/*
 * remote.h: a connection to govfsd through govfs-web, selected by a URL and an API token.
 *
 * After gov_remote_begin(), gov_dial() returns sockets whose other end is a thread.  The thread
 * sends each request line as POST URL/api/control/OPERATION, and writes back govfsd's reply.
 * Commands therefore run unchanged, as on a host without a mount.
 */
#ifndef GOVCOMMON_REMOTE_H
#define GOVCOMMON_REMOTE_H

#include <jansson.h>
#include <stdbool.h>

struct gov_remote_options {
	const char *urls;	/* separated by commas */
	const char *token_file; /* NULL: GOV_API_TOKEN */
	const char *ca_file;	/* NULL: the system's certificates */
	bool allows_http;	/* also to other machines */
};

/* remote.c.  Sends nothing yet.  Borrows the strings.  False: the error is printed. */
bool gov_remote_begin(const struct gov_remote_options *);
bool gov_is_remote(void);
/* Completes gov_delegation() with the token's identity, once.  False: the error is printed. */
bool gov_remote_identify(void);
/* After that: the partition that contains a normalized path of the tree.  NULL: there is none, or
 * the token may not see it. */
const char *gov_remote_find_partition(const char *rel);

/* find.c.  For commands that do not send their path to govfsd, and so answer for the root cluster.
 * Exits if the path is in a partition, or the URL does not answer. */
void gov_refuse_url_partition(const char *path);

/* remote_relay.c.  Returns a socket that behaves like a connected control socket, or -errno.  The
 * thread enforces all timeouts, and a child process cannot use it. */
int gov_remote_open(bool patient);
/* Returns 0 for a line from govfsd.  -EHOSTUNREACH: no URL answered, and the request can be
 * repeated.  -EPIPE: the reply to a write was lost. */
int gov_remote_error(const json_t *line);
/* Prints the URL and cause of the last such error.  Returns an exit status. */
int gov_fail_remote(void);

#endif

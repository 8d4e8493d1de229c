/*
 * tunnel.h: a connection to govfsd through MOUNT/.gov/request, where the socket is out of reach.
 */
#ifndef GOVCOMMON_TUNNEL_H
#define GOVCOMMON_TUNNEL_H

#include <stdbool.h>

#define GOV_TUNNEL_NAME "/.gov/request"

bool gov_is_tunnel(const char *control);
/* Returns a socket that behaves like a connected control socket, or -errno.  A thread serves it
 * until it is closed, so a child process cannot use it.  On a read-only mount it can only read. */
int gov_tunnel_open(const char *control);

#endif

/*
 * ctl.h: what an operator may ask the daemon, over STATE/control.
 *
 * A unix stream socket, one JSON object a line both ways, answered in order.
 * `{"request":"status"}` is all it takes; answer.c has the list.  Anybody may
 * connect and ask for status and reasons; the rest is for root and for the
 * daemon's own user, by the peer's credentials.  A line is hostile until it is
 * parsed: bounded by LIMIT_CTL_LINE, a client that breaks a rule is cut off, and
 * so is one that says nothing for a while (LIMIT_CTL_IDLE), or whose place others need.
 *
 * An answer with "again" is of a daemon that makes room for the next: nothing was done.
 *
 * Behind the answer to "backup" comes a tar file, and then the connection's end.
 *
 * Everything runs on the loop thread.
 */
#ifndef CTL_CTL_H
#define CTL_CTL_H

#include <uv.h>

#include "status/status.h"

struct ctl;

/*
 * Listens at path; a socket left there by a crash is replaced.  taken: the one that
 * the govfsd before this has listened with, or -1.  who is asked must outlive the ctl.
 * -ENAMETOOLONG: longer than a unix socket's name may be (107 bytes).
 */
int ctl_open(uv_loop_t *, const char *path, int taken, const struct status_source *,
    struct ctl **ret);
/* For the next govfsd, which answers from now on: at cb nobody reads the engine's store
 * any more, and no command is under way.  Who comes meanwhile waits at the socket. */
void ctl_rest(struct ctl *, void (*cb)(void *), void *arg);
int ctl_listens(const struct ctl *); /* that socket */
/* Cuts everybody off, removes the socket, frees; then cb. */
void ctl_stop(struct ctl *, void (*cb)(void *), void *arg);

#endif

/*
 * ctl.h: what an operator may ask the daemon, over STATE/control.
 *
 * A unix stream socket with one JSON object per line in both directions.  govfs-control(7)
 * describes the protocol, and protocol/operations.def lists the operations.  Anybody may
 * connect, so all input is untrusted.
 *
 * Everything runs on the loop thread.
 */
#ifndef CTL_CTL_H
#define CTL_CTL_H

#include <uv.h>

#include "status/status.h"

struct command;
struct ctl;
struct ctl_service;
struct outcome;
struct principal;

/* What resolving a symbolic link needs.  The strings must outlive the ctl. */
struct ctl_host {
	const char *name;
	const char *labels; /* one per line */
	const char *root;   /* the configured mount point, also if nothing is mounted */
};

/* What file changes need.  Everything must outlive the ctl. */
struct ctl_writer {
	struct session *session;
	struct checks *checks;
	/* A client learns of that revision, so the mount must show it too.  NULL: no mount. */
	void (*reveal)(void *arg, uint64_t rev);
	/* Has that process lost a lock, so that its command is refused with *ret? */
	bool (*fences)(void *arg, pid_t, const struct command *, struct outcome *ret);
	void *arg;
};

/*
 * Listens at path; a socket left there by a crash is replaced.  taken: the one that
 * the govfsd before this has listened with, or -1.  who is asked must outlive the ctl.
 * -ENAMETOOLONG: longer than a unix socket's name may be (107 bytes).
 */
int ctl_open(uv_loop_t *, const char *path, int taken, const struct status_source *,
    const struct ctl_service *, struct ctl **ret);
void ctl_set_host(struct ctl *, const struct ctl_host *);
void ctl_set_writer(struct ctl *, const struct ctl_writer *);
/* Serves a client that has come through the mount, and may therefore only work with files. */
void ctl_adopt(struct ctl *, int fd /* takes */, struct principal * /* takes */, pid_t);
/* For the next govfsd, which answers from now on: at cb nobody reads the engine's store
 * any more, and no command is under way.  Who comes meanwhile waits at the socket. */
void ctl_rest(struct ctl *, void (*cb)(void *), void *arg);
int ctl_listens(const struct ctl *); /* that socket */
/* Cuts everybody off, removes the socket, frees; then cb. */
void ctl_stop(struct ctl *, void (*cb)(void *), void *arg);

#endif

/*
 * join.h: this host becomes one of a cluster that has invited it.
 */
#ifndef INVITE_JOIN_H
#define INVITE_JOIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/conf.h"

/* What is NULL is as the configuration says; or else by default. */
struct join {
	const char *code;   /* as gov invite has printed it */
	const char *state;  /* directory; made if absent */
	const char *stage;  /* write the new state here instead; the caller commits it */
	const char *conf;   /* a file to write, unless it is there; NULL: none */
	const char *mount;  /* mount point to write to that file; NULL: the default */
	const char *name;   /* that of the machine */
	const char *listen; /* host:port; as it got there, port 7440 */
};

struct joined {
	char name[64], address[64], state[LIMIT_PATH];
	uint64_t id;
	bool conf_was_there;
	/* Lines that the others have in [cluster], and that file hasn't; in one that was
	 * written they are. */
	char lacks[CONF_SHARED_BYTES];
};

/* -errno, and a sentence.  It can be tried again, with the same code, but for -EEXIST:
 * this is a host of some cluster; and -EBADMSG: that is no code. */
int join_cluster(const struct join *, struct joined *ret, char *why, size_t why_len);

#endif

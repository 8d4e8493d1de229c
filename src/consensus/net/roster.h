/*
 * roster.h: the hosts of a cluster, as each keeps them in STATE/members.
 *
 * They have to find each other, and to know each other's keys, before there is a tree
 * that says so.
 */
#ifndef NET_ROSTER_H
#define NET_ROSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/conf.h"
#include "base/limits.h"
#include "roles/part.h"

struct roster_host {
	uint64_t id;
	uint8_t key[32]; /* Ed25519, public */
	char name[64], address[64];
	char met[64]; /* where it was met since it has moved; "": it has not */
	bool observes; /* it follows others, and has no part in the group: this host alone */
	enum host_part part; /* that it is to have; not in the file */
};

struct roster {
	bool sealed; /* nobody else is let in */
	uint64_t at_ns; /* of the newest change that is in it; the cluster's time */
	unsigned n;
	struct roster_host hosts[LIMIT_MEMBERS + 1]; /* who may vote, and this host */
	/* Those that were in it before: a configuration may still name them. */
	unsigned n_left;
	uint64_t left[2 * LIMIT_MEMBERS];
	/* What who joins gets for its [cluster], as of conf_shared(); not in the file. */
	char shared[CONF_SHARED_BYTES];
};

/* As text, a line a host. */
void roster_print(const struct roster *, struct buf *);
int roster_parse(struct slice text, struct roster *ret); /* -EUCLEAN */

/* -ENOENT: there is none.  -EUCLEAN: it isn't what was written. */
int roster_load(const char *state_dir, struct roster *ret);
/* Durably; with those that have left since it was saved last. */
int roster_save(const char *state_dir, const struct roster *);
const struct roster_host *roster_find(const struct roster *, uint64_t id);
bool roster_knew(const struct roster *, uint64_t id);

#endif

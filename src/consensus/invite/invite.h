/*
 * invite.h: the line of text by which a host is let into a cluster.
 *
 * "10.0.0.1:7440/CLUSTER/SECRET": where to ask, of which cluster, and a secret that both
 * sides prove to know (noise.h), so that each knows that the other is the right one.
 * The tree keeps only what is made of the secret.  Several hosts may be named, with commas
 * between them: each that is up answers.
 */
#ifndef INVITE_INVITE_H
#define INVITE_INVITE_H

#include "net/noise.h"
#include "net/roster.h"

struct host_key;

/* As many as a code may have, and as many as gov invite names: people paste it. */
enum { INVITE_HOSTS = 4, INVITE_NAMED = 3, INVITE_ADDRESS_BYTES = INVITE_HOSTS * 64 };

struct invite {
	char address[INVITE_ADDRESS_BYTES];
	uint8_t cluster[16];
	uint8_t secret[16];
};

enum { INVITE_TEXT_BYTES = INVITE_ADDRESS_BYTES + 2 * 33 + 1 };

void invite_new(struct invite *); /* another secret */
void invite_print(const struct invite *, char ret[INVITE_TEXT_BYTES]);
int invite_parse(const char *text, struct invite *ret); /* -EINVAL */
/* How it is known, and what is proven. */
void invite_derive(const struct invite *, uint64_t *ret_id, uint8_t ret_psk[NOISE_KEY]);

/*
 * A join request is the newcomer's address, padded with zeros to REQUEST_ADDRESS_BYTES, and a u32:
 * the highest feature level that it supports.  Releases up to 0.11.0, at level 18, send the address
 * alone, and answer a longer request with EINVAL.
 */
enum { REQUEST_ADDRESS_BYTES = 64, REQUEST_DEFAULT_LEVEL = 18 };
/* The answer to a newcomer that does not support the cluster's feature level. */
#define INVITE_ETOOOLD EPROTONOSUPPORT

/* *ret_address is empty if the request is malformed. */
void invite_parse_request(struct slice request, struct slice *ret_address, uint32_t *ret_level);

/* Who asks. */
struct newcomer {
	uint64_t id;
	uint32_t level; /* the highest that it supports; 0: send the address alone */
	const char *name;
	const struct host_key *key;
	/* host:port; a port alone: as that host sees us. */
	const char *listen;
};

/*
 * Asks there, and waits for the answer; for a moment also for a host that restarts, or a
 * cluster that has no leader.  0: it is a member, *ret are the others and it,
 * and ret_address where they find it.  Else -errno, and ret_why is a sentence.
 */
int invite_ask(const struct invite *, const struct newcomer *, struct roster *ret,
    char ret_address[64], char *ret_why, size_t why_len);

#endif

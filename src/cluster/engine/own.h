/*
 * own.h: this host in the cluster's list: it says where it is, and turns into what it is to
 * be.  Part of each engine whose commands are others' as well.
 */
#ifndef ENGINE_OWN_H
#define ENGINE_OWN_H

#include "engine/engine.h"
#include "net/roster.h"

struct own {
	/* Borrowed; set by who embeds this. */
	struct engine *engine;
	const char *dir;
	bool *again; /* set where the list is to be looked at again */
	/* The rest is own.c's. */
	struct engine_req req; /* of one host's place */
	bool saying;
	struct roster_host said;
	uint8_t data[32 + 64];
	uint64_t said_ns;  /* when that was */
	uint64_t turns_ns; /* another govfsd begins, or is asked again then */
};

/* Where that host is, or else MEMBER_TURNED, for all; one at a time. */
void own_say(struct own *, const struct roster_host *, uint32_t flags);
/* Is another govfsd about to go on as something else? */
bool own_turns(const struct own *);
/* It is: as one that observes, or as one that may vote, among those hosts. */
void own_turn(struct own *, struct roster *, bool observes);
/* It is to stay after all, and its list is saved so: a later turn has to be saved anew. */
void own_stay(struct own *);

/* Of a command `member': ret has room for both. */
size_t own_data(const uint8_t key[32], const char *address, uint8_t ret[32 + 64]);

#endif

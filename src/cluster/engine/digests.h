/*
 * digests.h: do all hosts have the same tree?
 *
 * Once a minute, by the leader's clock in the log, each host tells the others what its
 * tree is after that entry: 32 bytes (store.h).  One that finds a majority to be of
 * another opinion, or to agree without it, is wrong.
 */
#ifndef ENGINE_DIGESTS_H
#define ENGINE_DIGESTS_H

#include "base/reader.h"
#include "group/group.h"
#include "store/store.h"

struct digest {
	uint64_t index; /* of the entry; 0: none yet */
	uint8_t bytes[STORE_DIGEST_LEN];
};

struct digests {
	struct group *group; /* borrowed; set by who embeds this */
	struct digest own;
	struct digest said[LIMIT_MEMBERS]; /* as in group_conf() */
};

/* True: this host's tree is wrong. */
bool digests_own(struct digests *, const struct digest *);
bool digests_frame(struct digests *, uint64_t member, struct reader *);

#endif

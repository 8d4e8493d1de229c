/*
 * agent.h: what agent.c, membership.c and votes.c share.
 */
#ifndef GOVPARTITIONS_AGENT_H
#define GOVPARTITIONS_AGENT_H

#include "govpartitions/instance.h"
#include "invite/invite.h"

struct agent {
	struct layout layout;
	const char *root_conf; /* NULL: the default file */
	const char *root_state;
	struct gov_place root;
	/* Of this round.  The list is NULL unless the root cluster accepts this host's writes. */
	json_t *partitions, *status;
	char root_id[33]; /* the root's cluster ID, which changes when the root is restored */
};

/* What the manager remembers between rounds. */
struct manager {
	char removing[17];	/* the member whose removal it has requested; "": none */
	uint64_t removing_ns;	/* when */
	long long commit;	/* the partition's commit index in the previous round */
	long long rev;		/* and its revision */
};

/* One round of the manager.  A host is an entry of the table, a member one of the partition. */
struct round {
	const struct agent *agent;
	const json_t *partition;
	struct gov_place daemon; /* of the partition, on this host */
	const json_t *members;	 /* of the partition's cluster */
	const json_t *status;	 /* of that daemon */
	long long commit;	 /* a member that has applied this index is caught up */
	long long rev;		 /* likewise for an observer, which gets only some log entries */
	long long preferred;	 /* hosts with a worse enum standing are held back */
	char *why;
};

const json_t *round_member(const struct round *, const json_t *host); /* or NULL */
const json_t *round_raft_status(const struct round *, const json_t *member); /* NULL: observer */
bool round_is_caught_up(const struct round *, const json_t *raft_status);
bool round_set_part(const struct round *, const char *member, const char *part);
bool host_is_arriving(const json_t *host); /* it joins or starts, without a problem */

long long votes_preferred_standing(const json_t *partition);
/* Promotes and demotes members, for `wanted' voters (0: the default).  Adds a key to `substitutes'
 * for each host that is to vote although it is held back.  False: a promotion is under way. */
bool votes_adjust(const struct round *, unsigned wanted, json_t *substitutes);

/* Commits the changes (taken) to the root tree. */
bool agent_commit(const struct agent *, json_t *changes, char ret_why[WHY_BYTES]);

/* Adds and removes the partition's members, if that falls to this host. */
bool membership_manage(const struct agent *, const struct instance *, const json_t *partition,
    const json_t *status, struct manager *, char ret_why[WHY_BYTES]);
/* Decrypts this host's join token with its key in the root cluster. */
bool membership_open_token(const struct agent *, const char *sealed, char ret[INVITE_TEXT_BYTES],
    char ret_why[WHY_BYTES]);

#endif

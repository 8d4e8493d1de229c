/*
 * bootstrap.h: a new cluster begins with all that another one had: its tree, under the
 * same revisions, and its history.  Its own revisions come long after those.
 *
 * A backup with history is an archive (archive/archive.h).  Before the first start its
 * keys become this host's newest checkpoint, and the log begins behind it; what was true
 * of the old cluster alone, hosts, sessions and locks, is ended by the same commands that
 * end it elsewhere.
 */
#ifndef BOOTSTRAP_BOOTSTRAP_H
#define BOOTSTRAP_BOOTSTRAP_H

#include <stdint.h>

/* In the state directory, until it has been done. */
#define BOOTSTRAP_NAME "founding"

struct bootstrap {
	const char *state_dir;
	uint8_t cluster[16]; /* the new one */
	uint64_t member;     /* this host, and its address: its only voter */
	const char *address;
};

/* 0, also if there is nothing to do; -errno, and it is logged.  What was interrupted
 * begins anew. */
int bootstrap_begin(const struct bootstrap *);

/* The first revision of a cluster that begins with what another was after that one, at that
 * time since the epoch: one that neither has come to, nor any that began with the same. */
uint64_t bootstrap_leap(uint64_t rev, uint64_t time_ns);

/* forget.c: a tree without the cluster that it was of.  Sessions end, with what lives as long
 * as they do; hosts, invitations and nodes/ go.  Files, their history and who may read them
 * stay.  -errno. */
struct store;
int forget_cluster(struct store *);

/* invitation.c: hosts may join the new cluster by this one (invite/invite.h), for its first
 * hour.  It is left before the first start, and taken into the tree then, if it is there. */
#define BOOTSTRAP_INVITATION BOOTSTRAP_NAME ".invitation"
int invitation_leave(const char *state_dir, uint64_t id, const uint8_t secret[32]);
int invitation_take(const char *state_dir, struct store *);

#endif

/*
 * logbase.h: what has to be known of a log's past, and of its members.
 *
 * Entries that are in checkpoints go.  Their end, its term and the list of members then
 * stay beside the log, as what libraft calls a snapshot.
 */
#ifndef LOGBASE_LOGBASE_H
#define LOGBASE_LOGBASE_H

#include <raft.h>

#include "base/buf.h"
#include "base/limits.h"

struct logbase {
	bool begins; /* the log is to begin here: all that is in it goes */
	uint64_t index, term, conf_index;
	struct slice conf; /* the members, in libraft's layout */
};

int logbase_encode(const struct logbase *, const struct raft_configuration *, struct buf *);
int logbase_decode(struct slice, struct logbase *ret); /* -EUCLEAN */
/* Encodes the base of a log that starts after a checkpoint with this header. */
int logbase_of_checkpoint(uint64_t index, uint64_t term, struct slice members, struct buf *ret);
/* Its log has begun: in the bytes of an encoded one. */
void logbase_has_begun(uint8_t *bytes);
struct raft_snapshot *logbase_snapshot_new(const struct logbase *); /* NULL: no memory */
void logbase_snapshot_free(struct raft_snapshot *);	       /* NULL is fine */

/*
 * A log that is to begin behind that entry, with one host that votes: its logbase, and the
 * members as an archive has them.  term 0: only those.
 */
int logbase_alone(uint64_t index, uint64_t term, uint64_t member, const char *address,
    struct buf *ret_logbase, struct buf *ret_members);

/* The log in a state directory is damaged: another one takes its place.  -errno. */
int logbase_put_aside(const char *state_dir);

/* ---- no_vote.c: STATE/no-vote, until this host has its vote ---- */

bool no_vote_is_there(const char *state_dir);
/* Whole or empty, it is there; with a founder, whom it has met: whole.  -errno. */
int no_vote_make(const char *state_dir, uint64_t founder);
uint64_t no_vote_founder(const char *state_dir); /* 0: none was met */

/* ---- list.c ---- */

#define LIST_TEXT_BYTES 2048 /* all members' names, ids and addresses, twice */

struct list {
	unsigned n;
	struct list_host {
		uint64_t id;
		char name[64], address[64]; /* "": not known */
	} hosts[LIMIT_MEMBERS];
};

/* Those of the log in a state directory.  -ENOENT: there is none. */
int list_logged(const char *state_dir, struct list *ret);
/* What ours adds to theirs, and lacks; false: they have the same ids. */
bool list_differs(const struct list *ours, const struct list *theirs,
    char ret[LIST_TEXT_BYTES]);

#endif

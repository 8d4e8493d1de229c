/*
 * guard_internal.h: what the files of guard share.
 */
#ifndef RAFT_GUARD_INTERNAL_H
#define RAFT_GUARD_INTERNAL_H

#include <stddef.h>

#include "base/container.h"
#include "base/fault.h"
#include "raft/compat.h"
#include "raft/guard.h"

/* The guard whose outer io that is. */
static inline struct guard *
guard_of(struct raft_io *io)
{
	return container_of(io, struct guard, io);
}

static inline bool
guard_on(const struct guard *g, enum guard_bit bit)
{
	unsigned off = g->conf.off | COMPAT_GUARDS_NEEDLESS |
	    (unsigned)fault_get(FAULT_guards_off);

	return (off & (unsigned)bit) == 0;
}

/* Ends this host: conf.fatal(), and silence if that returns. */
void guard_fail(struct guard *, const char *why);
/* Notices a new state, term or committed configuration. */
void guard_observe(struct guard *);

/* guard_disk.c: the core's disk. */
void guard_disk_attach(struct raft_io *);
void guard_disk_cancel(struct guard *); /* all that a failed host has asked for */
/* A new term, with its own vote, on disk and in *term and *voted_for. */
int guard_new_term(struct guard *, raft_term *term, raft_id *voted_for);
/* The inner io's failure is the core's, and with FAILSTOP and why our end. */
int guard_check(struct guard *, int rv, const char *why);

/* guard_terms.c: which term each entry of the log has. */
void guard_terms_reset(struct guard *, raft_index last_index);
void guard_terms_append(struct guard *, raft_term);
void guard_terms_truncate(struct guard *, raft_index first_cut);
void guard_terms_snapshot(struct guard *, raft_index, raft_term,
    raft_index trailing);

/* guard_member.c: configurations. */
void guard_member_load(struct guard *, const struct raft_snapshot *,
    raft_index start_index, const struct raft_entry *, size_t n);
void guard_member_start(struct guard *);
void guard_member_save(struct guard *);
/* The entry at that index is about to be replaced by the leader's. */
void guard_member_conflict(struct guard *, raft_index);
/*
 * A shallow copy with the committed configuration instead of a newer one,
 * which the core would store as if it were committed.  0 or RAFT_NOMEM;
 * raft_configuration_close(&ret->configuration) ends it.
 */
int guard_member_snapshot(const struct guard *, const struct raft_snapshot *,
    struct raft_snapshot *ret);
bool guard_member_valid(const struct raft_buffer *);
bool guard_member_sole_voter(const struct guard *);
/* The same of what was loaded, after guard_member_load(). */
bool guard_member_loaded_alone(const struct guard *,
    const struct raft_snapshot *, raft_index start_index,
    const struct raft_entry *);

/* guard_recv.c: what the core hears. */
void guard_recv(struct raft_io *inner, struct raft_message *);
void guard_release_held(struct guard *);
void guard_release_stand(struct guard *);
void guard_drop_held(struct guard *);

/* guard_blank.c: who has forgotten its votes has none. */
/* Its log has it as the only voter.  true: that may be outdated, and it doesn't lead by that. */
bool guard_blank_disguise(struct guard *);
void guard_blank_start(struct guard *);
void guard_blank_tick(struct guard *);
void guard_blank_turn(struct guard *);
/* These also remember what the message tells.  False: not for the core. */
bool guard_blank_append(struct guard *, raft_id from, raft_term);
bool guard_blank_vote(struct guard *, const struct raft_request_vote *);
/* Before a leader writes or says anything. */
void guard_blank_lead(struct guard *);

/* guard_send.c: what the core says. */
int guard_send(struct raft_io *, struct raft_io_send *,
    const struct raft_message *, raft_io_send_cb);

#endif

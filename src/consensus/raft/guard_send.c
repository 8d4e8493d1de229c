/*
 * guard_send.c: what the core says.
 *
 * ACK and RAISE correct answers to the leader.
 */
#include "config.h"

#include "raft/guard_internal.h"

#include "raft/compat.h"

static void result_correct(struct guard *, struct raft_append_entries_result *);
static void vote_correct(struct guard *, struct raft_request_vote_result *);
static bool result_raise(const struct guard *,
    const struct raft_append_entries_result *);

int
guard_send(struct raft_io *io, struct raft_io_send *req,
    const struct raft_message *msg, raft_io_send_cb cb)
{
	struct guard *g = guard_of(io);
	struct raft_message copy = *msg;

	guard_blank_lead(g);
	if (copy.type == COMPAT_APPEND_ENTRIES_RESULT)
		result_correct(g, &copy.append_entries_result);
	else if (copy.type == COMPAT_REQUEST_VOTE_RESULT)
		vote_correct(g, &copy.request_vote_result);
	else if (copy.type == COMPAT_INSTALL_SNAPSHOT &&
	    guard_on(g, GUARD_GET) &&
	    copy.install_snapshot.last_index == g->read_index)
		copy.install_snapshot.last_term = g->read_term;
	return g->inner->send(g->inner, req, &copy, cb);
}

/*
 * To our leader: 0.15 says last_stored, part of which may never have been compared
 * with that leader's log, and rejects what it has compacted.  0.22 answers an old
 * leader's snapshot with any index at all, in the new term.
 */
static void
result_correct(struct guard *g, struct raft_append_entries_result *result)
{
	const struct raft *r = g->raft;
	raft_index limit = r->commit_index;

	if (result->term != r->current_term)
		return;
	if (r->state == RAFT_FOLLOWER && g->verified > limit &&
	    g->verified_term == r->current_term)
		limit = g->verified;
	if (r->state == RAFT_FOLLOWER && g->snap_index > limit)
		limit = g->snap_index;
	if (guard_on(g, GUARD_ACK) && result->rejected == 0 &&
	    result->last_log_index > limit) {
		result->last_log_index = limit;
		g->stats.clamped++;
	}
	if (guard_on(g, GUARD_RAISE) && r->state == RAFT_FOLLOWER &&
	    result_raise(g, result)) {
		result->rejected = 0;
		result->last_log_index = r->commit_index;
		g->stats.raised++;
	}
}

/*
 * PREVOTE: the core refuses a pre-vote of an older term in that older term.
 * Its sender never learns of ours, and where it alone has the log to be elected
 * and we alone have the term, there is no leader ever again.
 */
static void
vote_correct(struct guard *g, struct raft_request_vote_result *result)
{
	const struct raft *r = g->raft;

	if (!guard_on(g, GUARD_PREVOTE) || result->vote_granted ||
	    !compat_is_prevote(result) ||
	    result->term >= r->current_term)
		return;
	result->term = r->current_term;
	g->stats.prevotes++;
}

/* A leader of our term has all that we know to be committed. */
static bool
result_raise(const struct guard *g,
    const struct raft_append_entries_result *result)
{
	const struct raft *r = g->raft;

	if (r->commit_index == 0 || r->last_stored < r->commit_index)
		return false;
	if (result->rejected != 0)
		return result->rejected <= r->commit_index;
	return result->last_log_index < r->commit_index;
}

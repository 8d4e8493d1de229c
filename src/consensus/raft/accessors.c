/*
 * accessors.c: libraft's state, for the modules that may not touch its fields.  See step.h.
 */
#include "config.h"

#include "raft/step.h"

#include <sys/param.h>

#include <assert.h>

#include "base/log.h"

/*
 * compat.h redeclares private structures, which have changed between minor versions under one
 * soname.  Patch levels and distributions' patches keep the layout.  libraft 0.15 cannot report
 * its version, so configure links it statically.
 */
bool
step_library_matches(void)
{
#ifdef RAFT_VERSION_NUMBER
	const int loaded = raft_version_number();

	if (loaded / 100 != RAFT_VERSION_NUMBER / 100) {
		log_error("libraft %d.%d.%d is installed, but govfsd was built for %s; rebuild "
		    "govfs or install that version", loaded / 10000, loaded / 100 % 100,
		    loaded % 100, GOVFS_RAFT_VERSION);
		return false;
	}
#endif
	return true;
}

int
step_role(const struct step *s)
{
	return s->raft.state;
}

bool
step_is_leader(const struct step *s)
{
	return s->raft.state == RAFT_LEADER;
}

raft_id
step_followed_leader(const struct step *s)
{
	return s->raft.state == RAFT_FOLLOWER ? s->raft.follower_state.current_leader.id : 0;
}

raft_term
step_term(const struct step *s)
{
	return s->raft.current_term;
}

raft_index
step_commit_index(const struct step *s)
{
	return s->raft.commit_index;
}

raft_index
step_last_applied(const struct step *s)
{
	return s->raft.last_applied;
}

const struct raft_configuration *
step_configuration(const struct step *s)
{
	return &s->raft.configuration;
}

raft_index
step_pending_configuration(const struct step *s)
{
	return s->raft.configuration_uncommitted_index;
}

void
step_delay_election(struct step *s, uint64_t delay_ms)
{
	s->raft.election_timer_start += MIN(delay_ms, s->now - s->raft.election_timer_start);
	s->guard.heard_ms += MIN(delay_ms, s->now - s->guard.heard_ms);
}

void
step_retry_election_in(struct step *s, unsigned timeout_ms)
{
	assert(s->raft.state == RAFT_CANDIDATE);
	s->raft.election_timer_start = s->now;
	s->raft.candidate_state.randomized_election_timeout = timeout_ms;
}

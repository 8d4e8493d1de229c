/*
 * engine_status.c: what a group says of itself, in the words of engine.h.
 */
#include "config.h"

#include "engine/engine_status.h"

#include <stdio.h>
#include <string.h>

void
engine_status_of(struct group *group, uint64_t rev, struct engine_status *ret)
{
	static const enum engine_health healths[] = {[GROUP_OK] = ENGINE_OK,
	    [GROUP_SUSPENDED] = ENGINE_SUSPENDED,
	    [GROUP_READONLY] = ENGINE_READONLY,
	    [GROUP_LOST] = ENGINE_LOST};
	const struct group_member_conf *leader;
	struct group_status s;

	group_status(group, &s);
	*ret = (struct engine_status){.health = healths[s.health],
	    .role = s.role,
	    .leader = s.leader,
	    .term = s.term,
	    .commit = s.commit,
	    .applied = s.applied,
	    .rev = rev,
	    .since_ns = s.since_ns,
	    .n_voters = s.n_voters,
	    .n_alive = s.n_alive,
	    .disk = s.disk,
	    .disk_is_fine = s.disk_is_fine,
	    .refused = s.refused,
	    .removed = s.removed};
	leader = group_member_find(group, s.leader);
	if (leader != NULL)
		snprintf(ret->leader_name, sizeof(ret->leader_name), "%s",
		    leader->name);
}

unsigned
engine_members_of(struct group *group, struct engine_member *ret, unsigned max)
{
	struct group_member_status s[LIMIT_MEMBERS];
	unsigned n;

	n = group_members(group, s, max < LIMIT_MEMBERS ? max : LIMIT_MEMBERS);
	for (unsigned i = 0; i < n; i++) {
		ret[i] = (struct engine_member){.id = s[i].conf->id,
		    .role = s[i].leader ? "leader" :
			s[i].standby ? "standby" : "voter",
		    .alive = s[i].alive,
		    .applied = s[i].applied,
		    .rev = s[i].rev,
		    .replayed = s[i].replayed,
		    .heard_ns = s[i].heard_ns};
		memcpy(ret[i].name, s[i].conf->name, sizeof(ret[i].name));
		memcpy(ret[i].address, s[i].conf->address,
		    sizeof(ret[i].address));
	}
	return n;
}

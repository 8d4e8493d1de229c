/*
 * ending.c: how many ttl files end at once.
 */
#include "config.h"

#include "lease/ending.h"

#include <sys/param.h>

#include "base/clock.h"

static bool is_shown(const struct ending *);

void
ending_init(struct ending *e, struct group *group)
{
	*e = (struct ending){.group = group};
}

/*
 * Hosts say at once that they show it, those of older releases with their next heartbeat.
 * One that doesn't by the second may stand still, and keeps no file from its end.
 */
unsigned
ending_room(struct ending *e)
{
	uint64_t beat_ns = group_conf(e->group)->heartbeat_ms * NS_PER_MS;
	uint64_t waited = clock_now_ns() - e->applied_ns;
	uint64_t took_ns = e->proposed_ns == 0 ? 0 : clock_now_ns() - e->proposed_ns;

	if (e->n_proposed > 0)
		return 0;
	if (e->rev != 0 && waited < 2 * beat_ns && !is_shown(e))
		return 0;
	e->rev = 0;
	e->owed = (int64_t)(took_ns / (NS_PER_S / LIMIT_ENDS_SECOND)) - e->ahead;
	e->room = (unsigned)MIN(MAX(e->owed, LIMIT_ENDS_MIN), LIMIT_ENDS_MAX);
	return e->room;
}

static bool
is_shown(const struct ending *e)
{
	struct group_member_status s[LIMIT_MEMBERS];
	unsigned n = group_members(e->group, s, LIMIT_MEMBERS);

	while (n-- > 0) {
		/* 0: it has no mount. */
		if (s[n].alive && s[n].replayed != 0 && s[n].replayed < e->rev)
			return false;
	}
	return true;
}

void
ending_proposed(struct ending *e, unsigned n)
{
	e->n_proposed += n;
	if (n == 0)
		return;
	e->proposed_ns = n < e->room ? 0 : clock_now_ns();
	e->ahead = n < e->room ? 0 : (unsigned)MIN(MAX(n - e->owed, 0), LIMIT_ENDS_AHEAD);
}

void
ending_applied(struct ending *e, const struct outcome *outcome)
{
	if (e->n_proposed > 0)
		e->n_proposed--;
	if (outcome->rev != 0)
		e->rev = outcome->rev;
	e->applied_ns = clock_now_ns();
}

/*
 * part.c: see part.h.
 */
#include "config.h"

#include "roles/part.h"

bool
part_observes(enum host_part part)
{
	return part == PART_DEMOTED || part == PART_OBSERVES;
}

enum part_step
part_next(const struct part_view *v)
{
	bool observes = v->listed && part_observes(v->part);

	/* Who was off while he was told to observe, or to go, hears no more of that from the
	 * group: it doesn't listen to him.  Who observes is told.  One that is turning doesn't
	 * wait again for a vote that has come late: the next govfsd would begin as a member. */
	if (v->in_group && (observes || v->refused))
		return v->needed && !v->turning ? PART_WAITS : PART_TURNS;
	if (!v->listed)
		return PART_OUT;
	if (v->part == PART_DEMOTED)
		return PART_TELLS;
	return v->in_group || observes || v->part == PART_LEAVES ? PART_STAYS : PART_TURNS;
}

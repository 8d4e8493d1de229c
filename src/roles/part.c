/*
 * part.c: see part.h.
 */
#include "config.h"

#include "roles/part.h"

enum part_step
part_next(const struct part_view *v)
{
	bool observes = v->listed && v->part == PART_OBSERVES;

	/* Who was off while he was told to observe, or to go, hears no more of that from the
	 * group: it doesn't listen to him.  Who observes is told.  One that is turning doesn't
	 * wait again for a vote that has come late: the next govfsd would begin as a member. */
	if (v->in_group && (observes || v->refused))
		return v->needed && !v->turning ? PART_WAITS : PART_TURNS;
	if (!v->listed)
		return PART_OUT;
	return v->in_group || observes || v->part == PART_LEAVES ? PART_STAYS : PART_TURNS;
}

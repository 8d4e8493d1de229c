/*
 * walk.h: a long walk in parts, so that others have their turns in between.
 *
 * Each part has so many steps, and the next one goes on behind what was looked at last.
 * What is there all the time is met once; what comes or goes meanwhile, maybe.
 */
#ifndef BASE_WALK_H
#define BASE_WALK_H

#include "base/limits.h"
#include "base/slice.h"

/* Begins with zeros. */
struct walk {
	unsigned steps;		   /* that this part has left; who wants it sets them */
	char last[LIMIT_NAME + 1]; /* the name that was looked at last; "": none yet */
	uint64_t node;		   /* the same, of what has no order by name */
	unsigned n;		   /* its walker's */
	void *told;		   /* tsearch(3): walk_tell() */
};

/* One thing will be looked at; false: this part is over. */
static inline bool
walk_step(struct walk *w)
{
	if (w->steps == 0)
		return false;
	w->steps--;
	return true;
}

static inline void
walk_to(struct walk *w, struct slice name)
{
	memmove(w->last, name.ptr, name.len);
	w->last[name.len] = '\0';
}

/* Where one name comes up again and again: is it w->last for the first time? */
bool walk_tell(struct walk *);
void walk_end(struct walk *);

#endif

/*
 * blame.h: finds the change that wrote each line of a text.
 *
 * The caller supplies the changes from the newest to the oldest.  The lines that a change added are
 * its own; the others are followed to their place in the version before it.
 */
#ifndef CHANGES_BLAME_H
#define CHANGES_BLAME_H

#include <jansson.h>

#include "changes/lines.h"

struct blame {
	struct lines lines; /* borrow the text */
	json_t **by;	    /* owned; the change of each line, or NULL while it is unknown */
	size_t n_left;	    /* lines without a change */
	size_t *places;	    /* owned; for each line of the oldest version so far, its index above */
	size_t n_places;
};

bool blame_init(struct blame *, struct slice text); /* false: no memory */
/* `change' turned `old' into `new'.  False: the versions do not follow each other, or no memory. */
bool blame_step(struct blame *, json_t *change, struct slice old, struct slice new);
void blame_fini(struct blame *); /* also if it is zeroed */

#endif

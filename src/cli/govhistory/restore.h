/*
 * restore.h: back in one step.
 */
#ifndef GOVHISTORY_RESTORE_H
#define GOVHISTORY_RESTORE_H

#include "govcommon/govcommon.h"

/* Of one command: more are in some directory. */
enum { RESTORE_PATHS = 1000 };

struct restore_how {
	const char *to; /* revision, tag or time; NULL: before each was changed last */
	bool absent;	/* only where nothing has the names any more */
	bool dry_run;	/* show what would change */
	bool parts;	/* what is too much for one revision, in several */
	bool tries;	/* there is another way: says nothing of what comes of it */
};

/* gov_find(), of what can be restored: not the root.  An exit code; it says what is wrong. */
int restore_find(const struct gov_args *, const char *path, struct gov_place *ret);
/* The operands become what they were.  An exit code. */
int restore_past(const struct gov_args *, const struct restore_how *);

#endif

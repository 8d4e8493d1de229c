/*
 * locked.h: which processes hold locks on this host, and which writes were made under them.
 *
 * This module only keeps the records.  calls/release.c commits such writes before their lock's
 * release, and commit/void_writes.c discards those that have missed it.
 */
#ifndef FILES_LOCKED_LOCKED_H
#define FILES_LOCKED_LOCKED_H

#include "files/locked/holders.h"
#include "files/locked/locked_writes.h"
#include "files/open/open.h"

/* held.c */
/* Has that owner byte ranges on the file? */
bool held_ranges(struct files *, const struct file *, uint64_t owner);
/* Who has a lock on it, or made it to stand for himself, may keep it open: what
 * he writes is shown at once. */
bool held_is_shown(struct files *, const struct draft *, uint64_t owner);
/*
 * Is all that is new in the draft locked by who has written it?  Whoever has locked
 * what he writes knows what is there, and what others write beside it doesn't
 * concern him.
 */
bool held_covers(struct files *, const struct draft *);
/* Is the file locked through one of the draft's handles? */
bool held_by_writer(struct files *, const struct draft *);

#endif

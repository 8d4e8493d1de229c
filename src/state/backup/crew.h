/*
 * crew.h: threads that make files, since each of them waits for its commit.
 *
 * Commits that are asked for at the same time share an entry of the log.  All calls
 * are the owner's; the crew uses nothing of his but what it was given.
 */
#ifndef BACKUP_CREW_H
#define BACKUP_CREW_H

#include "backup/load.h"

struct crew;
struct crew *crew_new(void); /* NULL: no memory, no thread */
void crew_free(struct crew *); /* waits for what is under way; NULL is fine */
/* extract_node(), soon; the entry is copied.  dir stays open, and *pending, which
 * counts what is to be done, where it is until crew_wait() for it. */
void crew_add(struct crew *, int dir, const char *name,
    const struct load_entry *, unsigned *pending);
/* Until *pending is 0; NULL: until nothing is to be done.  The first failure so far,
 * after which nothing more is made, and whose it was. */
int crew_wait(struct crew *, const unsigned *pending,
    char ret_name[LIMIT_NAME + 1]);

#endif

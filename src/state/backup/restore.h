/*
 * restore.h: one file or directory out of a backup, into a tree in use.
 *
 * The backup is read twice: once to know that it is whole and what of it is meant,
 * before anything is touched, and once to do it.  What comes back is made under
 * another name beside, and takes its place in one revision; until then what is there
 * stays.
 */
#ifndef BACKUP_RESTORE_H
#define BACKUP_RESTORE_H

#include "backup/load.h"

struct restore;
/* what: a path in the tree, not the root.  NULL: no memory. */
struct restore *restore_new(struct slice what);
/* For every entry, of a first reading.  All of these return 0, or say why. */
int restore_look(void *restore, const struct load_entry *);
/* mount: where the tree is. */
int restore_begin(struct restore *, const char *mount);
/* After restore_begin(): the name of the copy, in the same directory as the target. */
const char *restore_temp_name(const struct restore *);
/* For every entry again. */
int restore_put(void *restore, const struct load_entry *);
int restore_publish(struct restore *);
/* Removes what was there before, or what wasn't finished. */
int restore_clean(struct restore *);
void restore_free(struct restore *); /* NULL is fine */
/* "path: reason"; empty: nothing has failed. */
const char *restore_why(const struct restore *);

#endif

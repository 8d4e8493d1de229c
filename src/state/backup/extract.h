/*
 * extract.h: entries of a backup become files again, in a directory that is the
 * caller's alone until all of them are there.
 *
 * They come as load.h gives them, each directory before what is in it.  Owners,
 * modes, times, attributes and lifetimes are those of the backup; a directory gets
 * its own when it is full.  Nothing is followed out of the directory, whatever the
 * backup says.
 */
#ifndef BACKUP_EXTRACT_H
#define BACKUP_EXTRACT_H

#include "backup/load.h"

struct extract;
/* dir stays the caller's.  NULL: no memory. */
struct extract *extract_open(int dir);
/* path: below dir; empty: dir itself.  link: where the same file is, for one of
 * type PAX_LINK.  -errno is final, and extract_why() says of what. */
int extract_put(struct extract *, const struct load_entry *, struct slice path,
    struct slice link);
/* All is as it was.  Then it may be closed. */
int extract_finish(struct extract *);
const char *extract_why(const struct extract *); /* "path: reason" */
void extract_close(struct extract *); /* NULL is fine */

/* One file, by a name that is free: whole in one commit where it has no
 * attributes.  Links are for extract_put() alone. */
int extract_node(int dir, const char *name, const struct load_entry *);
/* rm -r, without a word about what is absent. */
int extract_remove(int dir, const char *name);

#endif

/*
 * marks.h: files of the state directory by which govfsd, govfs-archive and gov tell each other
 * of the archive.
 */
#ifndef BASE_MARKS_H
#define BASE_MARKS_H

#include <stdbool.h>
#include <stddef.h>

/* A line each. */
#define MARK_FOLLOWS "follows"	 /* this host follows the archive of that URL */
#define MARK_FENCED "fenced"	 /* its cluster was replaced: a sentence */
#define MARK_DAMAGED "unverified" /* the last try of the archive has failed: a sentence */
/* What a host that follows gets next, whole once it has that name, until it removes it. */
#define NEXT_SEGMENT "next.segment"
#define NEXT_TREE "next.tree"
/* A store of the archive's tree, for a host that is about to be made. */
#define SEED_NAME "seed"

/* False, and "": there is none. */
bool mark_get(const char *state_dir, const char *name, char *ret, size_t size);
/* On stable storage; NULL: it is removed.  -errno. */
int mark_put(const char *state_dir, const char *name, const char *line);

#endif

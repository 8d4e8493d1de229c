/*
 * marks.h: files of the state directory by which govfsd, govfs-archive and gov tell each other
 * of the archive.
 */
#ifndef BASE_MARKS_H
#define BASE_MARKS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/slice.h"

/* A line each. */
#define MARK_FOLLOWS "follows"	 /* this host follows the archive of that URL */
#define MARK_FENCED "fenced"	 /* its cluster was replaced: a sentence */
#define MARK_FENCE_TIME "fence-time" /* identifies the last fence that this host obeyed */
#define MARK_DAMAGED "unverified" /* the last try of the archive has failed: a sentence */
/* bootstrap/scrub.h.  Each holds a count of forget commands. */
#define MARK_SCRUB_DUE "scrub-due"   /* those that the newest checkpoint includes */
#define MARK_SCRUB_DONE "scrub-done" /* those that the last scrub covered */
/* daemon/importer.c: the outcome of the import after 'gov init --from'. */
#define MARK_IMPORT_FAILED "import-failed"
#define MARK_QUOTAS_LOST "quotas-lost"
/* What a host that follows gets next, whole once it has that name, until it removes it. */
#define NEXT_SEGMENT "next.segment"
#define NEXT_TREE "next.tree"
/* A store of the archive's tree, for a host that is about to be made. */
#define SEED_NAME "seed"
/* With a number, the directory that has the checkpoints of a tree that was set aside. */
#define ABANDONED_PREFIX "abandoned-"

/* False, and "": there is none. */
bool mark_get(const char *state_dir, const char *name, char *ret, size_t size);
/* On stable storage; NULL: it is removed.  -errno. */
int mark_put(const char *state_dir, const char *name, const char *line);

/* The sentence that explains a fence, on a host of the old cluster or on another mirror. */
void fence_describe(const char *promoted, uint64_t time_s, bool mirror, char *ret, size_t size);
/* Writes MARK_FENCED and MARK_FENCE_TIME.  -errno. */
int mark_fenced(const char *state_dir, const char *promoted, uint64_t time_s);
/* Did this host obey that fence, and has the operator removed MARK_FENCED since? */
bool mark_fence_was_lifted(const char *state_dir, uint64_t time_s);

/* The part of a URL that identifies an archive: no options, no trailing slashes. */
struct slice archive_location(const char *url);

#endif

/*
 * overwrites.h: a program gives no new readers to content that it has overwritten.
 *
 * On a local disk, the old content is gone at the truncation.  Here it stays until the commit, or
 * forever if that fails.  So a chmod, chown, setfacl, rename or link that adds readers to a file
 * first forces the commit of the overwrites by its own process and its ancestors (flush_then()).
 * It fails if that commit is refused.  The writer's close still replaces the whole content.
 *
 * Content that a save has failed to replace is outdated, also after appends, until a save or
 * sync(1) succeeds.  Meanwhile such a call fails with EBUSY on this host, whoever makes it.
 *
 * During a save, the old content is still current for other processes, and the new one is private.
 * A writer's own fchmod or fchown needs no forced commit, nor does its descendant's chmod before
 * the first write: see widen.h.
 */
#ifndef FILES_CALLS_OVERWRITES_H
#define FILES_CALLS_OVERWRITES_H

#include "files/open/draft.h"

/*
 * A writer that has given its truncated file away (widen_defer_owner()) may then become the new
 * owner, or start a program as that user.  Their first use of the file forces the commit.  True:
 * the request waits for that, and resume() gets the result.
 */
typedef void overwrites_resume_fn(fuse_req_t, uint64_t ino, int flags, int err);
bool overwrites_hold_open(struct files *, fuse_req_t, uint64_t ino, int flags,
    overwrites_resume_fn *resume);

/* The flusher waits for the overwrites whose old content its command would give to new readers.
 * False: the command is refused with the flusher's error, which is explained already. */
struct flusher;
bool overwrites_wait(struct flusher *);

#endif

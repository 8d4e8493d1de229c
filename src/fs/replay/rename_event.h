/*
 * rename_event.h: raises IN_MOVED_TO for a file that has changed in place (gov.deliver=rename).
 *
 * After the usual call, the helper renames a stand-in from the staging directory to the file's
 * name.  The kernel holds the directory's lock from the lookup of that name to the end of the
 * rename, and only the helper is told that the name is free.  The stand-in's entry expires at once,
 * so the next path walk finds the real file again.  The file keeps its inode, its watches and its
 * link count, and the name is never missing.
 */
#ifndef REPLAY_RENAME_EVENT_H
#define REPLAY_RENAME_EVENT_H

#include "replay/replay.h"

#define RENAME_EVENT_STAND_IN (KVIEW_STAGE - 1) /* its inode number */

bool replay_delivers_by_rename(const struct replay *, uint64_t dir);

/* The helper's requests, in their order.  False: the request is part of something else. */
bool rename_event_lookup_source(struct replay *, uint64_t dir, struct slice name);
bool rename_event_lookup_target(struct replay *, uint64_t dir, struct slice name);
bool rename_event_rename(struct replay *, uint64_t dir, struct slice name);

#endif

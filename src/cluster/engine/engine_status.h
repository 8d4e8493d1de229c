/*
 * engine_status.h: what a group says of itself, in the words of engine.h.
 */
#ifndef ENGINE_ENGINE_STATUS_H
#define ENGINE_ENGINE_STATUS_H

#include "engine/engine.h"
#include "group/group.h"

void engine_status_of(struct group *, uint64_t rev, struct engine_status *ret);
unsigned engine_members_of(struct group *, struct engine_member *ret,
    unsigned max);

#endif

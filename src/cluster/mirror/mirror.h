/*
 * mirror.h: a host that shows a tree, and has nobody to ask for a change.
 *
 * Either it follows an archive: govfs-archive leaves what comes next in the state directory,
 * and entries become its state as they do everywhere.  Or its cluster was fenced, and nothing
 * comes any more.  Neither has a connection to any other host.
 */
#ifndef MIRROR_MIRROR_H
#define MIRROR_MIRROR_H

#include <uv.h>

#include "engine/engine.h"

struct mirror_conf {
	uv_loop_t *loop; /* borrowed, as all pointers */
	const char *dir; /* state directory */
	uint8_t cluster[16];
	uint64_t self;
	const char *name;
	const char *fenced; /* a sentence; NULL: it follows */
};

/* -errno; logged. */
int mirror_open(const struct mirror_conf *, struct engine **ret);

#endif

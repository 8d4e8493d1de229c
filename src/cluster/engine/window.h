/*
 * window.h: how much of the log is kept in memory, for hosts that come back.
 *
 * A host that lacks more than that gets a checkpoint, which is then less to send.
 */
#ifndef ENGINE_WINDOW_H
#define ENGINE_WINDOW_H

#include "group/group.h"
#include "store/store.h"

#define WINDOW_MARKS 8

struct window {
	uint64_t marks[WINDOW_MARKS]; /* entries, with a part of it after each */
	unsigned n;		      /* ever */
	uint64_t bytes;		      /* since the newest */
};

/* Of each entry; the group is NULL while the log is read. */
void window_entry(struct window *, struct group *, struct store *,
    uint64_t index, size_t len);

/* What is older goes; after the log was read, too. */
void window_forget(const struct window *, struct group *);

#endif

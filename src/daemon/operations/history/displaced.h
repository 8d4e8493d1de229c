/*
 * displaced.h: the search for every file that has or had a path, on behalf of gov forget.
 */
#ifndef OPERATIONS_DISPLACED_H
#define OPERATIONS_DISPLACED_H

#include "operations/history/history.h"
#include "past/follow.h"
#include "tree/tree.h"

/* A node, and the revisions during which it had the path that the search has taken. */
struct tenure {
	uint64_t node, since, until; /* until is exclusive; UINT64_MAX: it still has the path */
	unsigned depth;
};

struct link_search;
struct displaced_search {
	const struct principal *sight;
	struct store_txn *txn;
	uint64_t oldest; /* retained revision */
	json_t *files;	 /* the set of nodes to erase */
	json_t *reply;
	struct link_search *links; /* if set, it gets the files and links instead of `files' */
	bool is_below;		   /* the whole path is resolved, and this is its subtree */
};

/* history_displaced.c.  Visits everything at or below the path `rest' in the directory. */
int displaced_search_directory(const struct displaced_search *, const struct tenure *dir,
    struct slice rest);
bool displaced_has_file(const json_t *files, uint64_t node);
/* The newest version of the file during its tenure that is retained and not empty; 0: none. */
uint64_t displaced_last_version(const struct displaced_search *, const struct tenure *);
/* Finds or adds the path's object in a list of the reply.  NULL: the list is full, and the reply
 * has "more". */
json_t *displaced_list(const struct displaced_search *, const char *key, struct slice path);

/* history_discarded.c.  Adds the temporary files next to `name' to `files' or "candidates". */
void displaced_search_discarded(const struct displaced_search *, const struct tenure *dir,
    struct slice name);

/* history_targets.c.  What a search with `links' does with each link on the path, and each file. */
int targets_follow_link(const struct displaced_search *, uint64_t dir, const struct tenure *link,
    struct slice rest);
void targets_check_file(const struct displaced_search *, const struct tenure *);

#endif

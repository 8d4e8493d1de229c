/*
 * versions.h: what a path has led to, one content after the other.
 *
 * Editors and sed -i put a new file in the old one's place: so it is the path that is
 * followed, as it was at each revision, whatever became of the directories on the way.
 * Where it begins, and the file came there by a rename, it goes on with the earlier name.
 *
 * Afterwards the transaction looks at the present.
 */
#ifndef PAST_VERSIONS_H
#define PAST_VERSIONS_H

#include "base/slice.h"
#include "store/store.h"

struct past_place {
	uint64_t ino;
	uint64_t at;    /* the newest revision after which it was there */
	uint64_t since; /* and all the time since that one */
};
/* False: as far as history goes, there never was anything. */
bool past_place(struct store_txn *, struct slice path, struct past_place *ret);

struct past_version {
	uint64_t rev;  /* that has brought this content to that path */
	uint64_t look; /* where it can be looked at: the same, or the oldest there is */
	uint64_t ino;
	uint64_t made; /* the revision that made the content, maybe under another name */
};
/* Of a file, the newest first; returns how many. */
unsigned past_versions(struct store_txn *, struct slice path, struct past_version *ret,
    unsigned max);

/* The next name after that one, or the first, that something has in this directory, or had;
 * borrowed. */
bool past_name_next(struct store_txn *, uint64_t dir, struct slice after,
    struct slice *ret_name);

#endif

/*
 * load.h: what dump.h has made, entry by entry.
 *
 * Nothing of it is believed: who wants to know that a backup is whole reads it to
 * its end.  What an entry points to lives until the next one is asked for.
 */
#ifndef BACKUP_LOAD_H
#define BACKUP_LOAD_H

#include <sys/types.h>

#include "backup/pax.h"
#include "base/limits.h"

/* As read(2): 0 is the end, a negative errno final. */
typedef ssize_t load_read_fn(void *arg, void *buf, size_t len);

struct load_facts {
	char cluster[33];
	uint64_t rev, time_s; /* since the epoch */
	uint64_t n_entries, bytes; /* so far: names, and what files hold */
};

/* path: as in the tree, each name valid; empty: the root. */
struct load_entry {
	struct pax pax;
	struct slice content;
	struct slice xattrs; /* for load_xattr() */
};

struct load;
/* NULL: no memory. */
struct load *load_open(load_read_fn *, void *arg);
void load_close(struct load *); /* NULL is fine */
/* 1: *ret is the next; 0: that was all, and it is whole.  Negative: load_why(). */
int load_next(struct load *, struct load_entry *ret);
/* The head is known after the first entry. */
const struct load_facts *load_facts(const struct load *);
const char *load_why(const struct load *); /* "it ...", a sentence's end */
/* Takes the first attribute away.  The name ends with a NUL.  False: no more. */
bool load_xattr(struct slice *xattrs, char ret_name[LIMIT_XATTR_NAME + 1],
    struct slice *ret_value);

#endif

/*
 * audit.h: is all of a store still what was written?
 *
 * The store keeps digests of its keys and values with each change.  An audit computes them
 * anew from all that is there, and finds each page where a search for its keys goes
 * (pages.h).  So it finds all that may ever be read from it, or be written over.
 */
#ifndef STORE_AUDIT_H
#define STORE_AUDIT_H

#include "store/store.h"

/* What is in a store's directory, before LMDB has it open.  -EUCLEAN: it is damaged, or
 * can't be read, which was logged.  No file is no damage.  *ret: whether it has looked. */
int audit_file(int dir_fd, bool *ret);
/* Before this store was opened? */
bool audit_was_done(const struct store *);

/*
 * An open store, while it is written.  To be begun by the thread that owns the store.  Only the
 * check of the pages needs one read transaction; the slower hashing reads a snapshot.
 */
struct audit;
struct audit *audit_begin(struct store *); /* NULL: there is no memory */
/* On any thread.  As above, or another -errno: what kept it from looking. */
int audit_run(struct audit *);
void audit_stop(struct audit *); /* from any other one: -ECANCELED, soon */
void audit_end(struct audit *); /* NULL is fine */

#endif

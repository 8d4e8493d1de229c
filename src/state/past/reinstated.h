/*
 * reinstated.h: recognizes files that were copied back after a rejected write.
 *
 * Such a copy is a new inode (batch/reinstate.c), but to a rollback it is not a change.
 */
#ifndef PAST_REINSTATED_H
#define PAST_REINSTATED_H

#include "past/record.h"
#include "tree/tree.h"

/* The program that requests/rejected.c records for the copy.  This text is replicated state. */
#define REINSTATE_PROGRAM "govfs-check"

bool record_reinstates(const struct record *);
/* If the entry is an unmodified copy, replaces *file with the last attributes of the original.
 * Returns the revision in which *file got the name; 0: there is no such entry. */
uint64_t past_original(struct store_txn *, uint64_t dir, struct slice name, struct attr *file);

#endif

/*
 * journal.h: how commands add to, and compact, the key journals (tree/key_journal.h).
 */
#ifndef MACHINE_JOURNAL_H
#define MACHINE_JOURNAL_H

#include "machine/keys.h"

/* Call before a file is rewritten or removed: its keys are updated only afterwards. */
void journal_save_file(struct machine_step *, const struct attr *);
/* Call before each part of a batch, which may change a file's access and then its content. */
void journal_save_access(struct machine_step *, const struct command *part);
void journal_free_saved(struct machine_step *); /* at the end of the step */
/* Records what a key was before this revision.  old->facts.value 0: it did not exist. */
void journal_add(struct machine_step *, const struct key_place *, const struct tree_key *old);
/*
 * May a new key take its revisions from a backup or an import?  Only if no client can have seen
 * it with later ones.  The journal cannot describe such a key, so this raises the floor.
 */
bool journal_backdate(struct machine_step *, const struct space *);
/* Does a DEAL_UNCHANGED guard fail?  It also fails if its revision is too long ago to tell. */
bool journal_has_changes(struct machine_step *, const struct space *, const struct deal_item *);
/* False: the floor is not below that revision. */
bool journal_compact(struct machine_step *, const struct space *, uint64_t rev);
void journal_forget(struct machine_step *, uint64_t file);
/* The skipped revisions belong to another cluster, so no watch may resume from them. */
void journal_leap(struct machine_step *);

#endif

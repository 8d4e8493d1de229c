/*
 * batch.h: one command that makes many changes, in one revision.
 *
 * It is taken apart into commands of one change each, which the machine judges and
 * carries out as if they had come alone: by the same rules, for the same caller.  What
 * they are follows from the tree, and from what it was, before the first of them.
 *
 * A part of the machine (machine/machine.h), with the same rule: only the store, the
 * command and its time decide.
 */
#ifndef BATCH_BATCH_H
#define BATCH_BATCH_H

#include "command/command.h"
#include "store/store.h"

struct batch_machine {
	/* Carries one out: 0 or -errno, and then it has changed nothing. */
	int (*carry_out)(void *arg, const struct command *);
	void *arg;
};

/* 0, or -errno with a sentence, or NULL where the machine has said why: then the tree is
 * as it was. */
int batch_carry_out(struct store_txn *, const struct command *, const struct batch_machine *,
    const char **ret_why);
/* What change() does to the store is undone where it fails. */
int batch_all_or_none(struct store_txn *, int (*change)(void *), void *arg);

/* No node has a number this high, so a plan that is not carried out can count from here. */
#define BATCH_UNUSED_INO (UINT64_MAX - UINT32_MAX)
/* Appends apply items with the effect of a restore, except for timestamps and hard links.  Only
 * reads the tree.  Fails like batch_carry_out(). */
int restore_as_items(struct store_txn *, const struct command *restore, struct buf *ret,
    const char **ret_why);
/* Plans a restore without carrying it out.  The observer gets each node that would change: its old
 * access, the access that a full restore or a recreation gives it, and the node that has its path
 * now or else its directory. */
enum restore_effect { RESTORE_KEEPS, RESTORE_REWRITES, RESTORE_CREATES };
struct access;
typedef void restore_observer(void *arg, const struct access *old, const struct access *wanted,
    uint64_t node, enum restore_effect);
int restore_survey(struct store_txn *, const struct command *restore, restore_observer *,
    void *arg);
#define RESTORE_LOSS_TEXT \
	"the restore would permanently delete a newer file below a directory with gov.keep=off " \
	"or 0; restore the other paths by name, or remove that file first"
/* Is anything at or below the node locked?  A second host could lock the copy that replaces it. */
bool restore_replaces_lock(struct store_txn *, uint64_t node);
#define RESTORE_LOCK_TEXT \
	"the restore exceeds one commit, so it would replace a locked file; see .gov/locks, and " \
	"restore the other entries individually"
/* A gateway's directory with gov.keep=off holds live state, which a parent's restore skips. */
bool restore_is_live_state(struct store_txn *, uint64_t ino);

#endif

/*
 * precheck.h: predicts whether the state machine will refuse a write.
 *
 * Shells ignore the result of close(2), so the mount asks at open(2) and write(2).  The answer
 * comes from the state machine's own checks, which decide again when the write is committed.
 */
#ifndef MACHINE_PRECHECK_H
#define MACHINE_PRECHECK_H

#include "command/command.h"
#include "command/outcome.h"
#include "store/store.h"

enum precheck_stage {
	/* Programs open a file first, and then lock it or present a fencing token.  They also open
	 * other hosts' lock files for writing.  So guards and ownership do not count yet. */
	PRECHECK_OPEN,
	PRECHECK_WRITE,
};

/*
 * The command is a birth, write or append, with the length of its data in `size' and no data.
 * Only reads the tree.  Returns ret->err; `ret' owns no memory.
 */
int machine_precheck(struct store_txn *, const struct command *, enum precheck_stage,
    uint64_t time_ns, struct outcome *ret);

/* The existing regular file that the command writes, or replaces by a rename; 0: none.  A change
 * set counts if it writes one file and does nothing else. */
uint64_t machine_overwritten_file(struct store_txn *, const struct command *);
/*
 * Would that happen in this tree, validators aside?  Unlike machine_precheck(), it also judges the
 * stamp's permissions and the condition.  A write may give its length in `size' instead of data.
 */
bool machine_would_overwrite(struct store_txn *, const struct command *, uint64_t time_ns);
/* May the stamp's user and host write that file, whatever the rules are?  False for a rename. */
bool machine_permits_overwrite(struct store_txn *, const struct command *);

#endif

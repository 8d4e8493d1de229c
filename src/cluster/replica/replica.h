/*
 * replica.h: committed entries become this host's state.
 *
 * Entries come in order from somebody who knows that they are committed (the
 * Raft group today), and replica_apply() has the machine apply their commands
 * to the store.  All of them share one transaction until replica_publish()
 * commits it, and only then is anybody told what came of each command: who
 * hears of a change finds it in the store.
 *
 * An entry that takes long is suspended, and replica_continue() applies it in slices, so that the
 * event loop keeps running.  Meanwhile readers see the previous revision, and later entries wait.
 *
 * Where entries come from is not known here, but for checkpoints, which are many of
 * them at once.  An entry that can't be read ends the process: a host that went on
 * would show another tree than the others.  With a disk that can't be written it shows
 * what it had, until replica_again().
 */
#ifndef REPLICA_REPLICA_H
#define REPLICA_REPLICA_H

#include "command/command.h"
#include "command/outcome.h"
#include "store/store.h"

struct replica;

/* One command; all that it points to is borrowed for the call. */
struct replica_applied {
	const struct command *command;
	const struct outcome *outcome;
	uint64_t index; /* of its entry */
	uint64_t rev;	/* of the tree, after it */
};

/* Called by replica_publish(), and by replica_apply() where much has come. */
struct replica_ops {
	void (*applied)(void *ctx, const struct replica_applied *);
	void (*published)(void *ctx); /* after the last one of a transaction */
	/* Once a minute, by the clock of entries: of what the tree was after that
	 * one, the same on all hosts.  NULL is fine. */
	void (*digest)(void *ctx, uint64_t index,
	    const uint8_t digest[STORE_DIGEST_LEN]);
	/* The store can't be written: entries are skipped from now on. */
	void (*failed)(void *ctx, int err);
};

/*
 * The store is in the directory `dir`/store, made if missing.  One that comes back
 * empty begins with the newest of the cluster's checkpoints that is whole.  Both
 * pointers are borrowed.  -errno.
 */
int replica_open(const char *dir, const uint8_t cluster[16],
    const struct replica_ops *, void *ctx, struct replica **ret);
void replica_close(struct replica *); /* NULL is fine */

/* Entries up to replica_index() are skipped: a log may be read from its
 * begin.  `entry` is copied. */
void replica_apply(struct replica *, uint64_t index, uint64_t term,
    struct slice entry);
/* Works for one slice, and publishes unless an entry is suspended.  False: work remains. */
bool replica_continue(struct replica *);
void replica_publish(struct replica *); /* all entries, however long that takes */
/* If work remains for replica_continue(): the oldest entry that is not published.  Otherwise 0. */
uint64_t replica_backlog(const struct replica *);
bool replica_backlog_has(const struct replica *, enum command_kind);
/* After a failure: entries are taken again, from the one behind that which is told. */
uint64_t replica_again(struct replica *);

/*
 * The state becomes that of a checkpoint, which is borrowed.  Until replica_jump() this
 * host goes on with what it has: a thread fills another store, and notes what differs.
 */
struct archive;
struct replica_next;
int replica_next_open(struct replica *, struct archive *,
    struct replica_next **ret);
int replica_next_fill(struct replica_next *);	/* by any thread; -errno */
void replica_next_stop(struct replica_next *);	/* it ends with -ECANCELED */
void replica_next_free(struct replica_next *);	/* by any thread; NULL is fine */
/* False: entries have been applied since: fill it again, which takes less. */
bool replica_next_ready(struct replica *, struct replica_next *);
/*
 * changed() is told what differs, as changes without a command; first NULL, when the
 * new state is there.  -errno: nothing has changed.
 */
int replica_jump(struct replica *, struct replica_next *, uint64_t self,
    void (*changed)(void *ctx, const struct change *), void *ctx);

struct store *replica_store(struct replica *);
uint64_t replica_index(const struct replica *); /* newest entry handed over */
uint64_t replica_applied_index(const struct replica *); /* the same, without a backlog */
bool replica_was_kept(const struct replica *);	/* it began with the store that was there */
uint64_t replica_rev(const struct replica *);	/* published */

#endif

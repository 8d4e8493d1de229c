/*
 * holders.h: which processes of this host hold locks, and since when.
 *
 * The tree knows a lock only by its handle and its owner.  Time is counted in grants
 * (files->n_grants), which is enough to order a read or a write against an acquisition.
 */
#ifndef FILES_LOCKED_HOLDERS_H
#define FILES_LOCKED_HOLDERS_H

#include "caller/caller.h"
#include "files/open/handle.h"

/* One owner's locks through one handle. */
struct holder {
	struct holder *next; /* handle->holders */
	uint64_t owner;
	pid_t thread, process; /* of the last request; 0 outside govfsd's pid namespace */
	pid_t opener;	       /* of the handle: `flock 9' locks on behalf of the shell */
	struct lineage lineage; /* if a file may be mapped: holders_note_ancestors() */
	uint64_t since;	       /* the grant from which it has held some lock without a gap */
	uint64_t exclusive_since; /* the same for exclusive locks; 0: it has none */
	uint64_t start, end;	  /* its locks lie within these bytes */
	bool has_unlocked;	  /* all those bytes, since its last grant */
};

/* The state machine has granted that thread a lock */
void holders_granted(struct files *, struct handle *, pid_t tid, uint64_t owner, bool is_exclusive);
void holders_acquired(struct files *, struct handle *); /* and the call returns */
/* Forgets the handle's locks that have ended.  Call it before each lock request. */
void holders_prune(struct files *, struct handle *);
void holders_note_range(struct handle *, const struct lock_spec *); /* after holders_granted() */
void holders_note_unlock(struct handle *, const struct lock_spec *); /* before an unlock */
bool holders_have_unlocked(const struct handle *); /* no program counts on a lock through it */
void holders_carry_ranges(void *files, struct carry *); /* a section */
/* Also those that are lost, until a call has reported that. */
bool handle_has_uncommitted_writes(const struct handle *);
const struct holder *holder_find(const struct handle *, uint64_t owner);
bool holder_is(const struct holder *, pid_t process);
bool holders_acquired_since(const struct files *, uint64_t n_grants, pid_t process);
/* Has the thread's process acquired a lock since the last such call for this handle? */
bool holders_acquired_since_read(struct files *, struct handle *, pid_t tid);
void holders_note_ancestors(struct files *); /* after an exclusive grant, or a new mapping */
bool holder_may_have_mapped(const struct holder *, const struct handle *);
/* May that holder have written the file through a mapping? */
bool holder_may_write_pages(const struct file *, const struct handle *lock, const struct holder *);
void holders_free(struct files *, struct handle *);
void holders_carry(struct files *, struct carry *);

#endif

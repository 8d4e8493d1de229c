/*
 * mapping.h: pages that the kernel writes for a shared mapping, and those that it reads.
 *
 * All written pages of a file go into one draft, from which the page cache is also refilled.  If
 * they are lost, the next lock request fails.  The pages of a database's shared memory stay outside
 * any draft until its user gives up its lock.  open/page_cache.h has the states.
 */
#ifndef FILES_MAPPING_MAPPING_H
#define FILES_MAPPING_MAPPING_H

#include "files/save/save.h"

/* mapped.c */
void mapped_add(struct files *, struct handle *); /* the page cache uses it */
/* The kernel has sent pages through that handle.  Finds the one whose draft is to take them, and
 * trims them.  Always call mapped_end_write() next, with this error or one of the caller's. */
int mapped_begin_write(struct files *, struct handle *, struct slice *pages, uint64_t off,
    struct handle **ret_writer);
int mapped_end_write(struct files *, struct handle *writer, struct slice, uint64_t off, int err);
/* The error for that unlock or grant, if its program has lost pages; or 0.  Many programs
 * ignore an unlock's error, so only a grant ends the report. */
int mapped_report_loss(struct files *, const struct handle *lock, fuse_req_t, bool is_grant);
/* The kernel has one size for a file, and discards a mapping's pages if anyone is told less. */
uint64_t mapped_least_size(const struct knode *, uint64_t size);
/* The version that refills the cache through a handle that may write. */
const struct version *mapped_version(struct files *, struct handle *);
void mapped_note_read(struct files *, const struct handle *, const struct draft *shown);
struct draft *mapped_pages(const struct file *); /* the draft with written pages, or NULL */
/* The same, if it is another's draft, but the handle may have written some of them. */
struct draft *mapped_pages_beside(const struct handle *);
bool mapped_has_foreign_pages(struct files *, const struct handle *); /* the converse */
const struct draft *mapped_shown(const struct file *); /* that refills the cache, or NULL */
void mapped_assume(struct files *, struct handle *); /* after a reload, before mapped_carry() */
void mapped_carry(void *files, struct carry *);	     /* a section */

/* shm.c */
/* That owner's lock on that byte makes it the only user of the file. */
void shm_begin(struct files *, struct handle *, uint64_t owner, uint64_t byte);
bool shm_is_used(struct files *, const struct file *);
bool shm_is_kept_for(struct files *, const struct handle *); /* the handle of its user's lock */
/* False: the file is no shared memory, so the pages belong in a draft. */
bool shm_write(struct files *, const struct file *, struct slice pages, uint64_t off);
void shm_read(const struct file *, struct buf *pages, uint64_t off); /* updates them */
/* Before that owner asks for a range. */
void shm_lock(const struct file *, uint64_t owner, uint64_t start, bool is_exclusive);
/* Before that owner unlocks the range, or closes the file. */
void shm_unlock(struct files *, const struct file *, uint64_t owner, uint64_t start,
    uint64_t end);
void shm_carry(void *files, struct carry *); /* a section */
void shm_note_loss(struct files *, const struct draft *); /* its writer was not told */
bool shm_is_void(const struct file *); /* its pages must be dropped before the next grant */
int shm_grant(const struct file *); /* notes a grant on it, or returns the error that refuses it */
void shm_dropped(struct files *, const struct file * /* or NULL */);
/* Both do nothing unless the user's lock was taken through that handle */
void shm_end(struct files *, const struct handle *); /* the pages go into a draft */
void shm_forget(struct files *, const struct handle *);

#endif

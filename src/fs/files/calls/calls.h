/*
 * calls.h: what close, fsync, rename, lock and read calls do with open files.
 *
 * A program's writes are committed before it lets others have the file (F2).  Each file here takes
 * one kind of call, chooses the drafts that it must wait for (commit/flusher.h), and answers it.
 * mount/op_write.c does the same for write(2), which waits for nothing.
 */
#ifndef FILES_CALLS_CALLS_H
#define FILES_CALLS_CALLS_H

#include "files/calls/overwrites.h"
#include "files/commit/commit.h"

struct flusher;
struct holder;

/* close.c: which close commits */
void flush_close(struct files *, fuse_req_t, struct handle *, uint64_t owner);
void flush_last(struct files *, struct handle *); /* a RELEASE begins */

/* handle_end.c; see also handle_idle() in upcalls.h */
void handle_release(struct files *, struct handle *); /* that RELEASE ends */
void handle_free(struct files *, struct handle *);    /* at once, so no commit may need it */

/* sync.c.  written: the bytes of a WRITE that asks for it (O_DSYNC); 0: FSYNC. */
void flush_sync(struct files *, fuse_req_t, struct handle *, size_t written);

/* command.c */
/*
 * Submits a command that makes files known by other names, behind all that was
 * written to them here; where that can't be committed, its caller is told so,
 * and nothing happens.  Changes of access go this way too: see overwrites.h.
 */
void flush_then(struct files *, struct submission *, uint64_t ino /* or 0 */,
    uint64_t ino2 /* or 0 */);
void flush_send_command(struct files *, struct submission *); /* after those commits */

/* release.c */
/* Submits what changes or frees a lock on the handle's file, behind what its
 * process has written there.  To be told of a failure: owed_at_unlock(). */
void flush_then_lock(struct files *, struct submission *, struct handle *,
    bool frees);
/* Submits an unlock that no request waits for, after repeating the refused commits of the writes
 * made under the lock. */
void flush_then_unlock(struct files *, struct submission *);
/* Any close frees its owner's byte ranges (POSIX), after that owner's writes to the file. */
void release_ranges(struct files *, struct handle *, uint64_t owner);
/* Commits the writes under the locks that the command ends, and delays the flusher as needed.
 * False: the command releases nothing. */
bool release_commit_writes(struct flusher *, const struct command *);

/* grant.c: that holder has been granted an exclusive lock. */
void grant_exclusive(struct files *, const struct handle *lock, const struct holder *);

/* write_back.c */
/* Delays a release until the kernel has sent the holder's pages.  Without a lock and its holder,
 * delays any lock command until the kernel has dropped outdated pages. */
void write_back_begin(struct flusher *, struct handle *lock, const struct holder *);
bool write_back_is_under_way(const struct files *); /* a lock command waits for the replay helper */
void write_back_tick(struct files *);

/* read.c */
/* What who asks finds there, by a handle or by its name (NULL).  False: there is no such
 * node any more. */
bool file_shown(struct files *, fuse_req_t, uint64_t ino, const struct handle *,
    struct shown *ret);
/* The same as an entry, of what this kernel is shown. */
void file_entry(struct files *, fuse_req_t, const struct attr *, struct fuse_entry_param *ret);
/* Its attributes; changed: by this very request. */
void file_reply(struct files *, fuse_req_t, uint64_t ino, const struct handle *,
    bool changed);
/* What is read there through the handle: so many parts; borrowed until the next
 * change.  -ENOMEM: too much is held. */
struct read {
	fuse_req_t req;
	uint64_t off;
	size_t size;
	bool paged; /* for the page cache, not for itself */
};
int read_parts(struct files *, struct handle *, const struct read *,
    struct iovec ret[SHOWN_PARTS]);
/* The part of [off, off + size) that bytes at `at` provide. */
size_t read_part(uint64_t at, size_t len, uint64_t off, size_t size,
    size_t *ret_from);

/* reading.c */
void reading_begins(struct files *, struct handle *, pid_t tid);
/* For struct replay_conf. */
enum replay_wait reading_content(struct files *, uint64_t ino);
void reading_moved(struct files *, uint64_t ino);
bool reading_is_by(struct files *, uint64_t ino, const struct lineage *);
/* Unlike reading_is_by(), this also counts older descriptors and their mappings. */
bool reading_is_open_in(struct files *, uint64_t ino, const struct lineage *);
/* Would a read at this offset return a newer version, if this host showed one? */
bool reading_wants_current(const struct files *, const struct handle *, uint64_t off);
bool reading_waits(const struct handle *); /* the open(2) of a reader */
/* Its content was replaced a moment ago. */
bool reading_changed(const struct handle *);
/* Before a handle is read: for the page cache, or for itself. */
void reading_pages(struct files *, struct handle *);
void reading_plain(struct files *, struct handle *, uint64_t off);

#endif

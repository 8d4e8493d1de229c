/*
 * wal.h: the log on disk.
 *
 * One directory holds what a member must never forget: its entries, and its
 * term and vote.  Loop thread only.  One write is in flight, which holds nobody
 * up, and everything queued meanwhile goes into the next one (group commit).
 * `done` runs on the loop, inside none of the calls below,
 * in the order of the requests, once they are durable.
 *
 * An error other than -ENOSPC is final: the request and all later ones fail
 * with it, since what is on the disk isn't known then, until wal_reopen().
 * -ENOSPC means: no room for the next segment, nothing of this request was
 * written, the log goes on as if it had not been asked; requests queued behind
 * it fail the same way.  wal_space_low() says so earlier, one segment ahead.
 * (wal_truncate() has room set aside.)
 *
 * What recovery can tell apart is written in wal_format.h.
 */
#ifndef WAL_WAL_H
#define WAL_WAL_H

#include <sys/queue.h>
#include <uv.h>

#include "base/slice.h"

#define WAL_LOGBASE_BYTES 2048u
/* Beside the log's directory: gov fsck has found it damaged, and was told to have the
 * next start begin a new one behind what is left. */
#define WAL_ANEW "log-anew"

struct wal;

struct wal_conf {
	const char *dir;       /* made if missing; copied */
	uint8_t cluster[16];   /* files of another cluster are refused */
	uint64_t member;       /* own member id; of another: refused */
	size_t segment_bytes;  /* full size of a segment, at least 16 KiB and a
				* multiple of 4 KiB; 0: 8 MiB */
	unsigned idle_note_ms; /* after so long without a write, a short record
				* keeps the commit index and vouches for the
				* last write; 0: 50 */
};

/* What wal_open() found.  file and offset are for -EUCLEAN, and for a cut. */
struct wal_recovery {
	uint64_t term;	       /* 0: never set */
	uint64_t vote;	       /* member voted for in term; 0: nobody */
	uint64_t first_index;  /* oldest entry kept; last_index + 1 if none */
	uint64_t last_index;   /* newest entry; 0: none ever */
	uint64_t commit_index; /* highest known committed when last written */
	uint64_t cut_bytes;    /* torn tail that was dropped; 0: none */
	char file[64];	       /* name in dir; "" : nothing to name */
	uint64_t offset;       /* in file */
	char text[160];	       /* a sentence for the log */
};

struct wal_entry {
	uint64_t term;
	uint8_t type;	      /* the caller's */
	struct slice payload; /* borrowed until done; may be empty */
};

/* Owned by the caller until done() runs, which is exactly once. */
struct wal_req {
	void (*done)(struct wal_req *, int status); /* set by the caller */
	void *ctx;				    /* the caller's */
	/* The rest belongs to wal. */
	STAILQ_ENTRY(wal_req) link;
	const struct wal_entry *entries;
	size_t n;
	uint64_t index; /* of entries[0]; from; next index */
	int kind;
	int status;
};

/*
 * Opens or creates.  -EUCLEAN: bytes that were durable are damaged or missing;
 * ret names them, and the member must not vote with this log.  -EMEDIUMTYPE:
 * the files are another member's.  -EBUSY: another process has them open.  On
 * success all that was found is durable.
 */
int wal_open(uv_loop_t *, const struct wal_conf *, struct wal **ret,
    struct wal_recovery *ret_info);
/*
 * The first entry ever written there, while another process may have the log
 * open.  -ENOENT: there is none, or none that can be read.  The caller frees
 * *ret_bytes, which the payload points into.
 */
int wal_peek(const char *dir, uint8_t **ret_bytes, struct wal_entry *ret);
/* Likewise the logbase, into WAL_LOGBASE_BYTES; -ENOENT: there is none. */
int wal_peek_logbase(const char *dir, uint8_t *ret, size_t *ret_len);
/*
 * What a damaged log still has, which nobody may be using: entries from `from` on are
 * handed to fn, borrowed for the call, until one is missing.  Those of a member that has
 * others may never have been committed.  fn's first answer other than 0 ends it and is
 * returned; NULL: only look.
 */
struct wal_salvaged {
	uint64_t last; /* the last one of these; from - 1: there is none */
	uint64_t seen; /* the newest one that anything there tells of; 0: none */
};
int wal_salvage(const char *dir, uint64_t from,
    int (*fn)(void *ctx, uint64_t index, const struct wal_entry *), void *ctx,
    struct wal_salvaged *ret);
/* Every entry in order, once, before the first append; payload is borrowed
 * for the call.  fn's first answer other than 0 ends it and is returned.  Those before
 * `from` aren't read: only how long they are is told, and that roughly. */
int wal_read_all(struct wal *, uint64_t from,
    int (*fn)(void *ctx, uint64_t index, const struct wal_entry *), void *ctx);
/* Before the first request: the log becomes empty, and goes on at next_index.
 * Durable on return. */
int wal_begin_at(struct wal *, uint64_t next_index);
/*
 * After an error, once each request was answered: what is on the disk is read again,
 * as by wal_open(), and entries behind `keep` are dropped.  0: the log goes on;
 * wal_read_all() may follow.  Otherwise it stays as it is, and may be asked again.
 */
int wal_reopen(struct wal *, uint64_t keep, struct wal_recovery *ret);
int wal_error(const struct wal *); /* the final one; 0: there was none */
/* Waits for what is queued, writes a closing record, frees, calls cb. */
void wal_stop(struct wal *, void (*cb)(void *ctx), void *ctx);

/* Appends n >= 1 entries behind wal_last_index(); the array is borrowed too. */
void wal_append(struct wal *, struct wal_req *, const struct wal_entry *,
    size_t n);
/* Drops every entry >= from.  Ordered with appends: an append queued after it
 * is never durable without it. */
void wal_truncate(struct wal *, struct wal_req *, uint64_t from);
/* Begins what is queued now rather than at the end of the loop turn. */
void wal_flush(struct wal *);
/*
 * What the caller has to know at the next start of entries that are gone: at most
 * WAL_LOGBASE_BYTES, kept beside term and vote.  Durable on return.
 */
int wal_keep_logbase(struct wal *, struct slice);
/* The same, and entries <= upto are in a durable checkpoint: whole segments of them
 * are recycled or removed, sooner or later.  After a restart some may still be held. */
int wal_release(struct wal *, uint64_t upto, struct slice logbase);
struct slice wal_logbase(const struct wal *); /* empty: none was ever kept */
/* Goes into the next record, whoever writes it. */
void wal_note_commit(struct wal *, uint64_t index);

/* Durable on return; blocks for one write. */
int wal_set_term_vote(struct wal *, uint64_t term, uint64_t vote);
/* The same without blocking.  One at a time, and not ordered with appends. */
void wal_save_vote(struct wal *, struct wal_req *, uint64_t term, uint64_t vote);

/* These count requests as soon as they are queued. */
uint64_t wal_first_index(const struct wal *);
uint64_t wal_last_index(const struct wal *);
/* The next segment could not be had: hand over leadership, refuse changes. */
bool wal_space_low(const struct wal *);
/* The log's thread waits for the disk at this moment, not for the event loop. */
bool wal_is_writing(const struct wal *);

#endif

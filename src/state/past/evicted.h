/*
 * evicted.h: which parts of history are missing, and why.
 *
 * From LEVEL_EVICT on, records are evicted from the middle of history, and directories with
 * gov.keep=off leave none.  past_look() never shows a wrong value as a result, but it shows a
 * missing name or node as absent.  A reader that acts on absence must ask here first.
 *
 * Unless stated otherwise, these functions work wherever the transaction looks.
 */
#ifndef PAST_EVICTED_H
#define PAST_EVICTED_H

#include "base/limits.h"
#include "base/limits_history.h"
#include "store/store.h"

/* The explanation that goes with -ENODATA. */
#define PAST_EVICTED_TEXT \
	"the history of this path at that revision was evicted, or not recorded " \
	"(gov.keep=off); 'gov log PATH' lists the retained changes"

/* Does gov.keep let history retain the content of a file that is deleted from the directory? */
bool past_retains_deleted(struct store_txn *, uint64_t dir);

/* No record after this revision was evicted, so a complete feed can start there. */
uint64_t past_complete_since(struct store_txn *);
/* Is anything missing from the tree at `rev`?  If so, a name without a node is evicted. */
bool past_is_partial(struct store_txn *, uint64_t rev);

/* These three leave the transaction at the present.  May entries of `dir` be missing? */
bool past_listing_evicted(struct store_txn *, uint64_t rev, uint64_t dir);
/* Is it unknown whether the entry existed, or what its attributes were? */
bool past_entry_evicted(struct store_txn *, uint64_t rev, uint64_t dir, struct slice name);
bool past_path_evicted(struct store_txn *, uint64_t rev, struct slice path);

/*
 * past_rev_at() finds the last retained record before a time.  If the next records are missing,
 * an entry that is absent at that revision may have existed at that time.  These functions take
 * that revision, and leave the transaction at the present.
 */
/* May the path, or anything below it, be such an entry? */
bool past_time_lacks_below(struct store_txn *, uint64_t rev, struct slice path);
/* May the directory itself have had such an entry? */
bool past_time_lacks_entry(struct store_txn *, uint64_t rev, uint64_t dir);

/* What remains of a run of missing records. */
struct past_summary {
	uint64_t first, last; /* revisions */
	uint64_t count;	      /* of records */
	unsigned n_uids;
	uint32_t uids[LIMIT_EVICTED_USERS]; /* the first distinct authors */
};
/* Covers the directory's whole subtree.  False: no record is missing. */
bool past_dir_summary(struct store_txn *, uint64_t dir, struct past_summary *ret);
/* Covers the writers that still have history under that name.  False: nothing is known. */
bool past_name_summary(struct store_txn *, uint64_t dir, struct slice name,
    struct past_summary *ret);
/* May a record in (from, to] be missing from the directory's subtree? */
bool past_evicted_below(struct store_txn *, uint64_t dir, uint64_t from, uint64_t to);

/* Which promise an eviction broke, in order of severity.  The numbers are stored. */
enum shortfall_kind { SHORTFALL_DEFAULT, SHORTFALL_CONFIGURED, SHORTFALL_TAG, SHORTFALL_KINDS };

/* A recent eviction of history that should have been retained. */
struct past_shortfall {
	enum shortfall_kind kind;
	uint64_t at_ns;		   /* cluster time of the eviction */
	uint64_t age_ns, keep_ns;  /* age of the evicted record, and its retention */
	uint64_t policy_dir;	   /* has the gov.keep; 0: the default applied */
	uint64_t dir, bytes;	   /* the consumer, and the history that it holds */
	char name[LIMIT_NAME + 1]; /* empty: the consumer is `dir` itself */
};
/* slot < LIMIT_SHORTFALLS.  False: the slot is unused. */
bool past_shortfall(struct store_txn *, unsigned slot, struct past_shortfall *ret);

/* The directory that a record counts against, and the bytes that it counts. */
struct record;
uint64_t past_record_cost(struct store_txn *, const struct record *, uint64_t *ret_dir);
/* The parent of a directory, also of one that was removed at or after `rev`; else the root. */
uint64_t past_parent(struct store_txn *, uint64_t dir, uint64_t rev);

#endif

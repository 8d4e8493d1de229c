/*
 * past_internal.h: what the files of this room share.
 *
 * Two kinds of old values.  Those of names, backlinks and extended attributes have rows of
 * their own, since they are walked in order.  Nodes and contents, which change most, are
 * only asked for one by one: their old values are in the record of the change, which is
 * appended to all others.  So a write costs the store no second place.
 */
#ifndef PAST_PAST_INTERNAL_H
#define PAST_PAST_INTERNAL_H

#include "base/buf.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/schema.h"
#include "tree/tree.h"

/* What has a lifetime, and what the machine tells of hosts, leaves no history. */
bool past_is_mortal(struct store_txn *, uint64_t ino);

/*
 * Rows.  Each sorts behind the key that it is of, since no name has a NUL, and before the
 * next one.  That of an extended attribute is behind one byte: 0, it was not there.
 */
enum { PAST_KEY_MORE = 1 + 8, PAST_XATTR_HEAD = 1 };
struct slice past_key(struct key *, struct slice key, uint64_t rev);
/* Instead of a name's revision: as far as history goes, nobody had it. */
#define PAST_NOBODY UINT64_MAX
/* False: of another family. */
bool past_key_parse(struct slice past, struct slice *ret_key, uint64_t *ret_rev);
/* What a row counts, beside its key and value: the store's part of it. */
enum { PAST_ROW = 32 };

/* index.c: records by node.  They are indexed by blocks of so many revisions: one row for
 * a file that is written again and again, and for the directories above.  And several blocks
 * at once, for the rows of each busy file have a page of their own, which the store copies.
 * Records that have no rows yet are looked through. */
enum { PAST_BLOCK = 32 };
/* It is in the store, and not yet past.newest. */
void index_add(struct store_txn *, struct tree_meta *, const struct record *);
/* Rows go together, too: those of all records that were noted in `gone`. */
void index_note_gone(struct buf *gone, const struct record *);
void index_del(struct store_txn *, struct tree_past *, struct buf *gone);
/*
 * What a node was before it was changed first after that revision: attributes, and
 * behind them its content, if that was changed, too.  with_content: before that was.
 */
bool index_node_after(struct store_txn *, uint64_t ino, uint64_t rev, bool with_content,
    struct slice *ret, uint64_t *ret_rev);

/* record.c: the other half of record_get(), and of record_op(). */
void record_put(struct store_txn *, struct tree_meta *, const struct record *,
    struct slice ops);
void record_ops(const struct outcome *, bool by_creator, struct buf *ret, unsigned *ret_n);
/* One old value of a node, in a record's `values`. */
void record_value_put(struct buf *, uint64_t ino, struct slice attr, struct slice content);
bool record_value_next(struct reader *, uint64_t *ret_ino, struct slice *ret);
/* The next one after that revision. */
bool record_next(struct store_txn *, uint64_t rev, struct record *ret);
/* The same within one block.  Cheaper, but valid only until another record is read. */
bool record_peek(struct store_txn *, uint64_t block, uint64_t rev, struct record *ret);
/* Its message is another one. */
void record_annotate(struct store_txn *, struct tree_past *, uint64_t rev,
    struct slice message);
/* Removes old contents: an array of struct old_content, which is freed.  Each record is
 * rewritten once, however many of its files are listed. */
struct old_content {
	uint64_t rev, ino;
};
void record_strip(struct store_txn *, struct tree_past *, struct buf *contents);
/* It loses all its contents.  Unlike the two above, this leaves the ledger to the caller. */
void record_strip_all(struct store_txn *, struct tree_past *, uint64_t rev);
/* Deletes the old values of a record's `keys`, which must not point into the store. */
void record_del_rows(struct store_txn *, struct tree_past *, uint64_t rev, struct slice keys);
/* record_cache.c: the first old value of a node in a record; with_content: the first that has
 * a content.  Repeated searches of a record with many values take constant time. */
bool record_find_value(struct store_txn *, const struct record *, uint64_t ino, bool with_content,
    struct slice *ret);
/* leap.c */
bool record_is_leap(const struct record *);
/* With all that was kept for it, but what is left to index_del(). */
void record_del(struct store_txn *, struct tree_past *, uint64_t rev, struct buf *gone);

/* keep.c: how long. */
struct past_keep {
	uint64_t ns;	   /* 0: no content at all */
	uint64_t versions; /* of a file; 0: any number */
	uint64_t bytes;	   /* of a file's old versions; 0: any */
	bool off;	   /* no records either */
};
/* That of a directory and those above it: the first gov.keep.  False: there is none. */
bool past_keep_of(struct store_txn *, struct slice dirs, struct past_keep *ret);
/* An old content was kept.  Adds the file's contents that now have to go to `dropped', for
 * record_strip(). */
void past_keep_apply(struct store_txn *, struct tree_past *, const struct past_keep *,
    const struct old_content *kept, uint64_t bytes, uint64_t lived_ns, struct buf *dropped);
/* Adds all old contents of a file to `dropped', likewise. */
void past_forget_all(struct store_txn *, uint64_t ino, struct buf *dropped);
/* What is too old, or too much, goes: a little with each command. */
void past_prune(struct store_txn *, struct tree_meta *, uint64_t rev, uint64_t lived_ns);

#endif

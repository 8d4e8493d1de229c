/*
 * keys.h: what is kept of the keys of a space (command/deal.h), beside their files.
 *
 * As tree.h: pure functions of a transaction, and what they hand out is borrowed.
 */
#ifndef TREE_KEYS_H
#define TREE_KEYS_H

#include "base/limits.h"
#include "command/deal.h"
#include "store/store.h"

/* By its directory and name; a space is one in TREE_ROOT. */
struct tree_key {
	struct key_facts facts;
	uint64_t dir; /* what has the name is this directory; 0: a file */
	struct slice labels[KEY_LABELS]; /* as that has them; kept for what takes its place */
};
bool tree_key_get(struct store_txn *, uint64_t dir, struct slice name, struct tree_key *ret);
void tree_key_put(struct store_txn *, uint64_t dir, struct slice name, const struct tree_key *);
void tree_key_del(struct store_txn *, uint64_t dir, struct slice name);
/* The next one of a directory after that name, which may be empty. */
bool tree_key_next(struct store_txn *, uint64_t dir, struct slice after,
    struct slice *ret_name, struct tree_key *ret);
/* All that there is to tell of it, but for the event's kind, item and path. */
void tree_key_event(struct store_txn *, uint64_t dir, const struct tree_key *,
    struct key_event *ret);

/* Zeroed if there is no such node. */
void tree_key_access(struct store_txn *, uint64_t ino, struct key_access *ret);

/* Of each directory that is a key, and of no other.  NULL: it is none any more. */
bool tree_children_get(struct store_txn *, uint64_t dir, struct key_children *ret);
void tree_children_put(struct store_txn *, uint64_t dir, const struct key_children *);

/* Such a directory whose names after that one are still to become keys.  NULL: none are. */
bool tree_unadopted_first(struct store_txn *, uint64_t *ret_dir, struct slice *ret_after);
void tree_unadopted_put(struct store_txn *, uint64_t dir, const struct slice *after);

/* A key's value that an editor has moved aside, and the name that it had in that directory.
 * An empty name: it isn't any more. */
bool tree_aside_get(struct store_txn *, uint64_t ino, uint64_t *ret_dir, struct slice *ret_name);
void tree_aside_put(struct store_txn *, uint64_t ino, uint64_t dir, struct slice name);

/* A *seed*: counters that a node's key is still to be raised to.  NULL removes it. */
bool tree_key_seed_get(struct store_txn *, uint64_t ino, struct key_counters *ret);
void tree_key_seed_put(struct store_txn *, uint64_t ino, const struct key_counters *);
/* The counters of a key, including its seed. */
void tree_key_counters(struct store_txn *, const struct tree_key *, struct key_counters *ret);
bool tree_is_sessions_dir(struct store_txn *, uint64_t dir); /* KEY_SESSIONS or KEY_LEASES */

/* A part of tree_check(). */
struct finding;
void tree_check_keys(struct store_txn *, struct finding *);

#endif

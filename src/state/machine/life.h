/*
 * life.h: how nodes come by a lifetime, and what ends it.
 */
#ifndef MACHINE_LIFE_H
#define MACHINE_LIFE_H

#include "machine/step.h"

/* May the session own one more, made in or moved to such a lifetime? */
int life_room(struct machine_step *, enum life_kind);
/* A node was made in a directory.  `claims`: by O_EXCL, mkdir, symlink or a birth
 * on condition, the ways to take a name; below /locks, only those inherit `session`. */
void life_inherit(struct machine_step *, const struct attr *dir,
    const struct attr *node, bool claims);
bool life_is_below_locks(struct store_txn *, uint64_t dir);
/*
 * A node has moved to another directory.  A lifetime belongs to the place: what
 * was not set for the node itself is now what the new place gives, also to what
 * is below a directory.  First ask: -EXDEV where that would be too much for one
 * command, so that who moves copies instead, as mv(1) does.
 */
int life_may_move(struct machine_step *, const struct attr *node, uint64_t from,
    uint64_t to);
void life_moved(struct machine_step *, const struct attr *node, uint64_t from,
    uint64_t to);
/* A name was made by link(2): it alone may end with the session. */
void life_linked(struct machine_step *, uint64_t dir, struct slice name);
int life_expire(struct machine_step *);
int life_reap(struct machine_step *);
/* Is it a file below /locks that ends with another host, only because that host created it? */
bool life_is_foreign_lock_file(struct store_txn *, uint64_t ino, uint64_t host);
int life_keep_lock_file(struct machine_step *);
void life_session_end(struct machine_step *, uint64_t session);
/* That file has gone, and so do those that live with it, whatever locks they have. */
void life_end_with(struct machine_step *, uint64_t node);
/* The last lock of a node is gone, or the last name in a directory may be. */
void life_let_go(struct machine_step *, uint64_t node);
/* The xattr gov.lifetime is set or removed. */
int life_set(struct machine_step *, const struct attr *old);
/* Does it stand for something on another host? */
bool life_is_others(struct machine_step *, uint64_t ino);

/* fence.c: may this session write there?  Guards, tokens and owners. */
int fence_check(struct machine_step *);
int fence_check_rules(struct machine_step *); /* only freezes, rollouts and rules */

#endif

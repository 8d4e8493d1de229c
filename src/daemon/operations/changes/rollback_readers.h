/*
 * rollback_readers.h: names the users and groups to whom a timed rollback shows old content.
 *
 * The rollback must end a lockout, so it proceeds even if an ACL, a directory or a hard link has
 * admitted new readers meanwhile.  They are computed afterwards, outside the state machine, from
 * the history.  Nobody is named for a file whose earlier access the history does not have.
 */
#ifndef CHANGES_ROLLBACK_READERS_H
#define CHANGES_ROLLBACK_READERS_H

#include <jansson.h>
#include <stdint.h>

struct engine;
struct engine_applied;
struct outcome;
struct store_txn;

/* Adds "warning" to the reply, if the rollback of revision `rev' has new readers. */
void rollback_warn(struct store_txn *, const struct outcome *, uint64_t rev, json_t *reply);
/* Logs the same warning, if the command was such a rollback. */
void rollback_log_readers(struct engine *, const struct engine_applied *);

#endif

/*
 * message.h: Raft's messages as bytes.
 *
 * What comes in was sent by somebody who may be broken: it is whole and makes sense, or
 * is refused.
 */
#ifndef RAFT_MESSAGE_H
#define RAFT_MESSAGE_H

#include <raft.h>

#include "base/buf.h"
#include "base/reader.h"

/* All but AppendEntries, whose sender cuts it into frames. */
void message_encode(const struct raft_message *, struct buf *);
/* The same; ret->type is set.  False: malformed. */
bool message_decode(struct reader *, struct raft_message *ret, uint64_t *ret_term);

/* Entries of AppendEntries. */
void message_add_entry(const struct raft_entry *, struct buf *);
/* ret->n_entries of them, and nothing else, of that term or before; the core is to free
 * them.  valid() says whether the payload of a command may be in a log.  -EBADMSG,
 * -ENOMEM. */
int message_entries(struct reader *, struct raft_append_entries *ret,
    bool (*valid)(struct slice));

#endif

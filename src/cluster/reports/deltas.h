/*
 * deltas.h: sends only the bytes in which a report differs from its host's previous one.
 *
 * The sender and its receivers keep the same table, with one slot for each host.  A frame is its
 * number (u32), whether it starts from an empty table (u8), and then for each report:
 *
 *   u16  the slot; the first unused one for a new host, which starts as zeros
 *   u16  one bit for each group of eight bytes that has changed
 *        for each such group: a u8 with one bit for each changed byte, and those bytes
 *
 * A receiver that has missed a frame decodes nothing until it has made the sender restart.
 */
#ifndef REPORTS_DELTAS_H
#define REPORTS_DELTAS_H

#include "base/buf.h"
#include "base/idmap.h"

enum { DELTAS_SLOT_BYTES = 128 }; /* the longest encoded report, with its length */

/* One end of a stream.  Zeroed, it is at the start. */
struct deltas {
	struct idmap slots;  /* the sender's by host, the receiver's by slot number plus one */
	uint32_t next_frame; /* its number; it survives a restart, whose frame can be lost too */
};

/* Empties and frees the table. */
void deltas_restart(struct deltas *);
/* Appends the frame for the output of one reports_give(). */
void deltas_encode(struct deltas *, struct slice reports, struct buf *ret);
/* Appends the input for reports_take().  False: the frame is malformed or not the next one. */
bool deltas_decode(struct deltas *, struct slice frame, struct buf *ret);

#endif

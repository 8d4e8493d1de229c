/*
 * share.h: how much of a link a long transfer takes: what others leave.
 *
 * Who receives asks for pieces, several at a time, so that a long link is full.  When
 * they take longer than the fastest did they stand in a queue somewhere, and so does
 * all that others send: then fewer are asked for.  (RFC 6817 does the same for TCP.)
 * They come in the order in which they were asked for.
 */
#ifndef CATCHUP_SHARE_H
#define CATCHUP_SHARE_H

#include <stdbool.h>
#include <stdint.h>

enum { SHARE_PIECES = 128 };

struct link_share {
	uint64_t asked_ns[SHARE_PIECES]; /* of those under way: a ring */
	unsigned first, n;
	unsigned may;	     /* at a time */
	bool full;	     /* the link was, once: `may` grows slowly now */
	unsigned left;	     /* pieces until the next look */
	unsigned n_late;     /* and so many since something was changed */
	unsigned n_old;	     /* under way since before there were to be fewer */
	uint64_t fastest_ns; /* of those since the last one */
	uint64_t base_ns;    /* what one takes that nothing stands before */
	uint64_t based_ns;   /* when that was found out */
	unsigned kept;	     /* `may`, while it is found out; else 0 */
};

void share_begin(struct link_share *);
/* What was under way is lost. */
void share_lost(struct link_share *);
/* May one more be asked for? */
bool share_may(const struct link_share *);
void share_asked(struct link_share *, uint64_t now_ns);
void share_came(struct link_share *, uint64_t now_ns); /* the one asked for first */

#endif

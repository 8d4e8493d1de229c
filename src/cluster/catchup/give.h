/*
 * give.h: this host's checkpoints for others, in the pieces that they ask for.
 */
#ifndef CATCHUP_GIVE_H
#define CATCHUP_GIVE_H

#include "base/buf.h"
#include "base/reader.h"

struct give {
	const char *dir; /* the state directory; borrowed, set by who embeds this */
	bool with_members; /* likewise: who asks needs the group's list in it */
	int fd;
	uint64_t index; /* which one is open; 0: none */
	uint64_t asked_ns;
};

/* `asked` is as struct catchup_ask says, the answer what catchup_piece() takes.
 * -ENOENT: there is none of use, and one is to be made. */
int give_piece(struct give *, struct reader *asked, struct buf *out);
/* Regularly: a file that nobody asks for any more is closed. */
void give_tick(struct give *);
void give_end(struct give *, uint64_t before_ns); /* unless asked for since then */

#endif

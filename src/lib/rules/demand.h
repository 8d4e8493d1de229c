/*
 * demand.h: what a command would put where, and which check each has to pass first.
 *
 * The machine runs no check.  It refuses the command with that list, the host that has sent it
 * runs them, and sends it again with the list's hash.  Has anything of it changed meanwhile, a
 * rule or what was appended to, then the hash is another, and so is the next list.
 */
#ifndef RULES_DEMAND_H
#define RULES_DEMAND_H

#include "base/buf.h"
#include "base/reader.h"

enum { DEMAND_HASH = 16 };

struct demand {
	struct slice check;
	struct slice path; /* from the tree's root, without a slash before it */
	struct slice content;
};

void demand_add(struct buf *, const struct demand *);
/* 1: the next; 0: at the end; -EBADMSG. */
int demand_next(struct reader *, struct demand *ret);
/* Nobody can make two lists that have the same. */
void demand_hash(struct slice list, uint8_t ret[DEMAND_HASH]);

#endif

/*
 * catalog.h: what an archive has, by the names of its objects; and what follows from that.
 *
 *	tree/INDEX-REV-TIME-LIVED	a checkpoint (archive/archive.h)
 *	log/INDEX-AFTER			entries (archive/segment.h)
 *	log/INDEX-AFTER.gap		nobody had these any more, when they could be shipped
 *
 * Each number has 16 hexadecimal digits.  A name says what is in it, and committed entries are
 * the same on all hosts: so two who ship at once can overlap, and destroy nothing.
 *
 * All here is pure.
 */
#ifndef VAULT_CATALOG_H
#define VAULT_CATALOG_H

#include "bucket/bucket.h"

enum object_kind { OBJECT_TREE, OBJECT_SEGMENT, OBJECT_GAP };

struct object {
	enum object_kind kind;
	uint64_t index;	      /* of its newest entry; 0: there is no such object */
	uint64_t after;	      /* not of a tree */
	uint64_t rev, time_s; /* of a tree; the second rounded up */
	uint64_t lived_s;     /* of a tree: tree_meta.lived_ns when it was shipped */
	bool bad;	      /* it couldn't be read: plans do without it */
};

void object_name(const struct object *, char ret[BUCKET_NAME_BYTES]);
bool object_parse(const char *name, struct object *ret); /* false: it is none of ours */

/* Zeroed: empty. */
struct catalog {
	struct object *all; /* by index, once it is sorted */
	size_t n, cap;
};

void catalog_fini(struct catalog *);
int catalog_add(struct catalog *, const struct object *); /* -E2BIG, -ENOMEM */
/* Before any of the following.  What was added twice is there once, and bad if it was. */
void catalog_sort(struct catalog *);

/* The newest tree that is of no later revision and time; NULL: none. */
struct object *catalog_tree(const struct catalog *, uint64_t rev, uint64_t time_s);
/* The oldest tree behind that entry; NULL: none. */
const struct object *catalog_tree_behind(const struct catalog *, uint64_t index);
/* Of that kind, what takes him furthest who has that entry; NULL: nothing. */
struct object *catalog_next(const struct catalog *, enum object_kind, uint64_t have);
/* The entry that segments lead him to, and by how many. */
uint64_t catalog_reach(const struct catalog *, uint64_t have, size_t *ret_n);

/* The newest tree that is older than lived_s, from which retention keeps all; NULL: none. */
const struct object *catalog_base(const struct catalog *, uint64_t lived_s);
/*
 * Tells what nobody needs who wants each moment since lived_s: all before the newest tree that
 * is older; and segments up to entry `settled' that one other has as a whole.  Trees come first,
 * so that none is left without its entries.  fn's first answer other than 0 ends it and is
 * returned.
 */
int catalog_useless(const struct catalog *, uint64_t lived_s, uint64_t settled,
    int (*fn)(void *ctx, const struct object *), void *ctx);

#endif

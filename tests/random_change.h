/*
 * random_change.h: apply items that create, edit, replace and delete random paths of a tree.
 */
#ifndef TESTS_RANDOM_CHANGE_H
#define TESTS_RANDOM_CHANGE_H

#include <sys/stat.h>

#include <stdio.h>

#include "command/command.h"
#include "tests/random.h"
#include "tree/tree.h"

enum { RANDOM_CHANGE_PATH = 256 };

struct random_change {
	struct random *random;
	struct store_txn *txn;
	const char *const *names; /* of each directory's entries; ends with NULL */
	unsigned percent;	  /* of the paths that change */
	struct buf *items;
};

static inline void
random_item(const struct random_change *c, enum apply_what what, const char *path, uint32_t mode)
{
	struct apply_item item = {what, .path = slice_str(path), .mode = mode,
	    .flags = what == APPLY_ATTR ? SETATTR_MODE : 0};

	if (what == APPLY_FILE || what == APPLY_LINK)
		item.content = slice_of(&"abcdefghijklmnop"[random_below(c->random, 8)],
		    random_below(c->random, 6) + (what == APPLY_LINK));
	apply_add(c->items, &item);
}

/* NOLINTBEGIN(misc-no-recursion): the trees of the tests are shallow. */
static inline void
random_remove(const struct random_change *c, const char *path, uint64_t ino)
{
	struct slice name = SLICE_EMPTY;
	char child[RANDOM_CHANGE_PATH];
	struct tree_name entry;

	while (tree_name_next(c->txn, ino, name, &name, &entry)) {
		if (snprintf(child, sizeof(child), "%s/%.*s", path, (int)name.len,
		    (const char *)name.ptr) < (int)sizeof(child))
			random_remove(c, child, entry.ino);
	}
	random_item(c, APPLY_REMOVE, path, 0);
}

/* Updates *a, whose number becomes 0 for a new node. */
static inline void
random_change_path(const struct random_change *c, const char *path, struct attr *a)
{
	static const enum apply_what types[] = {APPLY_FILE, APPLY_FILE, APPLY_LINK, APPLY_DIR,
	    APPLY_DIR};
	enum { EDIT, EDIT_AND_CHMOD, CHMOD, REPLACE, REMOVE, N_ACTIONS };
	const unsigned action = random_below(c->random, N_ACTIONS);
	const enum apply_what type = types[random_below(c->random, sizeof(types) / sizeof(*types))];

	if (a->ino != 0 && action <= CHMOD) {
		if (action != CHMOD && S_ISREG(a->mode))
			random_item(c, APPLY_FILE, path, 0644);
		if (action != EDIT && !S_ISLNK(a->mode))
			random_item(c, APPLY_ATTR, path, (a->mode & 0777) ^ 011);
		return;
	}
	if (a->ino != 0)
		random_remove(c, path, a->ino);
	*a = (struct attr){.mode = action != REMOVE && type == APPLY_DIR ? S_IFDIR : 0};
	if (action != REMOVE)
		random_item(c, type, path, 0755);
}

/* Changes up to `depth' levels below the directory, whose path is "" for the root. */
static inline void
random_change_below(const struct random_change *c, const char *path, uint64_t dir, unsigned depth)
{
	char child[RANDOM_CHANGE_PATH];

	for (const char *const *name = c->names; depth > 0 && *name != NULL; name++) {
		struct attr a = {0};

		if (snprintf(child, sizeof(child), "%s%s%s", path, *path != '\0' ? "/" : "",
		    *name) >= (int)sizeof(child))
			continue;
		(void)tree_lookup(c->txn, dir, slice_str(*name), &a);
		if (random_below(c->random, 100) < (dir == 0 ? 60 : c->percent))
			random_change_path(c, child, &a);
		if (S_ISDIR(a.mode))
			random_change_below(c, child, a.ino, depth - 1);
	}
}
/* NOLINTEND(misc-no-recursion) */

#endif

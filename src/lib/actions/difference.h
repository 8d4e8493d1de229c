/*
 * difference.h: what has become of one file between two revisions, and how to say it.
 */
#ifndef ACTIONS_DIFFERENCE_H
#define ACTIONS_DIFFERENCE_H

#include <stdio.h>

#include "base/buf.h"
#include "changes/unified.h"
#include "govcommon/govcommon.h"

struct difference {
	char *path, *from; /* owned; from: it had that name before, or NULL */
	json_t *was, *is;  /* as the daemon tells them (ctl/history_tell.c); NULL: nothing */
};

struct differences {
	struct difference *at;
	size_t n;
};

/* Adds "names" of an answer. */
void differences_add(struct differences *, json_t *names);
/* What went from one name to another is one file again.  Once, when all are there. */
void differences_pair(struct differences *);
void differences_fini(struct differences *);

/* Has it, or had it, another content, or target? */
bool difference_in_content(const struct difference *);
/* Only its path and verb are known. */
bool difference_is_evicted(const struct difference *);
/* The content of a side; -ENODATA: not kept, or not for the caller.  Of a directory it is empty. */
int difference_content(const struct gov_place *, const struct difference *, bool is,
    struct buf *ret);
/* Lines that came and went; false: nobody can say, as of what isn't text. */
bool difference_count(const struct gov_place *, const struct difference *, size_t *ret_added,
    size_t *ret_removed);
/* "created", "removed", "renamed" or "changed" */
const char *difference_verb(const struct difference *);
/* "+3 -1, mode 0644 -> 0600" */
void difference_print(const struct gov_place *, const struct difference *, FILE *);
json_t *difference_json(const struct gov_place *, const struct difference *);

/* compare.c: all between two revisions, at and below a path of the tree, in the order of
 * paths; "": of all of it.  Prints what is wrong: false. */
bool compare_revisions(const struct gov_place *, uint64_t from, uint64_t to,
    const char *path, struct differences *ret);
/* patch.c: as git prints them, which patch(1) and git apply take.  What a patch can't have, as
 * owners and directories, is a line that begins with #. */
void patch_print(const struct gov_place *, const struct differences *, bool colours, FILE *);
/* difference_json(), with the patch in "diff" unless the difference was evicted. */
json_t *patch_json(const struct gov_place *, struct difference *);

/* Of a change, as the daemon tells it: who, "anna (root)" if he has become another; and
 * when, in the time zone of the caller. */
void change_user(const json_t *change, char *ret, size_t size);
/* "rollback to revision 7", "rollout" or ""; returns `ret'. */
const char *change_kind(const json_t *change, char *ret, size_t size);
void change_time(const json_t *change, const char *format, char *ret, size_t size);

#endif

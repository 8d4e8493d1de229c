/*
 * list.h: walks one page of a directory tree, with the caller's permissions and scope.
 */
#ifndef CTL_LIST_H
#define CTL_LIST_H

#include "operations/files/read.h"

enum { PAGE_FULL = 1 };

struct listing {
	struct read_cursor cursor;
	/* Called with the cursor on each entry; `err' says what is missing from the entry.  Returns
	 * 0, -errno, or PAGE_FULL to continue after the last list_mark() on the next page. */
	int (*visit)(struct listing *, bool has_node, int err);
	json_t *entries;
	json_t *changes; /* for history_last_change(); NULL: they are not wanted */
	uint64_t dir;	 /* of the current entry */
	struct slice name;
	size_t limit;
	bool recursive;
	size_t top_len;		       /* of the listed directory's path */
	char next[2 * LIMIT_PATH + 1]; /* the cursor after the last entry */
};

/* Answers a request with "path", "limit" and "after".  0 or -errno. */
int list_page(struct listing *, struct query *);
void list_mark(struct listing *);
bool list_is_full(const struct listing *);
/* Decodes the request's "after", if any.  False: it is malformed. */
bool list_parse_after(const json_t *request, uint8_t ret[LIMIT_PATH], size_t *ret_len);
/* 0 if the current directory can be listed completely, or -errno. */
int list_check(struct read_cursor *);

#endif

/*
 * read.h: reading files over the control socket, with the caller's permissions and scope.
 */
#ifndef CTL_READ_H
#define CTL_READ_H

#include "operations/handlers.h"
#include "tree/tree.h"

/* A position in the tree, on behalf of a query. */
struct read_cursor {
	struct query *query;
	uint64_t at;	 /* the revision that is read; 0: the present */
	struct attr node;
	size_t path_len; /* the node's path, without links */
	char path[LIMIT_PATH];
	bool sees_rollouts; /* a rollout is open, and may have reached this host */
	bool may_begin_above; /* a walk may start above the caller's allowed paths */
	bool wants_content, wants_attributes;
	struct slice *raw; /* receives a file's content instead of the reply; or NULL */
	void (*on_link)(struct read_cursor *); /* before a link is followed; or NULL */
	size_t reply_bytes; /* roughly, of everything described so far */
};

/* Resolves the request's "path" at its revision "at".  0, or -errno and the reply says why. */
int read_begin(struct read_cursor *, struct query *);
struct slice read_path(const struct read_cursor *);
/* Moves to an entry of the current directory, without following a link.  -EACCES: the scope hides
 * the entry, so the cursor has no node, and the name must not appear in the reply. */
int read_enter(struct read_cursor *, struct slice name);
/* Is the position at or below one of the caller's allowed paths?  Otherwise it is on the way to
 * one, and the functions below reveal nothing about its node. */
bool read_in_scope(const struct read_cursor *);
/* May the caller read the current file, or list the current directory? */
bool read_allowed(struct read_cursor *);
/* The content of the current file or link, borrowed from the transaction.  0 or -errno. */
int read_content(struct read_cursor *, struct slice *ret);
/* Adds the fields of a node in scope.  -EACCES and -ENODATA: its content is missing. */
int read_describe(struct read_cursor *, json_t *);

const char *node_type_name(uint32_t mode);
bool get_flag(const json_t *request, const char *key, bool absent);


#endif

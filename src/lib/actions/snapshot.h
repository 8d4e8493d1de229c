/*
 * snapshot.h: reads the tree at one revision.
 *
 * Paths start at the root of the tree.  Symbolic links are never followed (-ELOOP).  Functions
 * return 0 or -errno; -ENOTCONN once govfsd has failed to answer.
 */
#ifndef ACTIONS_SNAPSHOT_H
#define ACTIONS_SNAPSHOT_H

#include "changes/items.h"
#include "govcommon/govcommon.h"

struct tree_snapshot {
	const struct gov_place *place;
	uint64_t rev;
	bool is_live; /* read the present instead, which has ephemeral and TTL files too */
};

struct file_meta {
	uint32_t mode; /* type and permissions; 0: the file does not exist */
	uint32_t uid, gid;
};

/* The caller frees *ret: the reply to "get", with attributes but without content. */
int snapshot_facts(const struct tree_snapshot *, const char *path, json_t **ret);
/* The same, or NULL.  *ret_since is the revision since which the path had been like that, or
 * absent; 0: always, or unknown. */
json_t *snapshot_version(const struct tree_snapshot *, const char *path, uint64_t *ret_since);
struct file_meta snapshot_meta(const json_t *facts); /* NULL: zeros */
int snapshot_stat(const struct tree_snapshot *, const char *path, struct file_meta *ret);
/* Appends a file's content or a link's target. */
int snapshot_read(const struct tree_snapshot *, const char *path, struct buf *ret);
/* Appends the facts of each entry of a directory to a JSON array. */
int snapshot_list(const struct tree_snapshot *, const char *path, json_t *ret);
/* The same for one page of everything below it, with the "sha256" of each readable file.  The
 * caller owns *cursor, which is NULL before the first page, after the last, and after an error. */
int snapshot_list_tree(const struct tree_snapshot *, const char *path, unsigned limit,
    json_t **cursor, json_t *ret);
/* Has any read got no answer?  That error is printed already. */
bool snapshot_has_failed(void);
struct items_origin snapshot_origin(const struct tree_snapshot *); /* borrows the snapshot */

#endif

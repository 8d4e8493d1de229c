/*
 * history.h: what the answers about the past share.
 *
 * Who isn't root is told what he may read (sight.h): names in directories that he may list
 * and enter, and contents of files that he may read, both as it was then and as it is now.
 * So what was private stays so when it has become public, and what is made private takes
 * its past along.
 */
#ifndef CTL_HISTORY_H
#define CTL_HISTORY_H

#include <jansson.h>

#include "base/slice.h"
#include "operations/handlers.h"
#include "ctl/sight.h"

/* Adds "approved_by", "kind" and "restored_rev", where they apply. */
struct record;
void history_describe_origin(const struct record *, json_t *);
/* A change of the log without its names: the revision, time, author and reason. */
json_t *history_describe_record(const struct record *);

/* What has, or had, a name after a revision; 0: that isn't asked. */
struct history_name {
	uint64_t rev;
	uint64_t dir;
	struct slice name;
};
/*
 * {"path":..., "was":{...}, "is":{...}}, either may be absent; "from" is an older path.
 * NULL: there was nothing and is nothing, or it isn't for the client.
 */
json_t *history_tell(const struct principal *, struct store_txn *, const struct history_name *was,
    const struct history_name *is);

/* history.c.  Starts the log of the request's "path": 0, or -errno and the reply says why. */
struct follow;
int history_follow(struct query *, struct follow *ret);
/* A file whose removal was evicted cannot be found by its name, but other records may still hold
 * its contents.  This switches to the directory's records, as far as they concern that name. */
void history_follow_entry(struct store_txn *, struct follow *);

/* history_names.c.  Visits each name that a record changed at or below a path, once, until the
 * visitor returns false.  Unlike record_op(), this is complete for a commit of any size. */
struct changed_name {
	uint64_t dir;
	struct slice name;
	uint64_t was, is; /* its nodes before and after the record; 0: none */
	uint32_t mode;	  /* of `is', or else of `was' */
	bool is_evicted;  /* the state before or after the record */
};
struct record;
typedef bool name_visitor(void *arg, const struct changed_name *);
void history_each_name(struct store_txn *, const struct record *, const struct follow *path,
    name_visitor *, void *arg);

/* history_evicted.c.  Like history_tell(); a side is {"evicted":true, "node":..., "mode":...}. */
json_t *history_tell_evicted(const struct principal *, struct store_txn *, uint64_t rev,
    const struct changed_name *);
/* Adds "evicted" to the reply if records of that path are missing. */
void history_set_evicted(const struct principal *, struct store_txn *, const struct follow *,
    json_t *reply);

/* history_last.c.  The last change of a file's content or name, or NULL if the caller may not know
 * it.  The object `described' owns the result, and saves work for the next file.  This leaves the
 * transaction at the present, and ends its loans of records and old values. */
json_t *history_last_change(const struct principal *, struct store_txn *, uint64_t dir,
    struct slice name, json_t *described);

/* history_displaced.c.  Answers {"path":...} with "displaced", an object whose keys are the files
 * that have or had that path or one below it.  "no_log": the log does not know the path. */
int history_displaced(struct query *);
void history_add_file(json_t *files, uint64_t node); /* to such an object */
/* history_targets.c.  Adds "targets" to the reply: other paths that hold versions of `path',
 * because a link led there.  Every link that is or was on the path is added to the set `links'. */
int history_earlier_targets(struct query *, struct slice path, json_t *links);

/* history_passing.c.  Is that name in this revision only something on the way to another
 * one?  is_asked: it is what the question was about. */
bool history_is_passing(struct store_txn *, const struct history_name *, bool is_asked);
/* What it was before, if that was moved aside or removed a moment ago. */
void history_settle(struct store_txn *, struct history_name *was);

/* history_compare.c.  May the node, or anything below it, differ between the revisions? */
bool history_has_changed(struct store_txn *, uint64_t from, uint64_t to, uint64_t node);

/* The value of an extended attribute: text, or 0x and hexadecimal digits. */
json_t *xattr_text(struct slice value);

/* Is it one that this cluster has never made (past_gap())?  A sentence then. */
bool history_gap(struct store_txn *, uint64_t rev, char *ret, size_t size);
/* A revision in the request, which has to be kept: 0, or -errno and the reply says why. */
int history_rev(struct store_txn *, json_t *request, const char *key, json_t *reply,
    uint64_t *ret);

#endif

/*
 * reloaders.h: the last report of each `gov reload` process.  From LEVEL_RELOADERS on.
 *
 * Reports are replicated, but are not files: they must work under a freeze, in a full tree and on
 * a restricted host, and must outlive a process that dies.  They make no revision, and are not
 * part of history or backups.  A reloader is identified by its host, its user and its name.
 */
#ifndef TREE_RELOADERS_H
#define TREE_RELOADERS_H

#include "base/limits_reload.h"
#include "base/reader.h"
#include "command/command.h"
#include "tree/rollouts.h"

/* Field `size' of COMMAND_reloader_report.  Stored: never renumber. */
enum reload_result { RELOAD_FORGET, RELOAD_LOADING, RELOAD_LOADED, RELOAD_FAILED };

/* The watched files at one moment, as one host served them. */
struct reload_version {
	uint64_t rev;	       /* of the tree */
	uint64_t change_hash;  /* differs after any change of the files */
	uint64_t privacy_hash; /* of the permissions of the files that are not public */
	struct slice rollouts; /* u64 IDs of the rollouts whose new files were among them */
	struct slice paths;    /* each as buf_slice16(); links are resolved */
};
void reload_version_encode(struct buf *, const struct reload_version *);
bool reload_version_has_rollout(const struct reload_version *, uint64_t id);
bool reload_paths_next(struct slice *paths, struct slice *ret); /* takes one off the list */
bool reload_paths_cover(struct slice paths, struct slice path); /* is it at or below one? */

/* Slices are borrowed from the transaction. */
struct tree_reloader {
	struct stamp by; /* its host and credentials */
	char name[LIMIT_RELOADER_NAME + 1];
	enum reload_result result;
	struct reload_version version;
	struct slice message; /* a line; may quote secrets */
	bool is_dead;	      /* it has no connection to its host's govfsd */
	uint64_t reported_ns; /* since the epoch */
	uint64_t troubled_ns; /* since when it has been failing or dead; 0: it is neither */
};

/* Reads a COMMAND_reloader_report, whose data is the version followed by the message. */
bool reloader_of_report(const struct command *, struct tree_reloader *ret);

/* These take the identity from the struct.  An iteration starts with an empty name. */
bool tree_reloader_get(struct store_txn *, struct tree_reloader *);
bool tree_reloader_next(struct store_txn *, uint64_t host, struct tree_reloader *); /* 0: any */
void tree_reloader_put(struct store_txn *, const struct tree_reloader *);
void tree_reloader_del(struct store_txn *, const struct tree_reloader *);
void tree_reloaders_drop_host(struct store_txn *, uint64_t host);
void tree_reloaders_erase_messages(struct store_txn *);

/* A copy of the report that caused a rollback.  It is deleted with the rollout. */
bool tree_rollout_failure_get(struct store_txn *, uint64_t id, struct tree_reloader *ret);
void tree_rollout_failure_put(struct store_txn *, uint64_t id, const struct tree_reloader *);

/* Does the reloader's user have R_OK or W_OK on the path now?  For a path that does not exist,
 * the directory that would contain it decides. */
bool reloader_may(struct store_txn *, const struct tree_reloader *, struct slice path, int want);
/* The same for any path of a list that the reloader watches. */
bool reloader_may_any(struct store_txn *, const struct tree_reloader *, struct slice paths,
    int want);
/* Does it watch one of the paths, or something below them, that its user may read? */
bool reloader_reads_within(struct store_txn *, const struct tree_reloader *, struct slice paths);
/*
 * Must the rollout wait for the reloader?  `paths' is from rollout_list_paths().  `answers' starts
 * empty, and saves reading a directory again for each host, for one rollout in an unchanged tree.
 */
struct idmap;
bool reloader_counts(struct store_txn *, const struct tree_reloader *, uint64_t rollout,
    struct slice paths, struct idmap *answers);

#endif

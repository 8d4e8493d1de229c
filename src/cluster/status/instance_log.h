/*
 * instance_log.h: what the tree no longer knows about service instances.
 *
 * Files with a lifetime have no history, and a session's record ends with the session.  Each host
 * therefore notes both in memory as it applies commands.  A zeroed log is empty.
 */
#ifndef STATUS_INSTANCE_LOG_H
#define STATUS_INSTANCE_LOG_H

#include "engine/engine.h"
#include "rules/instances.h"

struct lost_instance {
	char dir[LIMIT_SERVICE_PATH], name[LIMIT_NAME + 1];
	uint64_t dir_ino;
	bool was_public;   /* everybody could list the directory */
	const char *cause; /* static */
	uint64_t host;	   /* 0: unknown */
	uint64_t time_ns;  /* cluster time; 0: superseded */
};

/* Each session numbers its new files from its own range of inodes. */
struct inode_ranges {
	size_t n;
	struct inode_range {
		uint64_t ordinal, host;
	} list[2 * LIMIT_HOSTS]; /* by ordinal */
};

struct instance_log {
	const char *service_paths; /* see service_is_listed(); may be NULL */
	struct inode_ranges ranges;
	bool dir_filter[4093]; /* by inode number: a directory may have lost instances */
	uint64_t n_lost; /* ever; `lost' is a ring */
	struct lost_instance lost[LIMIT_LOST_INSTANCES];
};

/* At startup, and after installing a checkpoint. */
void instance_log_load(struct instance_log *, struct store *);
void instance_log_note(struct instance_log *, struct store *, const struct engine_applied *);
/* The host that owns or created a file; 0: unknown. */
uint64_t instance_host(const struct inode_ranges *, struct store_txn *, uint64_t ino);

#endif

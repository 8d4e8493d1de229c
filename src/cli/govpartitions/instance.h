/*
 * instance.h: this host's copy of a partition: its files (instance.c) and its govfsd (supervise.c).
 *
 * STATES/NAME.partition marks an instance as the agent's.  It holds the partition's ID, or
 * INSTANCE_ERASING, and is created first and removed last.  The agent never touches a cluster
 * without that mark.  Functions that return false explain the failure in ret_why.
 */
#ifndef GOVPARTITIONS_INSTANCE_H
#define GOVPARTITIONS_INSTANCE_H

#include <limits.h>

#include "base/conf.h"
#include "govpartitions/table.h"

#define INSTANCE_MARK ".partition"
#define INSTANCE_ERASING "erasing"

enum { LAYOUT_BYTES = 1024, INSTANCE_PATH_BYTES = LAYOUT_BYTES + 64 };

struct layout {
	bool has_units;		   /* systemd runs the daemons; otherwise, the agent does */
	char states[LAYOUT_BYTES]; /* holds the state directories */
	char confs[LAYOUT_BYTES];  /* holds the configuration files */
};

/* From the root cluster's configuration file ("": the default) and state directory. */
void layout_init(struct layout *, const char *root_conf, const char *root_state);
/* Names the backup from which instance_found() restores.  0 or -errno. */
int layout_stage_backup(const struct layout *, const char *name, const char *path);

struct instance {
	const struct layout *layout;
	char name[LIMIT_PARTITION_NAME + 1];
	char id[64]; /* the content of the mark; "": there is none */
	char state[INSTANCE_PATH_BYTES], conf[INSTANCE_PATH_BYTES];
	char control[INSTANCE_PATH_BYTES + 16];
};

struct instance_settings {
	const char *id;	  /* of the partition */
	const char *host; /* this host's name, address and mount point in the root cluster */
	const char *root_address, *root_mount;
	const struct conf *root_conf;
	unsigned port;
};

void instance_init(struct instance *, const struct layout *, const char *name);
bool instance_has_identity(const struct instance *);
bool instance_is_mounted(const struct instance *);
/* Creates the mark, the configuration and the key, and returns the member ID of a join. */
bool instance_prepare(struct instance *, const struct instance_settings *, char ret_member[17],
    char ret_why[WHY_BYTES]);
bool instance_found(const struct instance *, bool restore, char ret_why[WHY_BYTES]);
bool instance_join(const struct instance *, const char *token, char ret_why[WHY_BYTES]);
/* Stops the daemon and removes all of the instance's data.  It can be repeated after a crash. */
bool instance_erase(struct instance *, char ret_why[WHY_BYTES]);
/* On a host outside the partition, the link must dangle.  This removes an empty directory that is
 * in the way, such as one that a container's bind mount has created. */
bool instance_clear_link_target(const struct instance *, const char *root_mount,
    char ret_why[WHY_BYTES]);

/* Runs a program to its end.  ret_why is the last line of its output. */
bool run_quietly(const char *const argv[], const char *input, char ret_why[WHY_BYTES]);
/* Does nothing if the daemon runs, or if its unit is enabled. */
bool instance_start(const struct instance *, char ret_why[WHY_BYTES]);
bool instance_stop(const struct instance *, char ret_why[WHY_BYTES]);

#endif

/*
 * instance.h: this host's copy of a partition: its files (instance.c) and its govfsd (supervise.c).
 *
 * STATES/NAME.partition marks an instance as the agent's.  It holds the partition's ID, or
 * INSTANCE_ERASING, and is created first and removed last.  The agent never touches a cluster
 * without that mark.  Functions that return false explain the failure in ret_why.
 *
 * NAME.record is this host's copy of the record, and NAME.leaving marks an unfinished
 * instance_leave().  NAME.restart is not empty if units are to be started; gov recover locks it.
 */
#ifndef GOVPARTITIONS_INSTANCE_H
#define GOVPARTITIONS_INSTANCE_H

#include <limits.h>

#include "base/conf.h"
#include "govpartitions/table.h"

#define INSTANCE_MARK ".partition"
#define INSTANCE_FETCHED ".fetched" /* an archive, until instance_found() has restored it */
#define INSTANCE_RESTART ".restart"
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
	bool is_leaving;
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
/* Does the link in the root's mount lead to `mount', where the instance is mounted? */
bool instance_is_linked(const struct instance *, const char *root_mount, const char *mount);
/* Stops the daemon, to be started where the link leads.  `mount' becomes a link to that place. */
bool instance_move_mount(const struct instance *, const char *root_mount, const char *mount,
    char ret_why[WHY_BYTES]);
const char *instance_host_name(const struct instance *); /* in its configuration, or "" */
json_t *instance_load_record(const struct instance *);	 /* NULL: there is none */
bool instance_save_record(const struct instance *, const json_t *, char ret_why[WHY_BYTES]);
/* Creates the mark, the configuration and the key, and returns the member ID of a join. */
bool instance_prepare(struct instance *, const struct instance_settings *, char ret_member[17],
    char ret_why[WHY_BYTES]);
bool instance_found(const struct instance *, bool restore, char ret_why[WHY_BYTES]);
bool instance_join(const struct instance *, const char *token, char ret_why[WHY_BYTES]);
/* Both stop the daemon and remove its data, and can be repeated after a crash.  Leaving keeps the
 * mark, the configuration and the enabled units, for a return of the host. */
bool instance_leave(const struct instance *, char ret_why[WHY_BYTES]);
bool instance_erase(struct instance *, char ret_why[WHY_BYTES]);
/* On a host outside the partition, the link must dangle.  This removes an empty directory that is
 * in the way, such as one that a container's bind mount has created. */
bool instance_clear_link_target(const struct instance *, const char *root_mount,
    char ret_why[WHY_BYTES]);

/* Runs a program to its end.  ret_why is the last line of its output. */
bool run_quietly(const char *const argv[], const char *input, char ret_why[WHY_BYTES]);
/* Does nothing if the daemon runs, or if its unit is enabled. */
bool instance_start(const struct instance *, char ret_why[WHY_BYTES]);
bool instance_stop(const struct instance *, bool disable, char ret_why[WHY_BYTES]);
/* Starts the enabled units after a join or gov recover.  False: gov recover is still running. */
bool instance_resume(const struct instance *);

#endif

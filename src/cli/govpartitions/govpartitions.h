/*
 * govpartitions.h: gov partition.
 *
 * The actions only change a record in the root tree (rules/partitions.h) and wait.  An agent
 * on each host follows the records, and runs one more govfsd for each partition of that host.
 */
#ifndef GOVPARTITIONS_GOVPARTITIONS_H
#define GOVPARTITIONS_GOVPARTITIONS_H

#include "govcommon/govcommon.h"

extern const struct cmd cmd_partition;

/* One line for each partition in the reply of gov health. */
void partitions_print_health(const json_t *list);
/* Says on stderr which partitions a backup of this cluster leaves out, if it has any. */
void partitions_note_not_backed_up(const struct gov_place *);

/* The command line, checked.  The functions return an exit code. */
struct partition_args {
	const struct gov_place *root;
	const char *name;
	const char *hosts, *from, *to; /* NULL: not given */
	uint64_t port;		       /* 0: not given */
	uint64_t timeout_s;
	bool yes;
};
int partition_create(const struct partition_args *);
int partition_set(const struct partition_args *);
int partition_delete(const struct partition_args *);
int partitions_serve(const char *conf_path, const char *state); /* NULL: the default */

#endif

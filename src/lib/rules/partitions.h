/*
 * partitions.h: where the root tree records its partitions; see docs/partitions.md.
 *
 * A partition is a separate cluster on some hosts of the root cluster.  These are ordinary
 * files, except that the link and the record cannot be removed (tree/partitions.h):
 *
 *     NAME                          link to PARTITION_LINK_FORMAT
 *     .partitions/NAME/record       JSON: id, version, state, selector, copies, port, founder,
 *                                   restore; size (hosts at the creation; old records only);
 *                                   set_in (ID of the root cluster at the last gov partition set)
 *     .partitions/NAME/hosts/HOST   JSON: that host's report.  It exists before the host has
 *                                   any of the partition's data
 *     .partitions/NAME/tokens/HOST  a join token, encrypted with that host's public key
 *     .partitions/NAME/agents/HOST  ephemeral: the host's agent runs
 *     .partitions/NAME/alive/HOST   with a TTL: the agent does not hang
 *     .partitions/.deleted/ID       tombstone: any copy of that partition is to be erased
 *
 * A report is current while agents/HOST and alive/HOST exist.  status/partitions.c reads the table,
 * and govpartitions is its only writer.
 */
#ifndef RULES_PARTITIONS_H
#define RULES_PARTITIONS_H

#include <stdbool.h>

#include "base/slice.h"

#define PARTITION_TABLE ".partitions"
/* Holds the partitions' mount points, in the same directory as the root's mount point. */
#define PARTITION_MOUNTS "gov.d"
/* Without the last slash, open(O_CREAT) on a host outside the partition creates a local file. */
#define PARTITION_LINK_FORMAT "../" PARTITION_MOUNTS "/%s/"
/* The directories of govfs@NAME.service. */
#define PARTITION_UNIT_STATES "/var/lib/govfs.d"
#define PARTITION_UNIT_CONFS "/etc/govfs/clusters"

/* States of a report.  The host has confirmed a deletion; the host was removed from the root
 * cluster, and so cannot say whether it has erased its copy. */
#define PARTITION_ERASED "erased"
#define PARTITION_FORMER "former"
/* The state of a partition that has reports but no record. */
#define PARTITION_UNLISTED "unlisted"
/* The fewest copies that keep a quorum after the loss of one. */
#define PARTITION_REDUNDANT 3

/* A host's role in the root cluster, from the best voter of a partition to the worst.  Agents and
 * daemons of different releases exchange these numbers. */
enum standing { STANDING_VOTER, STANDING_OBSERVER, STANDING_DRAINED, STANDING_DISPOSABLE };

#define LIMIT_PARTITIONS 32
#define LIMIT_PARTITION_NAME 32
#define LIMIT_PARTITION_FILE 4096 /* bytes of a record, report or token */

/* Such a name needs no quoting in a path, a unit name or govfs.conf. */
bool partition_name_is_valid(struct slice);
/* Is this the name and the target of a partition's link? */
bool partition_is_link(const char *name, struct slice target);
/* The name of the partition that has this mount point, within the argument; or NULL. */
const char *partition_of_mount(const char *mountpoint);

#endif

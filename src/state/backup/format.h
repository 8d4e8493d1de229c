/*
 * format.h: what makes a tar file a backup of govfs.
 *
 * Any tar reads it.  What only govfs wants to know is in comments, which others skip
 * without a word, and in attributes:
 *
 *   pax_global_header    comment: FORMAT_HEAD, with cluster, revision and time
 *   ./                   the root
 *   config/, ...         each directory before what is in it, names in order; a
 *                        file with several names is a link where it comes again
 *   ./                   the root once more; comment: FORMAT_TAIL, with how many
 *                        there were and a hash of every byte up to that hash
 *
 * gov.lifetime is there where a node doesn't live as its directory says.  What
 * stands for a host, a process or an open descriptor is left out, with nodes/ and
 * all locks: they are true of that moment only.
 */
#ifndef BACKUP_FORMAT_H
#define BACKUP_FORMAT_H

#include <inttypes.h>
#include <stddef.h>

#define FORMAT_HEAD_NAME "pax_global_header"
#define FORMAT_HEAD "govfs backup 1, cluster %s, revision %" PRIu64 ", seconds %" PRIu64
#define FORMAT_HEAD_READ "govfs backup %u, cluster %32[0-9a-f], revision %" SCNu64 \
	", seconds %" SCNu64
#define FORMAT_TAIL "govfs end, entries %" PRIu64 ", xxh3 "
#define FORMAT_TAIL_READ "govfs end, entries %" SCNu64 ", xxh3 "
enum { FORMAT_SUM = 32 }; /* digits */

#define FORMAT_XATTR "SCHILY.xattr."
#define FORMAT_LIFETIME "gov.lifetime"
/* A comment with a symbolic link's lifetime, which load_xattr() presents as that attribute.  A link
 * without one is permanent.  Older releases skip it, because they could not set it. */
#define FORMAT_LINK_LIFETIME "govfs lifetime "
/* A comment with a znode's counters (command/key_counters.h).  load_xattr() presents it as the
 * attribute that restores them; tar and older releases skip it. */
#define FORMAT_ZNODE "govfs znode "
#define FORMAT_ZNODE_XATTR "gov.znode"

/* The hash that the tail ends with. */
struct sum;
struct sum *sum_new(void); /* NULL: no memory */
void sum_free(struct sum *); /* NULL is fine */
void sum_add(struct sum *, const void *, size_t len);
void sum_print(const struct sum *, char ret[FORMAT_SUM + 1]);

#endif

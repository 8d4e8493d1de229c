/*
 * limits_archive.h: the part of limits.h for shipping the tree to an archive.
 */
#ifndef BASE_LIMITS_ARCHIVE_H
#define BASE_LIMITS_ARCHIVE_H

/* The archive.  Entries are shipped after so long, or when so many wait; another host takes
 * over where they aren't for so long; all of that is within what is promised, beyond which
 * there is an alarm.  An idle cluster shows that it lives so often. */
#define LIMIT_SHIP_MS 1000
#define LIMIT_SHIP_BYTES (1u << 20)
#define LIMIT_TAKE_OVER_MS 2000
#define LIMIT_ARCHIVE_LATE_S 5
#define LIMIT_HEAD_S 10
/* Its program is missed, and a cluster that a mirror follows, after so long. */
#define LIMIT_ARCHIVER_SILENT_S 15
#define LIMIT_SHIPPER_SILENT_S 60
/* A start waits so long to hear whether its cluster is fenced. */
#define LIMIT_FENCE_LOOK_MS 2000
/* Bytes of entries in a segment; short ones that become one; the long ones behind a checkpoint,
 * and its age, before there is another.  A restore asks for each, one after the other: at 30 ms
 * that is ten seconds. */
#define LIMIT_SEGMENT (4u << 20)
#define LIMIT_SEGMENTS_SHORT 60
#define LIMIT_SEGMENTS_BEHIND 256
#define LIMIT_TREE_AGE_S 86400
/* Segments that the head names, two minutes'; how often all is listed; and objects at most,
 * years' of a cluster that is never idle, in 200 MiB. */
#define LIMIT_VAULT_RECENT 128
#define LIMIT_SURVEY_S 120
#define LIMIT_VAULT_OBJECTS (4u << 20)
/* A bucket.  A part of an upload, of which S3 wants 5 MiB; an answer that is no object, as a
 * page of a list, and those pages; how long a store may be silent, and one request take. */
#define LIMIT_BUCKET_PART (8u << 20)
#define LIMIT_BUCKET_ANSWER (4u << 20)
#define LIMIT_BUCKET_PAGES 65536
#define LIMIT_BUCKET_SILENT_S 10
#define LIMIT_BUCKET_REQUEST_S 600
/* A store may read a whole folder from cold disks before it sends the first byte of a listing. */
#define LIMIT_BUCKET_LISTING_SILENT_S 120
/* credential_process: its timeout, the shortest interval between two runs, and how long before
 * the credentials expire it is run again. */
#define LIMIT_CREDENTIAL_PROCESS_S 30
#define LIMIT_CREDENTIAL_RETRY_S 10
#define LIMIT_CREDENTIAL_MARGIN_S 300
/* Polling on an idle cluster, where requests are most of the bill.  The leader must see a fence
 * within the five seconds that gov promote waits.  Three polls of the head, after which a dead
 * uploader is replaced, must fit into LIMIT_SHIPPER_SILENT_S. */
#define LIMIT_IDLE_FENCE_S 3
#define LIMIT_IDLE_HEAD_S 16
/* A host that finds a fence tries for this long to commit it before it leaves the cluster.  After
 * the commit, hosts stay for a moment so that followers and observers receive it. */
#define LIMIT_FENCE_COMMIT_MS 4000
#define LIMIT_FENCE_SPREAD_MS 1000

#endif

/*
 * limits_reload.h: the limits of `gov reload`.  gov-services(1) lists them.
 */
#ifndef BASE_LIMITS_RELOAD_H
#define BASE_LIMITS_RELOAD_H

/* Reloaders on one host.  Users other than root share half, and each gets a quarter. */
#define LIMIT_RELOADERS 64
/* Bytes of a reloader's name, and of the message of its failure. */
#define LIMIT_RELOADER_NAME 64
#define LIMIT_RELOADER_MESSAGE 1000
/* Watched paths, including the targets of links, and their bytes. */
#define LIMIT_RELOADER_PATHS 64
#define LIMIT_RELOADER_PATH_BYTES 8192
/* Bytes of an encoded report. */
#define LIMIT_RELOADER_REPORT (LIMIT_RELOADER_PATH_BYTES + LIMIT_RELOADER_MESSAGE + 512)
/* Files and directories below the watched paths. */
#define LIMIT_RELOADER_NODES 200000
/* Hard links of one file by which a rollout finds its reloaders. */
#define LIMIT_RELOADER_LINKS 16
/* Directory entries that are examined, at each tick, to see whether a reloader counts. */
#define LIMIT_RELOADER_SIBLINGS 4096
/* Bytes of a rendered file or directory. */
#define LIMIT_RELOADER_OUTPUT (64 << 20)
/* A reloader that has been failing or dead for this long raises an alarm. */
#define LIMIT_RELOADER_ALARM_S 30

#endif

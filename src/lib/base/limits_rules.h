/*
 * limits_rules.h: the part of limits.h for rules, checks, proposals and trials.
 */
#ifndef BASE_LIMITS_RULES_H
#define BASE_LIMITS_RULES_H

/* Frozen places, half of them for root alone: each rename of a directory looks at all.  Why,
 * so that it fits into one reason with who and what. */
#define LIMIT_FREEZES 64
#define LIMIT_FREEZE_WHY 120
/* Changes that are to go back, half of them for root alone; as many that have ended are
 * remembered.  What one has replaced is kept beside the quota: twice what an apply can bring.
 * The longest time for that: a year.  How often the leader looks whether it is over. */
#define LIMIT_TRIALS 32
#define LIMIT_TRIAL_BYTES (UINT64_C(8) << 20)
#define LIMIT_TRIAL_S (366 * 86400)
#define LIMIT_TRIAL_LOOK_MS 200
/* Directories with rules: a directory that is moved is compared with each.  Who isn't root
 * leaves half of them, as of the next two. */
#define LIMIT_RULED 256
/* Open proposals, and as many that have ended; every host keeps what they would change. */
#define LIMIT_PROPOSALS 64
#define LIMIT_PROPOSED_BYTES (UINT64_C(32) << 20)
/* Of one proposal: they are one value in the store. */
#define LIMIT_COMMENTS 64
/* Its files that are looked at to say whether it is stale: anybody may ask, in the loop. */
#define LIMIT_STALE_LOOKS 256
/* A broken glass is an alarm for so long: monitoring that asks rarely sees it, too. */
#define LIMIT_GLASS_S 3600
/* Of a check's program, or a step's. */
#define LIMIT_PROGRAM_NAME 64
/* What one check may take, and all those of one change: its writer waits in close(2). */
#define LIMIT_CHECK_S 10
#define LIMIT_CHECKS_S 60
#define LIMIT_CHECK_MEMORY (UINT64_C(1) << 30)
/* Changes that a host has checked at once, beside root's, and for one user: each is a process
 * or two. */
#define LIMIT_CHECKING 16
#define LIMIT_USER_CHECKING 4
/* Of those that wait for their turn, in memory: one rename(2) can bring LIMIT_BATCH_BYTES. */
#define LIMIT_CHECK_WAITING_BYTES (2 * LIMIT_BATCH_BYTES)
/* So often a change is checked while others go on changing its file; then it is EAGAIN. */
#define LIMIT_CHECK_TRIES 16
/* Files that were moved away from a name that is checked, and may come back unchecked: editors
 * do so within seconds. */
#define LIMIT_MOVED_FROM 251
/* A removal counts as the first step of a rejected write if that began within this time.  The
 * state machine uses the value, so a change needs a new feature level. */
#define LIMIT_REINSTATE_S 30
/* Terminal notices of failed closes (caller/terminal.c): so many per user in each period, for
 * so many users at once.  The close waits at most that long for its notice. */
#define LIMIT_NOTICES 10
#define LIMIT_NOTICE_PERIOD_S 10
#define LIMIT_NOTICE_USERS 64
#define LIMIT_NOTICE_MS 500
#define LIMIT_NOTICE_BYTES 1024
/* Refused contents that a host keeps of one user, the newest. */
#define LIMIT_REFUSED 16

#endif

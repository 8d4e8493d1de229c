/*
 * gov.h: the operator's command, one file per subcommand.
 *
 * Each cmd_NAME.c exports one const struct cmd; gov.c has the table, parses
 * the options and prints the help from it.  Those about the cluster's hosts are in
 * govhosts, those about what was in govhistory, that for other stores in govimport, the live
 * screen in govtop.
 */
#ifndef GOV_GOV_H
#define GOV_GOV_H

#include "govhistory/govhistory.h"
#include "govhosts/govhosts.h"
#include "govimport/govimport.h"
#include "govrules/govrules.h"
#include "govtop/govtop.h"

extern const struct cmd cmd_backup, cmd_cat, cmd_checkpoint, cmd_debug, cmd_elect,
    cmd_freeze, cmd_fsck, cmd_health, cmd_init, cmd_lock, cmd_promote, cmd_put, cmd_restore,
    cmd_status, cmd_sync, cmd_thaw, cmd_ttl, cmd_watch, cmd_web, cmd_why;

/* cmd_why.c: reports a system call that failed to change the place, with the reason and refusal
 * code that govfsd has recorded.  Returns the exit status that a request would have had. */
int gov_fail_write(const struct gov_place *, const char *path, int err);
/* Was the last write there refused for a missing lock or a stale fencing token? */
bool gov_lacks_lock(const struct gov_place *);
/* Where to read on; to stderr, which scripts don't parse. */
void gov_name_manual(void);

/* replaced.c: a notice for gov health, or NULL.  Only root sees other users' processes. */
json_t *replaced_programs_notice(void);

#endif

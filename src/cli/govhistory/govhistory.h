/*
 * govhistory.h: gov's commands about what was: who has changed what, when, and how it was
 * before.
 */
#ifndef GOVHISTORY_GOVHISTORY_H
#define GOVHISTORY_GOVHISTORY_H

#include "actions/actions.h"

extern const struct cmd cmd_apply, cmd_approve, cmd_blame, cmd_confirm, cmd_diff, cmd_edit,
    cmd_forget, cmd_log, cmd_note, cmd_proposals, cmd_quota, cmd_reject, cmd_show, cmd_tag,
    cmd_undelete;

/* fast_export.c: history for git fast-import(1).  All of it; or with `since`, a revision, tag
 * or time, what came after that, for a repository that has what came before.  What to exit
 * with. */
int fast_export(const struct gov_place *, const char *since);

#endif

/*
 * govhistory.h: gov's commands about what was: who has changed what, when, and how it was
 * before.
 */
#ifndef GOVHISTORY_GOVHISTORY_H
#define GOVHISTORY_GOVHISTORY_H

#include "govcommon/govcommon.h"

extern const struct cmd cmd_apply, cmd_approve, cmd_blame, cmd_confirm, cmd_diff, cmd_edit,
    cmd_forget, cmd_log, cmd_note, cmd_proposals, cmd_quota, cmd_reject, cmd_show, cmd_tag,
    cmd_undelete;

/* cmd_show.c: the newest change of a path ("": of all) up to a revision (0: now), as the
 * daemon tells it; all: also what was only on the way.  NULL: there is none, which has
 * been said. */
json_t *changes_last(const struct gov_place *, const char *path, uint64_t rev, bool all);
/* What it has changed, at and below that path.  False: that failed, which has been said. */
struct differences;
bool changes_differences(const struct gov_place *, const json_t *change, const char *path,
    struct differences *ret);
/* As a patch or, with --json, an object for each file.  An exit code. */
int changes_print_diff(const struct gov_args *, const struct gov_place *,
    const struct differences *);
/* The JSON form, with the keys of `common' (may be NULL) added to each object. */
int changes_print_json(const struct gov_place *, const struct differences *,
    json_t *common /* takes */);

/* fast_export.c: history for git fast-import(1).  All of it; or with `since`, a revision, tag
 * or time, what came after that, for a repository that has what came before.  What to exit
 * with. */
int fast_export(const struct gov_place *, const char *since);

/* pager.c: from now on a pager shows standard output, if that is a terminal; it ends with
 * the program. */
void pager_begin(void);
/* May colours be used, there or on the terminal? */
bool pager_colours(void);

#endif

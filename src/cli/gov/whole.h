/*
 * whole.h: backups with history.
 *
 * Such a file is a checkpoint of the host, and needs no tar: what it has beside the tree
 * is of use to a new cluster alone.
 */
#ifndef GOV_WHOLE_H
#define GOV_WHOLE_H

#include "gov/gov.h"

/* Before any backup: has the host now what others have?  If not, it says so. */
bool whole_catch_up(const struct gov_place *);
/* Each prints what came of it, and returns EXIT_*. */
int whole_make(const struct gov_args *, const char *mount, const char *path, bool *ret_caught_up);
int whole_verify(const struct gov_args *, const char *path);
/* The first start of a host with that state directory begins with it. */
int whole_leave(const char *path, const char *state);

#endif

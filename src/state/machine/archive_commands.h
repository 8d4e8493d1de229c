/*
 * archive_commands.h: the commands that change the records of tree/archiving.h.
 *
 * None of them creates a revision.  Each returns 0 or -errno.
 */
#ifndef MACHINE_ARCHIVE_COMMANDS_H
#define MACHINE_ARCHIVE_COMMANDS_H

struct machine_step;

int step_archive_declare(struct machine_step *);
int step_archive_disable(struct machine_step *);
int step_archive_fence(struct machine_step *);
/* -EROFS if the cluster is fenced and the command would change files or take a lock. */
int step_refuse_if_replaced(struct machine_step *);

#endif

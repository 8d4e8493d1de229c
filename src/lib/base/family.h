/*
 * family.h: the processes that descend from this one.
 *
 * Whoever loses his parent comes to us, so nobody leaves the family alive,
 * whatever process group or session he has made for himself.
 */
#ifndef BASE_FAMILY_H
#define BASE_FAMILY_H

#include <stdbool.h>
#include <sys/types.h>

/* Before the first child. */
void family_begin(void);
/* To all of them, or to those of one process group.  Who is born meanwhile may not
 * get it.  first is a child that is known to live, or 0: it gets it without /proc,
 * too.  Returns one that we are not allowed to signal, or 0. */
pid_t family_signal(pid_t first, int signal, pid_t group);
#define FAMILY_ALL 0
bool family_has(pid_t);

#endif

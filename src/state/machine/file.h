/*
 * file.h: the permission check of a write, which precheck.c shares with file.c.
 */
#ifndef MACHINE_FILE_H
#define MACHINE_FILE_H

#include "machine/step.h"

bool file_is_writable(const struct machine_step *, const struct attr *);

#endif

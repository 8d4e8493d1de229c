/*
 * checker.h: what the files of govfs-check(8) share.
 */
#ifndef CHECKER_CHECKER_H
#define CHECKER_CHECKER_H

#include <sys/types.h>

#include "rules/demand.h"

/* formats.c: those that are built in.  False: it has printed what is wrong, and where. */
typedef bool format_fn(struct slice content);
format_fn *format_find(struct slice check); /* NULL: it is a program's name */

struct sandbox {
	const char *programs; /* a directory */
	const char *hide;     /* a mount point; or NULL */
};

/* sandbox.c: in a process without rights.  False: it has failed, and that is what was said. */
bool sandbox_check(const struct sandbox *, const struct demand *, char *ret_said, size_t size);

/* keep.c: below that directory, for that user to read.  0, or -errno. */
int keep_refused(const char *dir, uid_t, const struct demand *, char *ret_path, size_t size);
/* Of its path. */
struct slice demand_name(const struct demand *);

#endif

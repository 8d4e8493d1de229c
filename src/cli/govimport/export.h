/*
 * export.h: imports the ZIP file that the console of Nacos or Apollo exports, as one change set.
 */
#ifndef GOVIMPORT_EXPORT_H
#define GOVIMPORT_EXPORT_H

#include "govhistory/changeset.h"

struct export {
	struct changeset set;
	const char *file;	 /* as the user typed it */
	const char *environment; /* Apollo's; NULL: the only one in the file */
	const char *namespace;	 /* Nacos's; NULL: public */
	struct buf zip;
	unsigned n_files; /* staged so far */
};

/* These return exit codes.  The arguments are the file and the destination. */
int export_import(const struct gov_args *, const char *environment, const char *namespace,
    bool dry_run);
/* Stages a file.  Its path is `directory' and the escaped names, which end with NULL. */
int export_stage(struct export *, const char *directory, const char *const *names,
    struct slice content);
int export_stage_apollo(struct export *);
int export_stage_nacos(struct export *);
/* The file at such a path, which need not be staged.  NULL: the error is printed. */
struct staged_file *export_find(struct export *, const char *directory, const char *const *names);

#endif

/*
 * tarfile.h: a backup's file, for the commands that read one.
 */
#ifndef GOV_TARFILE_H
#define GOV_TARFILE_H

#include "backup/load.h"
#include "gov/gov.h"

/* Not 0: stop, the reason is printed. */
typedef int tarfile_each_fn(void *arg, const struct load_entry *);

/* Every entry of a file, to the end: then it is whole, and EXIT_OK.  Prints what is
 * wrong with it, and on a terminal how far it is.  each may be NULL. */
int tarfile_read(const char *path, tarfile_each_fn *each, void *arg,
    struct load_facts *ret);

/* Prints what there is of a backup, as a line or as JSON. */
void tarfile_tell(const struct gov_args *, const char *path, const struct load_facts *);
json_t *tarfile_json(const char *path, const struct load_facts *);

#endif

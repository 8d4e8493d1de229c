/*
 * journal.h: what an import needs in order to resume, in a file of the user's state directory.
 *
 * The journal lists the paths that were copied.  A later run can thus tell a znode that has been
 * deleted at the source from one that only ever existed at the destination.  It also holds the
 * password of the temporary ACL entry through which the import writes protected znodes.
 */
#ifndef GOVIMPORT_JOURNAL_H
#define GOVIMPORT_JOURNAL_H

#include <stdbool.h>
#include <stdint.h>

struct journal;

/*
 * Opens or creates the journal for this source, destination and destination cluster.  If no file
 * can be created, it warns and works in memory.  Later errors end the program.
 */
struct journal *journal_open(const char *from, const char *to, uint64_t cluster);
const char *journal_password(const struct journal *);
bool journal_has(const struct journal *, const char *path);
void journal_set(struct journal *, const char *path, bool is_copied);
void journal_close(struct journal *, bool keeps_file);

#endif

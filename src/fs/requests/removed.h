/*
 * removed.h: files that local programs have just removed below a gov.check rule.
 *
 * git, install and tar unlink the old file before they write the new one, and editors rename it to
 * a backup name.  If the new content is then refused, save_undo.h puts the old file back from
 * here, so it does not matter whether history has it.
 */
#ifndef REQUESTS_REMOVED_H
#define REQUESTS_REMOVED_H

#include <uthash.h>

#include "base/buf.h"
#include "command/outcome.h"

struct carry;
struct requests;
struct submission;

struct removed {
	unsigned n_refs;
	struct removed_name {
		uint64_t dir;
		char name[LIMIT_NAME + 1];
	} at;
	struct attr attr;
	struct buf data;    /* command/saved_file.h; empty: the tree has it under a backup name */
	uint64_t rev;	    /* in which it lost the name */
	uint64_t at_ns;	    /* the cluster time then */
	uint64_t path_hash; /* of its directory then */
	uint64_t n_forgets; /* removed_files.n_forgets then */
	uint32_t uid;	    /* of the program that removed it */
	pid_t process;
	UT_hash_handle hh;
};

struct removed_files {
	struct removed *by_name; /* oldest first */
	uint64_t bytes;
	uint64_t n_forgets; /* `gov forget' must not be undone from here */
};

/* Before an unlink is submitted: copies the file, if it is below a gov.check rule. */
void removed_copy(struct submission *unlink);
/* After any command of this host: remembers the file if it was unlinked or became a backup. */
void removed_note(struct submission *, const struct outcome *);
/* The file that this user removed from that name, if nobody has used the name since; borrowed. */
struct removed *removed_find(struct requests *, uint64_t dir, struct slice name, uint32_t uid);
bool removed_by(const struct removed *, pid_t process); /* false for NULL */
/* Appends the data of a put_back command.  False: the file must not or cannot come back. */
bool removed_encode(struct requests *, const struct removed *, struct buf *);

struct removed *removed_ref(struct removed *); /* NULL is fine, also for the next */
void removed_unref(struct removed *);

void removed_expire(struct removed_files *, uint64_t cluster_time_ns);
void removed_forget_all(struct removed_files *);

/* For the next process.  When reading, *r becomes a new reference. */
void removed_carry(struct carry *, struct removed **r);
void removed_carry_table(void *table, struct carry *); /* for carry_section() */

#endif

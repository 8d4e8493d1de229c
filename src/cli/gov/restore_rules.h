/*
 * restore_rules.h: a restore from a backup or an archive obeys the rules of the live tree.
 */
#ifndef GOV_RESTORE_RULES_H
#define GOV_RESTORE_RULES_H

#include "backup/restore.h"
#include "govcommon/govcommon.h"

struct draft_end;

struct ruled_restore {
	struct restore *restore;
	const struct gov_place *place;
	bool unvalidated; /* set if a directory has a gov.check that it lacks in the backup */
};

/* restore_put(), except that a directory which exists at or below the place gets the rules it has
 * now instead of those in the backup. */
int restore_put_keeping_rules(struct ruled_restore *, const struct load_entry *);

/* Is gov.approve set above, on or below the place, and not bypassed with --break-glass? */
bool restore_needs_approval(const struct gov_place *);
/* Unpacks outside the tree and submits the differences as gov apply does, which validates them,
 * shows them or opens a proposal.  Times and attributes are not restored.  Returns EXIT_*. */
int restore_through_draft(const struct gov_args *, const char *backup, const struct draft_end *);

#endif

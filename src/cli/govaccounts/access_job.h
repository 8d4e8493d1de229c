/*
 * access_job.h: the parts of 'gov access'.  govfsd computes the report and the plan.
 */
#ifndef GOVACCOUNTS_ACCESS_JOB_H
#define GOVACCOUNTS_ACCESS_JOB_H

#include "govcommon/govcommon.h"

struct access_job {
	const struct gov_args *args;
	struct gov_place place;
	const char *who; /* USER or @GROUP, as given; NULL: everybody */
	json_t *subject; /* "uid" and perhaps "groups", or "gid", or empty */
	json_t *names;	 /* the replies to "names", by the word that was asked */
	bool is_dry_run, opens_private, accepts_public;
};

/* access_query.c.  These exit if a request fails. */
int access_resolve_subject(struct access_job *); /* returns EXIT_* */
/* Returns the first page, with the lists and flags of all pages.  `subject' may be NULL. */
json_t *access_ask_pages(const struct access_job *, json_t *request /* takes */, json_t *subject);
json_t *access_ask_report(const struct access_job *, json_t *subject);
/* The user or @group of a row.  Valid until the next call. */
const char *access_row_name(const struct access_job *, const json_t *row);
bool access_flag(const json_t *, const char *key);

/* access_show.c and access_change.c.  These return EXIT_*. */
int access_show(const struct access_job *);
int access_grant(const struct access_job *, const char *level);
int access_revoke(const struct access_job *);

#endif

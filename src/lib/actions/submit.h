/*
 * submit.h: sends the requests of govfs-control(7) to govfsd.
 *
 * Every function takes its request and returns a reply like gov_call().  After a commit, the mount
 * shows the change.
 */
#ifndef ACTIONS_SUBMIT_H
#define ACTIONS_SUBMIT_H

#include "govcommon/govcommon.h"

/* "review", "proposal", "proposals" and "previous". */
json_t *submit_request(const struct gov_place *, json_t *);
/* "apply" and "propose".  The request's "if_rev" and "parents" apply to the first item. */
/* The key SUBMIT_PRIVATE, which is not sent, is a set of paths whose mode is no mere default. */
#define SUBMIT_PRIVATE "private"
json_t *submit_items(const struct gov_place *, json_t *, struct slice items);
/* "restore" and "undelete", with paths from restore_add().  `publishes' is --publish. */
json_t *submit_restore(const struct gov_place *, json_t *, struct slice paths, bool publishes);
/* The permissions that a new file of this type gets under our umask. */
uint32_t submit_default_mode(uint32_t type);

struct commit_options {
	const char *check; /* a shell command that must accept a working copy; or NULL */
	bool merge;	   /* with concurrent changes */
	bool ask;	   /* on a terminal, whether to merge */
	bool dry_run;
	enum {
		DRY_RUN_PREVIEW, /* fails only for invalid content */
		DRY_RUN_REVIEW,	 /* fails for any refusal except a freeze window */
		DRY_RUN_EXACT,	 /* fails for any refusal, and prints no diff */
	} dry_run_kind;
	bool content_only; /* a restore keeps the access of the paths that exist */
	bool with_access;  /* a restore may return access that was revoked */
	bool exit_code;	   /* a dry run returns EXIT_DIFFERS if it would change something */
	bool quiet;	   /* print nothing on success */
	uint32_t rollback_s; /* 0: no timed rollback */
	bool temporary;	     /* --for rather than --confirm */
	json_t *extra;	     /* more keys for the request; borrowed, or NULL */
	json_t **ret_reply;  /* gets the reply unless it is a refusal; or NULL */
	void (*before_send)(void); /* called when the change is about to be sent; or NULL */
};
/* A request with these options, which proposes the change if it needs approval. */
json_t *commit_request(const char *name, const struct commit_options *);
/* Reports a failure, a new proposal (EXIT_PROPOSED) or a pending rollback. */
int commit_report(const struct gov_args *, const char *target, const struct commit_options *,
    const json_t *reply);
/* Prints the warning of a restore.  For a dry run, also reports why the restore would be refused;
 * only a lack of permission is then a failure. */
void restore_warn(const json_t *reply);
int restore_report_dry_run(const char *target, const json_t *reply);
/* Prints "OBJECT: nothing was changed: CAUSE". */
int changeset_fail(const char *object, const char *cause);

#endif

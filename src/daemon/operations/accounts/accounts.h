/*
 * accounts.h: the control operations on accounts, API tokens and logins; see govfs-accounts(7).
 */
#ifndef CTL_ACCOUNTS_H
#define CTL_ACCOUNTS_H

#include "accounts/tokens.h"
#include "operations/handlers.h"

/* A record under construction, with the memory that its slices borrow. */
struct credential_draft {
	struct credential record;
	uint32_t groups[LIMIT_ALL_GROUPS];
	struct scope scope;
};

/* Sets a flag or the paths if the request has that key.  False: a path is invalid. */
void draft_take_flag(struct credential_draft *, const json_t *request, const char *key,
    uint32_t flag);
bool draft_take_paths(struct credential_draft *, const json_t *request);
void draft_set_groups(struct credential_draft *, const uint32_t *groups, unsigned n);
/* The fields that accounts and tokens share. */
json_t *credential_json(const struct credential *);
json_t *scope_paths_json(struct slice paths);

/* Like ctl_submit().  On success they log "`action` by CALLER" and reply with any token. */
struct credential_result {
	char action[160];
	char token[TOKEN_TEXT];
};
int credential_submit_put(struct ctl_call *, struct slice record, uint64_t replaces,
    const struct credential_result *, json_t *reply);
int credential_submit_del(struct ctl_call *, uint64_t owner, struct slice digest,
    const struct credential_result *, json_t *reply);

#endif

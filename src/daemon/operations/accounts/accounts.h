/*
 * accounts.h: the control operations on accounts, API tokens and logins; see govfs-accounts(7).
 */
#ifndef CTL_ACCOUNTS_H
#define CTL_ACCOUNTS_H

#include "accounts/login.h"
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
json_t *account_json(const struct credential *);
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

/* The kind of the request's token; 0: it has none. */
enum credential_kind presented_kind(struct ctl_call *);
/* Fills in the rest of the request from the call, and continues with `then', which finds the
 * result with login_of_call().  Returns like a handler. */
int begin_login_call(struct ctl_call *, struct login_request, answer_fn *then, json_t *reply);
const struct login *login_of_call(const struct ctl_call *);

#endif

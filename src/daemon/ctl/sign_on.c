/*
 * sign_on.c: the users of a single sign-on proxy who have no account.
 *
 * If the proxy's token allows it, each of their requests waits for an NSS lookup.  A watch repeats
 * the lookup, and so ends when its user leaves the directory or a group.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <strings.h>

#include "accounts/nss_user.h"
#include "accounts/tokens.h"
#include "base/line.h"
#include "ctl/ctl_internal.h"

enum { RECHECK_S = 5, NAME_SHOWN = 128 };

struct sign_on {
	struct nss_lookup *lookup; /* in progress, or NULL */
	answer_fn *then;	   /* waits for the first result, or NULL */
	unsigned age_s;		   /* of `user' */
	struct nss_user user;
	char account[LIMIT_USER + 1]; /* with NSS_OTHER_NAME */
};

static uint32_t
proxy_flags(const struct ctl_call *c)
{
	return token_lacks_account(c->ctl->engine, request_string(c->request, "token"),
	    request_string(c->request, "as"));
}

/*
 * Another case or an alias must not bypass an account's restrictions, or count as a second
 * approver.  The name could also be somebody else's, so it does not get the account either.
 */
static enum nss_result
compare_with_accounts(const struct ctl_call *c, struct store_txn *txn)
{
	const char *given = request_string(c->request, "as").ptr;
	struct sign_on *s = c->sign_on;
	struct credential_cursor at = {0};
	struct credential a;

	assert(s->user.result == NSS_FOUND);
	if (credential_get_account(txn, slice_str(s->user.name), &a))
		return NSS_FOUND; /* and that account prevails */
	while (credential_next(txn, &at, &a)) {
		if (a.kind != CREDENTIAL_ACCOUNT)
			continue;
		if ((a.flags & CREDENTIAL_SUSPENDED) && a.uid == s->user.uid)
			return NSS_SUSPENDED;
		s->account[slice_copy(s->account, a.account).len] = '\0';
		if (strcasecmp(s->account, given) == 0 ||
		    strcasecmp(s->account, s->user.name) == 0 ||
		    strcasecmp(s->account, s->user.primary_name) == 0)
			return NSS_OTHER_NAME;
	}
	return NSS_FOUND;
}

static void
on_person_found(void *call, const struct nss_user *user)
{
	struct ctl_call *c = call;
	answer_fn *then = c->sign_on->then;

	assert(c->sign_on->lookup != NULL);
	*c->sign_on = (struct sign_on){.user = *user};
	if (user->result == NSS_FOUND) {
		struct store_txn *txn = store_begin(engine_store(c->ctl->engine), STORE_READ);

		c->sign_on->user.result = compare_with_accounts(c, txn);
		store_abort(txn);
	}
	if (then != NULL)
		ctl_continue(c, then);
}

static bool
look_up_person(struct ctl_call *c)
{
	assert(c->sign_on->lookup == NULL);
	c->sign_on->lookup = nss_lookup_begin(c->ctl->timer.loop, request_string(c->request, "as"),
	    on_person_found, c);
	return c->sign_on->lookup != NULL;
}

bool
sign_on_begin(struct ctl_call *c, answer_fn *then)
{
	if (c->sign_on != NULL || !(proxy_flags(c) & CREDENTIAL_NSS))
		return false;
	c->sign_on = calloc(1, sizeof(*c->sign_on));
	if (c->sign_on == NULL || !look_up_person(c))
		return false;
	c->sign_on->then = then;
	return true;
}

const struct nss_user *
sign_on_user(const struct ctl_call *c)
{
	return c->sign_on != NULL ? &c->sign_on->user : NULL;
}

void
sign_on_tick(struct ctl_call *c)
{
	struct sign_on *s = c->sign_on;

	if (s == NULL || ++s->age_s < RECHECK_S || s->lookup != NULL)
		return;
	if (!look_up_person(c) && s->age_s >= RECHECK_S + NSS_TIMEOUT_S)
		s->user.result = NSS_UNAVAILABLE;
}

void
sign_on_end(struct ctl_call *c)
{
	if (c->sign_on != NULL)
		nss_lookup_cancel(c->sign_on->lookup);
	free(c->sign_on);
	c->sign_on = NULL;
}

int
sign_on_refuse(const struct ctl_call *c, json_t *reply)
{
	static const char *const causes[] = {
		[NSS_UNKNOWN] = "has no govfs account, and is unknown to the user directory",
		[NSS_SYSTEM_USER] = "is a system user, and cannot use single sign-on",
		[NSS_TOO_MANY_GROUPS] = "is a member of more than 1,024 groups",
		[NSS_FOUND] = "has a suspended account",
		[NSS_SUSPENDED] = "has a suspended account",
	};
	const bool is_suspended = token_names_suspended(c->ctl->engine,
	    request_string(c->request, "token"), request_string(c->request, "as"));
	const struct nss_user *user = is_suspended ? NULL : sign_on_user(c);
	const char *cause = is_suspended ? causes[NSS_SUSPENDED] : "has no govfs account";
	char name[NAME_SHOWN + 1];
	int err;

	if (!is_suspended && proxy_flags(c) == 0)
		return ctl_refuse_as(reply, REFUSAL_unauthenticated);
	name[line_clean(request_string(c->request, "as"), name, NAME_SHOWN)] = '\0';
	if (user != NULL && user->result == NSS_UNAVAILABLE)
		return ctl_refuse(reply, ctl_refuse_as(reply, REFUSAL_try_again), "the user "
		    "directory does not answer for %s, or rejects that name; try again later",
		    name);
	err = ctl_refuse_as(reply, REFUSAL_unauthenticated);
	set_text(reply, "user", name, strlen(name)); /* the console then shows the cause */
	if (user != NULL && user->result == NSS_OTHER_NAME)
		return ctl_refuse(reply, err, "%s is another name for the account %s; sign in with "
		    "that name", name, c->sign_on->account);
	assert(user == NULL || causes[user->result] != NULL);
	return ctl_refuse(reply, err, "%s %s; ask an administrator for access", name,
	    user != NULL ? causes[user->result] : cause);
}

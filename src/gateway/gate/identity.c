/*
 * identity.c: see identity.h.
 */
#include "config.h"

#include "gate/identity.h"

#include <errno.h>
#include <stdio.h>

#include "base/line.h"
#include "gate/gate_internal.h"
#include "tls/tls.h"

enum { SHOWN_BYTES = 200 };

bool
gate_asserts_identity(const struct gate *g)
{
	return g->auth == CONF_AUTH_LOCAL || g->auth == CONF_AUTH_COMMON_NAME;
}

bool
gate_has_users(const struct gate *g)
{
	return g->auth == CONF_AUTH_PASSWORD || gate_asserts_identity(g);
}

/* A certificate without a usable name asserts nothing, and its client can still log in. */
const char *
gate_assert_identity(struct gate_conn *c)
{
	char name[LIMIT_USER + 1];

	buf_init(&c->assertion, DOORWAY_CREDENTIAL);
	if (c->gate->auth == CONF_AUTH_LOCAL)
		return gate_assert_local_user(c);
	if (c->gate->auth == CONF_AUTH_COMMON_NAME &&
	    tls_session_common_name(c->tls, name, sizeof(name))) {
		buf_u8(&c->assertion, 0);
		buf_u8(&c->assertion, DOORWAY_ASSERT_ACCOUNT);
		buf_raw(&c->assertion, name, strlen(name));
	}
	return buf_error(&c->assertion) == 0 ? NULL : "out of memory";
}

static const char *
show(struct slice text, char ret[SHOWN_BYTES])
{
	ret[line_show(text, ret, SHOWN_BYTES - 1)] = '\0';
	return ret;
}

static enum gate_identity
report_no_account(const struct gate_conn *c)
{
	char subject[SHOWN_BYTES];

	gate_limit(c->gate, "refused %s: no account has the common name of its certificate (%s), "
	    "or that account is suspended; see 'gov account list' and 'gov account add'",
	    c->address, show(slice_str(c->subject != NULL ? c->subject : ""), subject));
	return GATE_NO_ACCOUNT;
}

enum gate_identity
gate_identify(struct gate_request *rq, const struct gate_conn *c, struct slice token,
    struct copy_user **ret)
{
	const struct slice credential = token.len > 0 ? token : buf_slice(&c->assertion);
	struct copy *copy = rq->gate->copy;

	if (doorway_is_assertion(token) || token.len > DOORWAY_CREDENTIAL)
		return GATE_BAD_TOKEN;
	if (credential.len == 0)
		return gate_asserts_identity(c->gate) ? report_no_account(c) : GATE_NO_TOKEN;
	if (rq->phase == GATE_DEALT && rq->err != 0)
		return token.len > 0 ? GATE_BAD_TOKEN : report_no_account(c);
	*ret = copy_user_hold(rq->phase == GATE_DEALT ? rq->ask.user :
	    copy_user_find(copy, credential));
	if (*ret != NULL)
		return GATE_IDENTIFIED;
	copy_identify(copy, gate_ask(rq), credential);
	return GATE_IDENTIFYING;
}

static const char *
name_user(const struct gate_conn *c, const struct copy_user *user, char ret[SHOWN_BYTES])
{
	if (user != NULL)
		return show(copy_user_name(user), ret);
	return c->subject != NULL ? show(slice_str(c->subject), ret) : "anonymous";
}

void
gate_log_refused_read(const struct gate_conn *c, const struct copy_user *user, struct slice key)
{
	char name[SHOWN_BYTES], shown[SHOWN_BYTES];

	gate_limit(c->gate, "a read from %s was refused: user %s, key %s; check the modes and ACLs "
	    "of its file and directories, and the account's allowed paths", c->address,
	    name_user(c, user, name), show(key, shown));
}

void
gate_log_refused_write(const struct gate_conn *c, const struct copy_user *user, struct slice key,
    struct slice why)
{
	char name[SHOWN_BYTES], shown[SHOWN_BYTES], reason[SHOWN_BYTES];

	gate_limit(c->gate, "a write from %s was refused: user %s, key %s: %s", c->address,
	    name_user(c, user, name), show(key, shown), show(why, reason));
}

struct slice
gate_first_change(struct slice items)
{
	struct slice lease = SLICE_EMPTY;
	struct deal_item item;
	struct reader r;

	/* A session's file may precede the key that it is created for. */
	for (reader_init(&r, items); deal_next(&r, &item) > 0;) {
		if (deal_is_guard(&item))
			continue;
		if (!key_is_lease(item.path))
			return item.path;
		lease = item.path;
	}
	return lease;
}

/*
 * auth.c: logging in with a govfs account.  call.c checks the token of each later call.
 */
#include "config.h"

#include "etcd/methods.h"

#include <errno.h>

#include "command/refusal.h"
#include "etcd/rpc.pb-c.h"
#include "gate/identity.h"

enum { AUTHENTICATE_TOKEN = 2 };

static void
run_authenticate(struct call *c)
{
	const Etcd__AuthenticateRequest *rq = c->request;
	struct slice name = slice_str(rq->name), password = slice_str(rq->password);
	const char *address = c->http->conn->base.address;

	if (!gate_has_users(c->etcd->gate))
		call_finish(c, ETCD_AUTH_DISABLED);
	else if (name.len > LIMIT_ETCD_CREDENTIAL || password.len > LIMIT_ETCD_CREDENTIAL)
		call_finish(c, ETCD_AUTH_FAILED);
	else
		copy_login(c->etcd->gate->copy, gate_ask(&c->wait), name, password,
		    slice_of(address, (size_t)(strrchr(address, ':') - address)));
}

static void
login_accepted(struct call *c, int64_t rev)
{
	struct reply r;

	reply_init(&r);
	call_header(c, etcd_revision(c->etcd), &r);
	proto_bytes(&r.bytes, AUTHENTICATE_TOKEN, copy_user_token(c->wait.ask.user));
	call_send(c, &r);
}

static bool
login_refused(struct call *c, int err)
{
	bool is_wrong = err == -EACCES && c->wait.ask.refusal != REFUSAL_too_many_logins;

	call_finish(c, is_wrong ? ETCD_AUTH_FAILED : ETCD_TOO_MANY_REQUESTS);
	return true;
}

static void
run_auth_status(struct call *c)
{
	Etcd__AuthStatusResponse response = ETCD__AUTH_STATUS_RESPONSE__INIT;

	response.enabled = gate_has_users(c->etcd->gate);
	call_respond(c, etcd_revision(c->etcd), &response.base);
}

const struct method etcd_authenticate = {&etcd__authenticate_request__descriptor,
    &etcd__authenticate_response__descriptor, .is_public = true, .run = run_authenticate,
    .committed = login_accepted, .refused = login_refused};
const struct method etcd_auth_status = {&etcd__empty__descriptor,
    &etcd__auth_status_response__descriptor, .is_public = true, .run = run_auth_status};

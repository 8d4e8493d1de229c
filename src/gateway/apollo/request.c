/*
 * request.c: parameters and responses.
 */
#include "config.h"

#include "apollo/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "base/line.h"
#include "gate/identity.h"

bool
apollo_request_init(struct apollo_request *rq, struct http_call *call, struct slice app,
    struct slice cluster)
{
	struct slice center = apollo_param(call, "dataCenter"), fallback = slice_str("default");

	rq->call = call;
	rq->apollo = call->arg;
	rq->wait.gate = rq->apollo->gate;
	if (!apollo_check_name(call, "appId", app) ||
	    !apollo_check_name(call, "cluster", cluster) ||
	    (center.len > 0 && !apollo_check_name(call, "dataCenter", center)))
		return false;
	apollo_name_set(&rq->app, app);
	/* The data center takes precedence over "default", even if the client names that. */
	apollo_name_set(&rq->clusters[0], slice_eq(cluster, fallback) ? SLICE_EMPTY : cluster);
	apollo_name_set(&rq->clusters[1], center);
	apollo_name_set(&rq->clusters[2], fallback);
	return true;
}

void
apollo_request_fini(struct apollo_request *rq)
{
	gate_cancel(&rq->wait);
	copy_user_release(rq->user);
}

bool
apollo_identify(struct apollo_request *rq)
{
	enum gate_identity identity;

	if (!gate_asserts_identity(rq->apollo->gate) || rq->user != NULL)
		return true;
	if (rq->wait.phase == GATE_FAILED)
		return apollo_fail_unavailable(rq->call);
	identity = gate_identify(&rq->wait, &rq->call->conn->base, SLICE_EMPTY, &rq->user);
	if (identity == GATE_IDENTIFIED)
		gate_begin(&rq->wait);
	else if (identity != GATE_IDENTIFYING)
		apollo_fail(rq->call, 401, "no account has the common name of this certificate");
	return false;
}

bool
apollo_check_readable(struct apollo_request *rq, struct slice path, const struct copy_version *v)
{
	if (copy_may_read(rq->apollo->gate->copy, rq->user, path, v))
		return true;
	gate_log_refused_read(&rq->call->conn->base, rq->user, path);
	return apollo_fail(rq->call, 403, "this user may not read the namespace; check the file "
	    "modes, ACLs and the account's allowed paths");
}

bool
apollo_check_name(struct http_call *call, const char *what, struct slice name)
{
	return (name.len > 0 && name.len <= LIMIT_NAME && line_valid(name)) ||
	    apollo_fail(call, 400, "%s must be 1 to %d bytes of printable UTF-8", what, LIMIT_NAME);
}

struct slice
apollo_param(struct http_call *call, const char *name)
{
	struct slice value = http_param(call, name);

	return slice_eq(value, slice_str("undefined")) ? SLICE_EMPTY : value;
}

void
apollo_name_set(struct apollo_name *name, struct slice text)
{
	struct slice label;

	name->text = text;
	name->file = slice_of(name->bytes, gate_escape(text, name->bytes, &label));
}

void
apollo_namespaces(struct apollo_request *rq, struct slice name,
    struct apollo_namespace *ret[APOLLO_OWNERS])
{
	ret[0] = apollo_index_get(&rq->apollo->index, rq->app.file, name);
	ret[1] = apollo_index_get(&rq->apollo->index, slice_str(APOLLO_PUBLIC), name);
}

void
apollo_respond(struct http_call *call, unsigned status, json_t *body)
{
	char *text = json_dumps(body, JSON_COMPACT);

	if (text != NULL)
		http_respond(call, status, "application/json;charset=UTF-8", slice_str(text));
	else
		http_abort(call);
	free(text);
	json_decref(body);
}

bool
apollo_fail(struct http_call *call, unsigned status, const char *fmt, ...)
{
	char text[1024], path[200];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (status == 401)
		gate_limit(call->conn->base.gate, "a read from %s was refused: %.*s: %s",
		    call->conn->base.address, (int)line_show(call->path, path, sizeof(path)), path,
		    text);
	apollo_respond(call, status,
	    json_pack("{siso}", "status", (int)status, "message", json_of_text(slice_str(text))));
	return false;
}

bool
apollo_fail_unavailable(struct http_call *call)
{
	return apollo_fail(call, 503, "this gateway cannot reach govfsd or a quorum; use another "
	    "gateway, and run 'gov status' on this host");
}

/*
 * identify.c: determines the caller of one request.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "accounts/tokens.h"
#include "ctl/ctl_internal.h"

static int
read_peer_groups(int fd, struct principal *p)
{
	socklen_t len = 0;
	uint32_t *groups;
	int err;

	if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, NULL, &len) == 0)
		return 0;
	/* qemu-user treats an option that it does not know as an integer. */
	if (errno == EFAULT || (errno == ERANGE && len == 0))
		return -ENOPROTOOPT;
	if (errno != ERANGE)
		return -errno;
	groups = malloc(len);
	if (groups == NULL)
		return -ENOMEM;
	err = getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, groups, &len) == -1 ? -errno :
	    principal_set_groups(p, groups, len / sizeof(*groups));
	free(groups);
	return err;
}

int
principal_of_peer(int fd, struct principal *ret)
{
	struct ucred cred;
	socklen_t len = sizeof(cred);
	int err;

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == -1)
		return -errno;
	*ret = (struct principal){.uid = cred.uid, .gid = cred.gid,
	    .privileged = cred.uid == 0 || cred.uid == geteuid()};
	/* Emulators lack SO_PEERGROUPS, and a privileged peer can do without its groups. */
	err = read_peer_groups(fd, ret);
	return ret->privileged && err == -ENOPROTOOPT ? 0 : err;
}

/* In the released "break" request, an integer "token" is a fencing token. */
bool
ctl_has_api_token(const json_t *request)
{
	const json_t *token = json_object_get(request, "token");

	return token != NULL && !(json_is_integer(token) &&
	    slice_eq(request_string(request, "request"), slice_str("break")));
}

/* Only a local process can state this, so that a token for root cannot pose as a second person. */
static void
read_sudo_user(const json_t *request, struct principal *p)
{
	const json_t *uid = json_object_get(request, "sudo_uid");

	assert(p->privileged);
	if (request_string(request, "sudo_user").len != 0) /* else the login user stays */
		get_line(request, "sudo_user", p->user, sizeof(p->user));
	p->has_sudo_uid = json_is_integer(uid) && json_integer_value(uid) >= 0 &&
	    json_integer_value(uid) < UINT32_MAX;
	p->sudo_uid = p->has_sudo_uid ? (uint32_t)json_integer_value(uid) : 0;
}

/* Looking up a user may wait for a network, so clients supply names.  A token's name prevails. */
static void
read_name(const json_t *request, struct principal *p)
{
	if (!ctl_has_api_token(request) || p->user[0] == '\0')
		get_line(request, "by", p->name, sizeof(p->name));
	if (p->name[0] == '\0')
		memcpy(p->name, p->user, sizeof(p->name));
}

/* A request with a token never falls back to the identity of the process that forwards it. */
static enum refusal
authenticate(const struct ctl_call *c, struct principal *ret)
{
	if (ctl_has_api_token(c->request))
		return token_resolve_person(c->ctl->engine, request_string(c->request, "token"),
		    request_string(c->request, "as"), sign_on_user(c), ret);
	if (json_object_get(c->request, "as") != NULL)
		return REFUSAL_unauthenticated;
	if (principal_copy(&c->connection->peer, ret) != 0)
		return REFUSAL_internal;
	if (ret->privileged)
		read_sudo_user(c->request, ret);
	return REFUSAL_NONE;
}

/* {"read_only":BOOL, "paths":[PATH, ...]} can only take permissions away. */
static enum refusal
narrow_scope(json_t *wanted, struct scope *scope)
{
	struct scope narrow = {0};
	json_t *paths = NULL, *path;
	int read_only = 0;
	size_t i;

	if (json_unpack(wanted, "{s?b, s?o !}", "read_only", &read_only, "paths", &paths) != 0 ||
	    (paths != NULL && json_array_size(paths) == 0))
		return REFUSAL_invalid;
	narrow.read_only = scope->read_only = scope->read_only || read_only;
	narrow.validates = scope->validates = scope->validates && !read_only;
	json_array_foreach(paths, i, path) {
		if (scope_add(&narrow, string_slice(path)) != 0)
			return REFUSAL_invalid;
		if (!scope_covers(scope, string_slice(path)))
			return REFUSAL_out_of_scope;
	}
	/* The metrics name directories of the whole tree. */
	if (scope_is_metrics_only(&narrow) && scope->paths_len != 0)
		return REFUSAL_out_of_scope;
	if (paths != NULL)
		*scope = narrow;
	return REFUSAL_NONE;
}

enum refusal
ctl_identify(const struct ctl_call *c, struct principal *ret)
{
	const json_t *request = c->request;
	json_t *scope = json_object_get(request, "scope");
	struct slice trace = request_string(request, "traceparent");
	enum refusal refusal;

	*ret = (struct principal){0};
	refusal = authenticate(c, ret);
	if (refusal != REFUSAL_NONE)
		return refusal;
	ret->host = engine_self(c->ctl->engine);
	read_name(request, ret);
	get_line(request, "program", ret->program, sizeof(ret->program));
	principal_set_message(ret, request_string(request, "message"),
	    json_is_true(json_object_get(request, "break_glass")));
	if (trace.len != 0)
		ret->trace[traceparent_take(trace, ret->trace).len] = '\0';
	return scope != NULL ? narrow_scope(scope, &ret->scope) : REFUSAL_NONE;
}

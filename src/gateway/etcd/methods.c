/*
 * methods.c: the gRPC and HTTP paths of all methods.
 */
#include "config.h"

#include "etcd/methods.h"

#include "etcd/metrics.h"
#include "etcd/rpc.pb-c.h"

static const struct method use_account = {&etcd__empty__descriptor, .refusal = ETCD_USE_ACCOUNT};
static const struct method use_member = {&etcd__empty__descriptor, .refusal = ETCD_USE_MEMBER};
static const struct method use_backup = {&etcd__empty__descriptor, .refusal = ETCD_USE_BACKUP};
static const struct method use_status = {&etcd__empty__descriptor, .refusal = ETCD_USE_STATUS};

static const struct {
	const char *grpc; /* NULL for a second JSON path */
	const char *json; /* after the version prefix */
	const struct method *method;
} routes[] = {
    {"/etcdserverpb.KV/Range", "kv/range", &etcd_range},
    {"/etcdserverpb.KV/Put", "kv/put", &etcd_put},
    {"/etcdserverpb.KV/Txn", "kv/txn", &etcd_txn},
    {"/etcdserverpb.KV/DeleteRange", "kv/deleterange", &etcd_delete_range},
    {"/etcdserverpb.KV/Compact", "kv/compaction", &etcd_compact},
    {"/etcdserverpb.Watch/Watch", "watch", &etcd_watch},
    {"/etcdserverpb.Lease/LeaseGrant", "lease/grant", &etcd_grant},
    {"/etcdserverpb.Lease/LeaseRevoke", "lease/revoke", &etcd_revoke},
    {"/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", &etcd_keep_alive},
    {"/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive", &etcd_time_to_live},
    {"/etcdserverpb.Lease/LeaseLeases", "lease/leases", &etcd_leases},
    {NULL, "kv/lease/revoke", &etcd_revoke},
    {NULL, "kv/lease/timetolive", &etcd_time_to_live},
    {NULL, "kv/lease/leases", &etcd_leases},
    {"/v3lockpb.Lock/Lock", "lock/lock", &etcd_lock},
    {"/v3lockpb.Lock/Unlock", "lock/unlock", &etcd_unlock},
    {"/v3electionpb.Election/Campaign", "election/campaign", &etcd_campaign},
    {"/v3electionpb.Election/Proclaim", "election/proclaim", &etcd_proclaim},
    {"/v3electionpb.Election/Leader", "election/leader", &etcd_leader},
    {"/v3electionpb.Election/Observe", "election/observe", &etcd_observe},
    {"/v3electionpb.Election/Resign", "election/resign", &etcd_resign},
    {"/etcdserverpb.Cluster/MemberList", "cluster/member/list", &etcd_member_list},
    {"/etcdserverpb.Cluster/MemberAdd", "cluster/member/add", &use_member},
    {"/etcdserverpb.Cluster/MemberRemove", "cluster/member/remove", &use_member},
    {"/etcdserverpb.Cluster/MemberUpdate", "cluster/member/update", &use_member},
    {"/etcdserverpb.Cluster/MemberPromote", "cluster/member/promote", &use_member},
    {"/etcdserverpb.Maintenance/Status", "maintenance/status", &etcd_status},
    {"/etcdserverpb.Maintenance/Alarm", "maintenance/alarm", &etcd_alarm},
    {"/etcdserverpb.Maintenance/Defragment", "maintenance/defragment", &etcd_defragment},
    {"/etcdserverpb.Maintenance/Hash", "maintenance/hash", &use_status},
    {"/etcdserverpb.Maintenance/HashKV", "maintenance/hashkv", &use_status},
    {"/etcdserverpb.Maintenance/Snapshot", "maintenance/snapshot", &use_backup},
    {"/etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership", &use_member},
    {"/etcdserverpb.Maintenance/Downgrade", "maintenance/downgrade", &use_member},
    {"/etcdserverpb.Auth/Authenticate", "auth/authenticate", &etcd_authenticate},
    {"/etcdserverpb.Auth/AuthStatus", "auth/status", &etcd_auth_status},
    {"/etcdserverpb.Auth/AuthEnable", "auth/enable", &use_account},
    {"/etcdserverpb.Auth/AuthDisable", "auth/disable", &use_account},
    {"/etcdserverpb.Auth/UserAdd", "auth/user/add", &use_account},
    {"/etcdserverpb.Auth/UserGet", "auth/user/get", &use_account},
    {"/etcdserverpb.Auth/UserList", "auth/user/list", &use_account},
    {"/etcdserverpb.Auth/UserDelete", "auth/user/delete", &use_account},
    {"/etcdserverpb.Auth/UserChangePassword", "auth/user/changepw", &use_account},
    {"/etcdserverpb.Auth/UserGrantRole", "auth/user/grant", &use_account},
    {"/etcdserverpb.Auth/UserRevokeRole", "auth/user/revoke", &use_account},
    {"/etcdserverpb.Auth/RoleAdd", "auth/role/add", &use_account},
    {"/etcdserverpb.Auth/RoleGet", "auth/role/get", &use_account},
    {"/etcdserverpb.Auth/RoleList", "auth/role/list", &use_account},
    {"/etcdserverpb.Auth/RoleDelete", "auth/role/delete", &use_account},
    {"/etcdserverpb.Auth/RoleGrantPermission", "auth/role/grant", &use_account},
    {"/etcdserverpb.Auth/RoleRevokePermission", "auth/role/revoke", &use_account},
};

enum { N_ROUTES = sizeof(routes) / sizeof(*routes) };

const struct grpc_method *
etcd_grpc_methods(void)
{
	static struct grpc_method methods[N_ROUTES + 1];

	for (size_t i = 0, n = 0; i < N_ROUTES; i++) {
		if (routes[i].grpc != NULL)
			methods[n++] = call_grpc_method(routes[i].grpc, routes[i].method);
	}
	return methods;
}

size_t
etcd_route_count(void)
{
	return N_ROUTES;
}

size_t
etcd_route_of(const struct method *method)
{
	size_t i = 0;

	while (i < N_ROUTES - 1 && routes[i].method != method)
		i++;
	return i;
}

const char *
etcd_route_path(size_t route, const struct method **ret)
{
	*ret = routes[route].method;
	return routes[route].grpc;
}

static const struct method *
find_json_method(struct slice path)
{
	static const char *const versions[] = {"/v3/", "/v3beta/", "/v3alpha/"};
	struct slice rest = SLICE_EMPTY;

	for (size_t i = 0; i < sizeof(versions) / sizeof(*versions); i++) {
		size_t len = strlen(versions[i]);

		if (slice_begins(path, versions[i]))
			rest = slice_of((const char *)path.ptr + len, path.len - len);
	}
	for (size_t i = 0; i < N_ROUTES; i++) {
		if (slice_eq(rest, slice_str(routes[i].json)))
			return routes[i].method;
	}
	return NULL;
}

static bool
has_path(const struct http_call *http, const char *path)
{
	return slice_eq(http->path, slice_str(path));
}

void
etcd_route_http(struct http_call *http)
{
	const struct method *method = find_json_method(http->path);

	if (method != NULL && slice_eq(http->method, slice_str("POST"))) {
		call_start_json(http, method);
	} else if (method != NULL) {
		http_add_header(http, "allow", "POST");
		http_respond(http, 405, "text/plain", slice_str("this path requires POST\n"));
	} else {
		etcd_route_probe(http);
	}
}

void
etcd_route_probe(struct http_call *http)
{
	if (has_path(http, "/health") || has_path(http, "/readyz") || has_path(http, "/livez") ||
	    slice_begins(http->path, "/readyz/") || slice_begins(http->path, "/livez/")) {
		etcd_serve_health(http);
	} else if (has_path(http, "/version")) {
		etcd_serve_version(http);
	} else if (has_path(http, "/metrics")) {
		etcd_serve_metrics(http);
	} else {
		http_respond(http, 404, "text/plain",
		    slice_str("unknown path; govfs serves only version 3 of etcd's API\n"));
	}
}

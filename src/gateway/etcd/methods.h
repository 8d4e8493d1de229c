/*
 * methods.h: the methods of etcd's API, and what their implementations share.
 */
#ifndef ETCD_METHODS_H
#define ETCD_METHODS_H

#include "etcd/call.h"

extern const struct method etcd_range, etcd_put, etcd_delete_range, etcd_txn, etcd_compact;
extern const struct method etcd_watch;
extern const struct method etcd_grant, etcd_revoke, etcd_keep_alive, etcd_time_to_live, etcd_leases;
extern const struct method etcd_lock, etcd_unlock, etcd_campaign, etcd_proclaim, etcd_leader,
    etcd_observe, etcd_resign;
extern const struct method etcd_member_list, etcd_status, etcd_alarm, etcd_defragment,
    etcd_auth_status, etcd_authenticate;

/* methods.c */
const struct grpc_method *etcd_grpc_methods(void);
void etcd_route_http(struct http_call *);
void etcd_route_probe(struct http_call *); /* only health, version and metrics */
/* Routes are numbered from 0.  A route's gRPC path is NULL if it has none. */
size_t etcd_route_count(void);
size_t etcd_route_of(const struct method *);
const char *etcd_route_path(size_t route, const struct method **ret);

/* status.c */
void etcd_serve_health(struct http_call *);
void etcd_serve_version(struct http_call *);

/* lease.c */
const struct copy_key *etcd_find_lease(const struct etcd *, int64_t id); /* NULL: none */
int64_t etcd_new_lease_id(const struct etcd *);
void call_add_grant(struct call *, int64_t id, int64_t ttl_s);

#endif

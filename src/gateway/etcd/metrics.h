/*
 * metrics.h: /metrics, with the names that etcd's dashboards and alerts use.
 */
#ifndef ETCD_METRICS_H
#define ETCD_METRICS_H

#include "etcd/call.h"

struct etcd_metrics *etcd_metrics_new(void); /* for the life of the process */
void etcd_count_call(const struct call *, enum grpc_status); /* when it finishes */
void etcd_note_leader(struct etcd *);			     /* on every tick */
void etcd_serve_metrics(struct http_call *);

#endif

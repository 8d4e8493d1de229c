/*
 * validate.h: the checks of a KV request that do not depend on the stored keys.
 */
#ifndef ETCD_VALIDATE_H
#define ETCD_VALIDATE_H

#include "etcd/call.h"
#include "etcd/rpc.pb-c.h"

/* A valid operation has exactly one request, and never changes a key twice. */
enum etcd_error etcd_validate(const Etcd__RequestOp *, size_t max_ops);

#endif

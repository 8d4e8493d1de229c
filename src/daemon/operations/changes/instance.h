/*
 * instance.h: shared by the requests that disable one instance and all instances of a host.
 */
#ifndef OPERATIONS_CHANGES_INSTANCE_H
#define OPERATIONS_CHANGES_INSTANCE_H

#include "operations/changes/change.h"
#include "status/registry.h"

/* NULL if the instance can have a flag, whose name is then in `ret'.  Otherwise, the reason. */
const char *flag_name_of(const struct service_root *, const char *instance,
    char ret[LIMIT_NAME + 1]);
/* A change, without its path, that writes a flag.  `host' is NULL for a single instance's. */
json_t *flag_make_change(const struct principal *, const char *host);
/* Was the flag written for all instances of that host?  NULL stands for any host. */
bool flag_is_of_host(struct registry *, const struct instance *, const char *host);

#endif

/*
 * grants.h: reads the grants of etcd prefixes from the default ACLs of their directories.
 *
 * A grant starts at the directory whose default ACL gives a user more than its parent's does.
 */
#ifndef KEYSPACE_GRANTS_H
#define KEYSPACE_GRANTS_H

#include <unistd.h>

#include "base/buf.h"

enum { GRANT_NONE = 0, GRANT_READ = R_OK, GRANT_WRITE = R_OK | W_OK };

struct etcd_grant {
	uint32_t uid;
	uint32_t bits; /* GRANT_* */
};

uint32_t etcd_grant_bits(struct slice default_acl, uint32_t uid); /* GRANT_* */
/* Finds the next grant that starts at a directory.  *idx is 0 at first.  False: no more. */
bool etcd_grant_next(struct slice default_acl, struct slice parent_acl, size_t *idx,
    struct etcd_grant *ret);
/* Initializes `ret' with the key prefix of a directory, for example /app/ for etcd/app.  A path
 * that abbreviates a long name stays as it is. */
void etcd_grant_prefix(struct slice dir, struct buf *ret);

#endif

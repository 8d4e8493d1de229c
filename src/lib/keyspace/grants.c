/*
 * grants.c: see grants.h.
 */
#include "config.h"

#include "keyspace/grants.h"

#include "base/posix_acl.h"
#include "command/spaces.h"
#include "keyspace/keypath.h"

uint32_t
etcd_grant_bits(struct slice default_acl, uint32_t uid)
{
	const uint32_t bits = posix_acl_user_bits(default_acl, uid);

	return bits & W_OK ? GRANT_WRITE : bits & GRANT_READ;
}

bool
etcd_grant_next(struct slice default_acl, struct slice parent_acl, size_t *idx,
    struct etcd_grant *ret)
{
	struct posix_acl_entry e;

	while (posix_acl_entry(default_acl, (*idx)++, &e)) {
		const uint32_t bits = etcd_grant_bits(default_acl, e.id);

		if (e.tag == ACL_USER && bits > etcd_grant_bits(parent_acl, e.id)) {
			*ret = (struct etcd_grant){e.id, bits};
			return true;
		}
	}
	return false;
}

void
etcd_grant_prefix(struct slice dir, struct buf *ret)
{
	const struct slice path = space_key_path(&spaces[SPACE_ETCD], dir);

	buf_init(ret, LIMIT_PATH + LIMIT_ETCD_KEY);
	if (!etcd_path_to_key(path, SLICE_EMPTY, ret)) {
		buf_reset(ret);
		buf_printf(ret, "%s%.*s", path.len > 0 ? "/" : "", (int)path.len,
		    (const char *)path.ptr);
	}
	buf_u8(ret, '/');
}

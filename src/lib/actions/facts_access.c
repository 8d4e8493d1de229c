/*
 * facts_access.c: see facts_access.h.
 */
#include "config.h"

#include "actions/facts_access.h"

#include <string.h>

#include "base/hex.h"
#include "base/posix_acl.h"
#include "govcommon/govcommon.h"

struct audience_node
facts_audience_node(const json_t *facts, uint32_t mode, uint8_t acl[LIMIT_XATTR_VALUE])
{
	const char *hex = gov_str(json_object_get(facts, "attributes"), POSIX_ACL_ACCESS);
	const size_t len = strncmp(hex, "0x", 2) == 0 ? strlen(hex) / 2 - 1 : 0;
	struct audience_node node = {.mode = mode, .uid = (uint32_t)gov_int(facts, "uid"),
	    .gid = (uint32_t)gov_int(facts, "gid"), .acl = SLICE_EMPTY};

	if (len != 0 && len <= LIMIT_XATTR_VALUE && hex_parse(hex + 2, acl, len) == 0)
		node.acl = slice_of(acl, len);
	return node;
}

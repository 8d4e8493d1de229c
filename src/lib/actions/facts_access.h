/*
 * facts_access.h: the access to a node, from govfsd's description of it.
 */
#ifndef ACTIONS_FACTS_ACCESS_H
#define ACTIONS_FACTS_ACCESS_H

#include <jansson.h>

#include "command/audience.h"

/* From "uid", "gid" and "attributes".  Replies differ in how they give the mode, so the caller
 * passes it, with the type.  The result borrows `acl'. */
struct audience_node facts_audience_node(const json_t *facts, uint32_t mode,
    uint8_t acl[LIMIT_XATTR_VALUE]);

#endif

/*
 * acl.h: who may do what with a znode.
 *
 * Its label LABEL_ACL has a line for each entry, as zkCli.sh writes them: scheme:id:cdrwa.
 * Without one anybody may do everything.  A line that can't be read gives nobody anything.
 */
#ifndef ZK_ACL_H
#define ZK_ACL_H

#include <netinet/in.h>

#include "keyspace/jute.h"

enum acl_right { ACL_READ = 1, ACL_WRITE = 2, ACL_CREATE = 4, ACL_DELETE = 8, ACL_ADMIN = 16 };

/* Who a client is. */
struct acl_who {
	struct in6_addr address; /* IPv4 as ::ffff:a.b.c.d */
	struct buf names;	 /* that it has proven: a line scheme:id each */
};

/* False: it has too many, or that can be none. */
bool acl_who_add(struct acl_who *, const char *scheme, struct slice id);
/* As its credentials, user:password, prove. */
bool acl_who_add_digest(struct acl_who *, struct slice credentials);
/* The next of its names, which are `rest' at first; false: no more. */
bool acl_who_next(struct slice *rest, struct slice *ret_scheme, struct slice *ret_user);

/* It has one of those rights. */
bool acl_allows(struct slice label, const struct acl_who *, unsigned rights);
bool acl_is_private(struct slice label); /* not everybody may read */
/* A list as a client sends it: passes it; makes a label of it.  ZK_OK, or ZK_INVALID_ACL. */
void acl_skip(struct reader *);
enum zk_error acl_parse(struct reader, const struct acl_who *, struct buf *ret);
/* masked: without the hashes of passwords. */
void acl_put(struct buf *, struct slice label, bool masked);

#endif

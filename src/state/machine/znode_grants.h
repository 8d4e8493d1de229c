/*
 * znode_grants.h: from LEVEL_ZNODE_GRANTS, a new znode with the open ACL follows its directory's
 * default ACL, because any client may change it anyway.
 *
 * The key records that, so that a later ZooKeeper ACL changes only such znodes.  Their files differ
 * from those of earlier levels in two ways: grantees can write them until the first other ACL, and
 * cannot read them while the ACL is private.  Their directories keep the usual mode, because a
 * grantee could otherwise replace a private child, or become the owner of a future secret.
 */
#ifndef MACHINE_ZNODE_GRANTS_H
#define MACHINE_ZNODE_GRANTS_H

#include "machine/dealing.h"

/* For the key that the item creates at the current place. */
struct key_grants znode_grants_of_new(const struct dealing *, const struct deal_item *);
/* Mode bits in addition to the usual ones: of that key's file, and of this key's KEY_VALUE. */
uint32_t znode_grants_added(const struct key_grants *);
uint32_t znode_grants_added_to_data(const struct dealing *);
/* The mode of the key's file, without those two differences. */
uint32_t znode_grants_usual_mode(const struct tree_key *, uint32_t mode);

/* For a new ACL of the current key: before and after the usual change of its modes. */
int znode_grants_reopen(struct dealing *, const struct deal_item *);
int znode_grants_restrict(struct dealing *, const struct deal_item *);

#endif

/*
 * access_tag.c: see access_tag.h.
 */
#include "config.h"

#include "tree/access_tag.h"

#include <assert.h>

#include "base/posix_acl.h"
#include "store/digest.h"
#include "tree/schema.h"

/* Continues the hash `before' with the node's attributes and one of its ACLs. */
static uint64_t
hash_with_acl(uint64_t before, struct store_txn *txn, const struct attr *a, const char *name)
{
	uint8_t bytes[2 * sizeof(uint64_t) + 3 * sizeof(uint32_t)], hash[DIGEST_LEN];
	struct buf fields = schema_value(bytes, sizeof(bytes));
	struct slice acl = SLICE_EMPTY;
	struct reader in;

	buf_u64(&fields, before);
	buf_u64(&fields, a->ino);
	buf_u32(&fields, a->uid);
	buf_u32(&fields, a->gid);
	buf_u32(&fields, a->mode);
	assert(buf_error(&fields) == 0);
	(void)tree_xattr_get(txn, a->ino, slice_str(name), &acl);
	digest_hash(buf_slice(&fields), acl, hash);
	reader_init(&in, slice_of(hash, sizeof(hash)));
	return reader_u64(&in);
}

uint64_t
access_tag_of(struct store_txn *txn, const struct attr *a)
{
	const uint64_t access = hash_with_acl(0, txn, a, POSIX_ACL_ACCESS);

	return hash_with_acl(access, txn, a, POSIX_ACL_DEFAULT) | 1;
}

struct apply_item
access_tag_item(struct slice path, uint64_t tag)
{
	assert(tag != 0);
	return (struct apply_item){APPLY_UNCHANGED, .uid = (uint32_t)(tag >> 32),
	    .gid = (uint32_t)tag, .path = path};
}

/* Returns 0 if the item requires no tag. */
static uint64_t
required_tag(struct store_txn *txn, const struct apply_item *item)
{
	struct tree_meta meta;

	if (item->what != APPLY_UNCHANGED)
		return 0;
	if (!tree_meta_get(txn, &meta) || meta.level < LEVEL_ACCESS_TAG)
		return 0;
	return (uint64_t)item->uid << 32 | item->gid;
}

static uint32_t
allowed_flags(struct store_txn *txn, uint32_t flags)
{
	struct tree_meta meta;

	return tree_meta_get(txn, &meta) && meta.level >= LEVEL_TAG_MODE ? flags : 0;
}

static uint64_t
tag_with_flags(struct store_txn *txn, const struct attr *a, uint32_t flags)
{
	const uint64_t tag = access_tag_of(txn, a);

	return flags & ACCESS_TAG_WITH_ZNODE ? hash_with_acl(tag, txn, a, "gov.acl") | 1 : tag;
}

struct apply_item
access_tag_condition(struct store_txn *txn, struct slice path, const struct attr *a)
{
	const uint32_t flags = allowed_flags(txn,
	    a->ino == TREE_ROOT ? ACCESS_TAG_OF_ROOT : ACCESS_TAG_WITH_ZNODE);
	struct apply_item item = access_tag_item(path, tag_with_flags(txn, a, flags));

	item.mode = flags;
	return item;
}

bool
access_tag_differs(struct store_txn *txn, const struct apply_item *item, const struct attr *a)
{
	const uint64_t tag = required_tag(txn, item);
	const uint32_t flags = tag != 0 ? allowed_flags(txn, item->mode) : 0;
	struct attr root;

	if ((flags & ACCESS_TAG_OF_ROOT) && tree_node_get(txn, TREE_ROOT, &root))
		a = &root;
	return tag != 0 && (a == NULL || tag_with_flags(txn, a, flags) != tag);
}

bool
access_item_ignores_base(struct store_txn *txn, const struct apply_item *item)
{
	return item->what == APPLY_ATTR || required_tag(txn, item) != 0;
}

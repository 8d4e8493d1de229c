/*
 * members.c: the cluster's hosts, and who may become one; hosts/hosts.c decides.
 */
#include "config.h"

#include "tree/tree.h"

#include <assert.h>

#include "tree/reloaders.h"
#include "tree/schema.h"

/* A member's flags.  With DISPOSABLE, offline_ns follows them. */
enum { LEAVES = 1, OBSERVES = 2, DRAINS = 4, TURNING = 8, DISPOSABLE = 16 };

static void
copy_text(struct slice s, char *ret, size_t size)
{
	assert(s.len < size);
	if (s.len > 0)
		memcpy(ret, s.ptr, s.len);
	ret[s.len] = '\0';
}

static bool
member_of(struct reader *r, struct tree_member *ret)
{
	struct tree_member m;
	struct slice key, name, address;
	uint64_t since_ns, offline_ns;
	uint8_t flags;

	key = reader_raw(r, sizeof(m.key));
	since_ns = reader_u64(r);
	name = reader_slice16(r, sizeof(m.name) - 1);
	address = reader_slice16(r, sizeof(m.address) - 1);
	flags = reader_u8(r);
	offline_ns = flags & DISPOSABLE ? reader_u64(r) : 0;
	if (!reader_done(r))
		return false;
	memset(&m, 0, sizeof(m)); /* they are compared as bytes */
	m.leaves = flags & LEAVES;
	m.observes = flags & OBSERVES;
	m.drains = flags & DRAINS;
	m.turning = flags & TURNING;
	m.disposable = flags & DISPOSABLE;
	m.offline_ns = offline_ns;
	m.since_ns = since_ns;
	memcpy(m.key, key.ptr, sizeof(m.key));
	copy_text(name, m.name, sizeof(m.name));
	copy_text(address, m.address, sizeof(m.address));
	*ret = m;
	return true;
}

bool
tree_member_get(struct store_txn *txn, uint64_t id, struct tree_member *ret)
{
	struct reader r;

	return schema_get(txn, FAMILY_MEMBER, id, 0, &r) && member_of(&r, ret);
}

void
tree_member_put(struct store_txn *txn, uint64_t id, const struct tree_member *m)
{
	uint8_t bytes[sizeof(*m) + 4];
	struct buf b = schema_value(bytes, sizeof(bytes));

	if (m == NULL) {
		schema_del(txn, FAMILY_MEMBER, id, 0);
		tree_reloaders_drop_host(txn, id);
		return;
	}
	buf_raw(&b, m->key, sizeof(m->key));
	buf_u64(&b, m->since_ns);
	buf_slice16(&b, slice_str(m->name));
	buf_slice16(&b, slice_str(m->address));
	buf_u8(&b, (m->leaves ? LEAVES : 0) | (m->observes ? OBSERVES : 0) |
	    (m->drains ? DRAINS : 0) | (m->turning ? TURNING : 0) |
	    (m->disposable ? DISPOSABLE : 0));
	if (m->disposable)
		buf_u64(&b, m->offline_ns);
	schema_put(txn, FAMILY_MEMBER, id, 0, &b);
}

enum host_part
tree_member_part(const struct tree_member *m)
{
	return m->leaves ? PART_LEAVES : m->turning ? PART_DEMOTED :
	    m->observes ? PART_OBSERVES : m->drains ? PART_DRAINS : PART_VOTES;
}

bool
tree_member_has_departed(const struct tree_member *m)
{
	return m->disposable && m->offline_ns != 0;
}

bool
tree_host_has_departed(struct store_txn *txn, uint64_t id)
{
	struct tree_member m;

	return tree_member_get(txn, id, &m) && tree_member_has_departed(&m);
}

/* What concerns all is under the id that is no host's. */
static uint64_t
all_get(struct store_txn *txn, unsigned *ret_voters)
{
	struct reader r;
	uint64_t ns;

	*ret_voters = 0;
	if (!schema_get(txn, FAMILY_MEMBER, 0, 0, &r))
		return 0;
	ns = reader_u64(&r);
	if (reader_left(&r) > 0)
		*ret_voters = reader_u8(&r);
	return ns;
}

static void
all_put(struct store_txn *txn, uint64_t now_ns, unsigned voters)
{
	uint8_t bytes[9];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, now_ns);
	if (voters != 0)
		buf_u8(&b, (uint8_t)voters);
	schema_put(txn, FAMILY_MEMBER, 0, 0, &b);
}

uint64_t
tree_members_ns(struct store_txn *txn)
{
	unsigned voters;

	return all_get(txn, &voters);
}

void
tree_members_changed(struct store_txn *txn, uint64_t now_ns)
{
	all_put(txn, now_ns, tree_voters(txn));
}

unsigned
tree_voters(struct store_txn *txn)
{
	unsigned voters;

	(void)all_get(txn, &voters);
	return voters;
}

void
tree_voters_put(struct store_txn *txn, unsigned n)
{
	all_put(txn, tree_members_ns(txn), n);
}

bool
tree_allowed_get(struct store_txn *txn, uint64_t id, struct slice *ret)
{
	struct reader r;

	if (!schema_get(txn, FAMILY_ALLOWED, id, 0, &r))
		return false;
	*ret = reader_rest(&r);
	return true;
}

void
tree_allowed_put(struct store_txn *txn, uint64_t id, struct slice places)
{
	struct key k;

	if (places.len == 0)
		store_del(txn, schema_prefix(&k, FAMILY_ALLOWED, 1, id, 0));
	else
		store_put(txn, schema_prefix(&k, FAMILY_ALLOWED, 1, id, 0), places);
}

bool
tree_allowed_next(struct store_txn *txn, uint64_t id, uint64_t *ret_id, struct slice *ret)
{
	struct reader r;

	if (!schema_next(txn, FAMILY_ALLOWED, id, ret_id, &r))
		return false;
	*ret = reader_rest(&r);
	return true;
}

bool
tree_member_next(struct store_txn *txn, uint64_t id, uint64_t *ret_id,
    struct tree_member *ret)
{
	struct reader r;

	return schema_next(txn, FAMILY_MEMBER, id, ret_id, &r) && member_of(&r, ret);
}

static bool
invite_of(struct reader *r, struct tree_invite *ret)
{
	struct slice secret = reader_raw(r, sizeof(ret->secret));
	uint8_t flags;

	ret->n = reader_u64(r);
	ret->until_ns = reader_u64(r);
	flags = reader_left(r) > 0 ? reader_u8(r) : 0;
	ret->observes = flags & INVITE_OBSERVES;
	ret->disposable = flags & INVITE_DISPOSABLE;
	ret->allowed = reader_rest(r);
	if (!reader_done(r))
		return false;
	memcpy(ret->secret, secret.ptr, sizeof(ret->secret));
	return true;
}

bool
tree_invite_get(struct store_txn *txn, uint64_t id, struct tree_invite *ret)
{
	struct reader r;

	return schema_get(txn, FAMILY_INVITE, id, 0, &r) && invite_of(&r, ret);
}

void
tree_invite_put(struct store_txn *txn, uint64_t id, const struct tree_invite *i)
{
	uint8_t bytes[sizeof(*i) + LIMIT_ALLOWED];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_raw(&b, i->secret, sizeof(i->secret));
	buf_u64(&b, i->n);
	buf_u64(&b, i->until_ns);
	if (i->observes || i->allowed.len > 0)
		buf_u8(&b, (i->observes ? INVITE_OBSERVES : 0) |
		    (i->disposable ? INVITE_DISPOSABLE : 0));
	if (i->allowed.len > 0)
		buf_raw(&b, i->allowed.ptr, i->allowed.len);
	schema_put(txn, FAMILY_INVITE, id, 0, &b);
}

void
tree_invite_del(struct store_txn *txn, uint64_t id)
{
	schema_del(txn, FAMILY_INVITE, id, 0);
}

bool
tree_invite_next(struct store_txn *txn, uint64_t id, uint64_t *ret_id,
    struct tree_invite *ret)
{
	struct reader r;

	return schema_next(txn, FAMILY_INVITE, id, ret_id, &r) && invite_of(&r, ret);
}

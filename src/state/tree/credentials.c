/*
 * credentials.c: see credentials.h.
 */
#include "config.h"

#include "tree/credentials.h"

#include <xxhash.h>

#include "base/limits_requests.h"
#include "base/line.h"
#include "tree/schema.h"

bool
credential_name_valid(struct slice name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789._-@+";
	const char *text = name.ptr;

	for (size_t i = 0; i < name.len; i++) {
		if (memchr(allowed, text[i], sizeof(allowed) - 1) == NULL)
			return false;
	}
	return name.len > 0 && name.len <= LIMIT_USER && text[0] != '-';
}

void
credential_encode(struct buf *b, const struct credential *c)
{
	buf_u8(b, (uint8_t)c->kind);
	buf_u32(b, c->flags);
	buf_slice16(b, c->account);
	buf_slice16(b, c->name);
	buf_slice16(b, c->digest);
	buf_slice16(b, c->password);
	buf_u32(b, c->uid);
	buf_u32(b, c->gid);
	buf_slice16(b, c->groups);
	buf_slice16(b, c->user);
	buf_slice16(b, c->paths);
	buf_u64(b, c->created_s);
	buf_u64(b, c->expires_s);
	if (c->flags & CREDENTIAL_SUDO)
		buf_u32(b, c->sudo_uid);
}

static bool
is_well_formed(const struct credential *c)
{
	if ((c->flags & ~(uint32_t)CREDENTIAL_FLAGS) != 0 || c->groups.len % 4 != 0 ||
	    !line_valid(c->name) || !line_valid(c->user) || !line_valid(c->password) ||
	    (c->account.len > 0 && !credential_name_valid(c->account)) ||
	    (c->paths.len > 0 && ((const char *)c->paths.ptr)[c->paths.len - 1] != '\0'))
		return false;
	if ((c->flags & CREDENTIAL_SUDO) && !(c->flags & CREDENTIAL_PRIVILEGED))
		return false;
	if ((c->flags & CREDENTIAL_VALIDATES) && c->kind != CREDENTIAL_TOKEN)
		return false;
	if ((c->flags & CREDENTIAL_NSS) && !(c->flags & CREDENTIAL_PROXY))
		return false;
	if ((c->flags & CREDENTIAL_SUSPENDED) && c->kind != CREDENTIAL_ACCOUNT)
		return false;
	switch (c->kind) {
	case CREDENTIAL_ACCOUNT:
		return c->account.len > 0 && c->digest.len == 0;
	case CREDENTIAL_TOKEN:
		return c->digest.len == CREDENTIAL_DIGEST && credential_name_valid(c->name);
	case CREDENTIAL_LOGIN:
		return c->digest.len == CREDENTIAL_DIGEST && c->expires_s != 0;
	}
	return false;
}

bool
credential_decode(struct slice bytes, struct credential *ret)
{
	struct reader r;

	reader_init(&r, bytes);
	ret->kind = (enum credential_kind)reader_u8(&r);
	ret->flags = reader_u32(&r);
	ret->account = reader_slice16(&r, LIMIT_USER);
	ret->name = reader_slice16(&r, LIMIT_USER);
	ret->digest = reader_slice16(&r, CREDENTIAL_DIGEST);
	ret->password = reader_slice16(&r, CREDENTIAL_PASSWORD_HASH);
	ret->uid = reader_u32(&r);
	ret->gid = reader_u32(&r);
	ret->groups = reader_slice16(&r, LIMIT_ALL_GROUPS * sizeof(uint32_t));
	ret->user = reader_slice16(&r, LIMIT_USER);
	ret->paths = reader_slice16(&r, LIMIT_SCOPE_BYTES);
	ret->created_s = reader_u64(&r);
	ret->expires_s = reader_u64(&r);
	ret->sudo_uid = ret->flags & CREDENTIAL_SUDO ? reader_u32(&r) : 0;
	return reader_done(&r) && is_well_formed(ret);
}

/* Owner 0 holds the total cost.  The state machine refuses an account whose hash is taken. */
uint64_t
credential_owner(struct slice account, uint32_t uid)
{
	return account.len == 0 ? (uint64_t)uid + 1 :
	    XXH3_64bits(account.ptr, account.len) | UINT64_C(1) << 63;
}

static struct slice
encode_into(const struct credential *c, uint8_t bytes[CREDENTIAL_ENCODED])
{
	struct buf b = schema_value(bytes, CREDENTIAL_ENCODED);

	credential_encode(&b, c);
	return buf_slice(&b);
}

uint64_t
credential_checksum(const struct credential *c)
{
	uint8_t bytes[CREDENTIAL_ENCODED];
	struct slice record = encode_into(c, bytes);

	return XXH3_64bits(record.ptr, record.len) | 1;
}

bool
credential_get(struct store_txn *txn, uint64_t owner, struct slice digest, struct credential *ret)
{
	struct slice value;
	struct key k;

	return owner != 0 && digest.len <= CREDENTIAL_DIGEST &&
	    store_get(txn, schema_key(&k, FAMILY_CREDENTIAL, owner, 0, digest), &value) &&
	    credential_decode(value, ret);
}

bool
credential_get_account(struct store_txn *txn, struct slice name, struct credential *ret)
{
	return credential_get(txn, credential_owner(name, 0), SLICE_EMPTY, ret) &&
	    slice_eq(ret->account, name);
}

bool
credential_next(struct store_txn *txn, struct credential_cursor *at, struct credential *ret)
{
	bool is_first = at->owner == 0;
	struct slice key, value;
	struct key k;

	if (is_first)
		at->owner = at->only_owner != 0 ? at->only_owner : 1;
	key = schema_key(&k, FAMILY_CREDENTIAL, at->owner, 0, slice_of(at->digest, at->digest_len));
	if (!store_seek(txn, key, !is_first, &key, &value) ||
	    !schema_parse(key, FAMILY_CREDENTIAL, &at->owner, NULL, NULL) ||
	    !credential_decode(value, ret))
		return false;
	at->digest_len = slice_copy(at->digest, ret->digest).len;
	return at->only_owner == 0 || at->owner == at->only_owner;
}

void
credential_put(struct store_txn *txn, const struct credential *c)
{
	uint64_t owner = credential_owner(c->account, c->uid);
	uint8_t bytes[CREDENTIAL_ENCODED];
	struct key k;

	credential_del(txn, owner, c->digest);
	store_put(txn, schema_key(&k, FAMILY_CREDENTIAL, owner, 0, c->digest),
	    encode_into(c, bytes));
	schema_put_number(txn, FAMILY_CREDENTIAL, 0, 0,
	    credential_total_cost(txn) + credential_cost(c));
}

void
credential_del(struct store_txn *txn, uint64_t owner, struct slice digest)
{
	struct credential old;
	uint64_t cost;
	struct key k;

	if (!credential_get(txn, owner, digest, &old))
		return;
	cost = credential_cost(&old);
	store_del(txn, schema_key(&k, FAMILY_CREDENTIAL, owner, 0, digest));
	schema_put_number(txn, FAMILY_CREDENTIAL, 0, 0, credential_total_cost(txn) - cost);
}

/* Backups omit logins. */
uint64_t
credential_cost(const struct credential *c)
{
	const unsigned backup_overhead = 32;
	uint8_t bytes[CREDENTIAL_ENCODED];

	return c->kind == CREDENTIAL_LOGIN ? 0 : encode_into(c, bytes).len + backup_overhead;
}

uint64_t
credential_total_cost(struct store_txn *txn)
{
	return schema_get_number(txn, FAMILY_CREDENTIAL, 0, 0);
}

/*
 * posix_acl.c: see posix_acl.h.
 */
#include "config.h"

#include "base/posix_acl.h"

#include <assert.h>

#include "base/buf.h"
#include "base/reader.h"

enum { FORMAT = 2, HEADER_BYTES = 4, ENTRY_BYTES = 8, BITS_OFFSET = 2 };
enum { NAMED = ACL_USER | ACL_GROUP, REQUIRED = ACL_USER_OBJ | ACL_GROUP_OBJ | ACL_OTHER };

bool
posix_acl_is_name(struct slice xattr)
{
	return slice_eq(xattr, slice_str(POSIX_ACL_ACCESS)) ||
	    slice_eq(xattr, slice_str(POSIX_ACL_DEFAULT));
}

/* Tags are single bits, and entries are sorted by tag. */
bool
posix_acl_valid(struct slice acl)
{
	struct posix_acl_entry e;
	uint32_t seen = 0, last = 0;
	struct reader r;

	reader_init(&r, acl);
	if (acl.len > LIMIT_XATTR_VALUE || acl.len % ENTRY_BYTES != HEADER_BYTES ||
	    reader_u32(&r) != FORMAT)
		return false;
	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		if (e.tag > ACL_OTHER || (e.tag & (e.tag - 1)) != 0 || e.tag < last || e.bits > 7)
			return false;
		if (e.tag & NAMED ? e.id == UINT32_MAX : e.tag == last)
			return false;
		last = e.tag;
		seen |= e.tag;
	}
	return (seen & REQUIRED) == REQUIRED && (!(seen & NAMED) || (seen & ACL_MASK));
}

bool
posix_acl_entry(struct slice acl, size_t idx, struct posix_acl_entry *ret)
{
	size_t at = HEADER_BYTES + idx * ENTRY_BYTES;
	struct reader r;

	if (at + ENTRY_BYTES > acl.len)
		return false;
	reader_init(&r, slice_of((const uint8_t *)acl.ptr + at, ENTRY_BYTES));
	ret->tag = reader_u16(&r);
	ret->bits = reader_u16(&r);
	ret->id = reader_u32(&r);
	return true;
}

bool
posix_acl_is_minimal(struct slice acl)
{
	return acl.len == HEADER_BYTES + 3 * ENTRY_BYTES;
}

/* The position of the entry's bits in the mode, or -1. */
static int
mode_shift(struct slice acl, uint32_t tag)
{
	if (tag == (posix_acl_is_minimal(acl) ? ACL_GROUP_OBJ : ACL_MASK))
		return 3;
	return tag == ACL_USER_OBJ ? 6 : tag == ACL_OTHER ? 0 : -1;
}

uint32_t
posix_acl_mode(struct slice acl)
{
	struct posix_acl_entry e;
	uint32_t mode = 0;

	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		int shift = mode_shift(acl, e.tag);

		if (shift >= 0)
			mode |= e.bits << shift;
	}
	return mode;
}

struct slice
posix_acl_chmod(struct slice acl, uint32_t mode, uint8_t copy[LIMIT_XATTR_VALUE])
{
	struct posix_acl_entry e;

	assert(acl.len <= LIMIT_XATTR_VALUE);
	acl = slice_copy(copy, acl);
	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		int shift = mode_shift(acl, e.tag);

		if (shift >= 0)
			copy[HEADER_BYTES + i * ENTRY_BYTES + BITS_OFFSET] = mode >> shift & 7;
	}
	return acl;
}

struct slice
posix_acl_limit_group(struct slice acl, uint32_t bits, uint8_t copy[LIMIT_XATTR_VALUE])
{
	struct posix_acl_entry e;

	assert(acl.len <= LIMIT_XATTR_VALUE);
	acl = slice_copy(copy, acl);
	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		if (e.tag == ACL_GROUP_OBJ)
			copy[HEADER_BYTES + i * ENTRY_BYTES + BITS_OFFSET] &= bits;
	}
	return acl;
}

void
posix_acl_readers_search(uint8_t *acl, size_t len)
{
	for (size_t at = HEADER_BYTES + BITS_OFFSET; at < len; at += ENTRY_BYTES)
		acl[at] = acl[at] & ACL_READ ? ACL_READ | ACL_EXECUTE : 0;
}

static void
put_entry(struct buf *b, uint32_t tag, uint32_t bits, uint32_t id)
{
	buf_u16(b, (uint16_t)tag);
	buf_u16(b, bits & 7);
	buf_u32(b, id);
}

struct slice
posix_acl_of_mode(uint32_t mode, uint8_t copy[LIMIT_XATTR_VALUE])
{
	struct buf b = {.ptr = copy, .cap = LIMIT_XATTR_VALUE, .max = LIMIT_XATTR_VALUE};

	buf_u32(&b, FORMAT);
	put_entry(&b, ACL_USER_OBJ, mode >> 6, UINT32_MAX);
	put_entry(&b, ACL_GROUP_OBJ, mode >> 3, UINT32_MAX);
	put_entry(&b, ACL_OTHER, mode, UINT32_MAX);
	return buf_slice(&b);
}

static bool
find_same_entry(struct slice acl, const struct posix_acl_entry *e, struct posix_acl_entry *ret)
{
	for (size_t i = 0; posix_acl_entry(acl, i, ret); i++) {
		if (ret->tag == e->tag && (!(e->tag & NAMED) || ret->id == e->id))
			return true;
	}
	return false;
}

static uint32_t
effective_bits(const struct posix_acl_entry *e, uint32_t mode)
{
	return e->tag & (NAMED | ACL_GROUP_OBJ) ? e->bits & mode >> 3 : e->bits;
}

/* Memberships are unknown, so a user whom only one of the ACLs names may be in any group. */
struct slice
posix_acl_narrow(struct slice acl, struct slice limit, uint8_t copy[LIMIT_XATTR_VALUE])
{
	const uint32_t mode = posix_acl_mode(acl), limit_mode = posix_acl_mode(limit);
	uint32_t of_unnamed = 7, of_only_named = 7; /* the least that `limit' gives such users */
	struct posix_acl_entry e, same;

	assert(posix_acl_valid(acl) && posix_acl_valid(limit));
	for (size_t i = 0; posix_acl_entry(limit, i, &e); i++) {
		if (e.tag & (ACL_GROUP_OBJ | ACL_GROUP | ACL_OTHER))
			of_unnamed &= effective_bits(&e, limit_mode);
		if ((e.tag & NAMED) && !find_same_entry(acl, &e, &same))
			of_only_named &= effective_bits(&e, limit_mode);
	}
	acl = slice_copy(copy, acl);
	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		uint32_t allowed = find_same_entry(limit, &e, &same) ?
		    effective_bits(&same, limit_mode) : of_unnamed;

		if (e.tag & (ACL_GROUP_OBJ | ACL_GROUP | ACL_OTHER))
			allowed &= of_only_named;
		if (e.tag != ACL_MASK)
			copy[HEADER_BYTES + i * ENTRY_BYTES + BITS_OFFSET] &=
			    allowed | ~effective_bits(&e, mode);
	}
	return acl;
}

/* The mask may grow, so the other entries are reduced to what the old mask allowed them. */
void
posix_acl_add_user(struct slice acl, uint32_t mode, uint32_t uid, uint32_t bits, struct buf *ret)
{
	const uint32_t old = acl.len > 0 ? posix_acl_mode(acl) : mode, mask = old >> 3 & 7;
	uint32_t had = old & 7; /* without an entry, the user was one of the others */
	struct posix_acl_entry e;
	size_t i = 1;

	buf_u32(ret, FORMAT);
	put_entry(ret, ACL_USER_OBJ, old >> 6, UINT32_MAX);
	for (; posix_acl_entry(acl, i, &e) && e.tag == ACL_USER && e.id <= uid; i++) {
		if (e.id == uid)
			had = e.bits & mask;
		else
			put_entry(ret, e.tag, e.bits & mask, e.id);
	}
	put_entry(ret, ACL_USER, had | bits, uid);
	for (; posix_acl_entry(acl, i, &e) && e.tag < ACL_MASK; i++)
		put_entry(ret, e.tag, e.bits & mask, e.id);
	if (acl.len == 0)
		put_entry(ret, ACL_GROUP_OBJ, mask, UINT32_MAX);
	put_entry(ret, ACL_MASK, mask | had | bits, UINT32_MAX);
	put_entry(ret, ACL_OTHER, old, UINT32_MAX);
}

void
posix_acl_remove_user(struct slice acl, uint32_t uid, struct buf *ret)
{
	const uint32_t mask = posix_acl_mode(acl) >> 3;
	struct posix_acl_entry e;
	bool has_named = false;

	buf_u32(ret, FORMAT);
	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		if (e.tag == ACL_USER && e.id == uid)
			continue;
		has_named |= (e.tag & NAMED) != 0;
		if (e.tag == ACL_GROUP_OBJ)
			e.bits &= mask;
		if (e.tag != ACL_MASK || has_named)
			put_entry(ret, e.tag, e.bits, e.id);
	}
}

uint32_t
posix_acl_user_bits(struct slice acl, uint32_t uid)
{
	struct posix_acl_entry e;

	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		if (e.tag == ACL_USER && e.id == uid)
			return e.bits;
	}
	return 0;
}

uint32_t
posix_acl_safe_mode(struct slice acl, uint32_t mode)
{
	uint32_t mask = mode >> 3 & 7, group = mask, other = mode & 7;
	struct posix_acl_entry e;

	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		if (e.tag & (ACL_USER | ACL_GROUP_OBJ))
			group &= e.bits;
		if (e.tag & NAMED)
			other &= e.bits & mask;
	}
	return (mode & ~UINT32_C(077)) | group << 3 | other;
}

/*
 * apply.c: the files that come with an apply.
 */
#include "config.h"

#include "command/command.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>

#include "command/deal.h"

static bool
has_xattr_name(const struct apply_item *i)
{
	return i->what == APPLY_XATTR || i->what == APPLY_UNXATTR;
}

void
apply_add(struct buf *b, const struct apply_item *i)
{
	buf_u8(b, (uint8_t)i->what);
	buf_u32(b, i->flags);
	buf_u32(b, i->mode);
	buf_u32(b, i->uid);
	buf_u32(b, i->gid);
	buf_slice16(b, i->path);
	buf_slice32(b, i->content);
	if (has_xattr_name(i))
		buf_slice16(b, i->name);
}

void
apply_add_mtime(struct buf *b, struct slice path, uint64_t mtime_ns)
{
	uint8_t bytes[sizeof(mtime_ns)];

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)(mtime_ns >> (8 * i));
	apply_add(b, &(const struct apply_item){APPLY_MTIME, .path = path,
	    .content = slice_of(bytes, sizeof(bytes))});
}

uint64_t
apply_mtime(const struct apply_item *i)
{
	struct reader r;

	assert(i->what == APPLY_MTIME);
	reader_init(&r, i->content);
	return reader_u64(&r);
}

static bool
is_valid(const struct apply_item *i)
{
	uint32_t flags = CREATE_NO_ACL;

	if (i->what == APPLY_ATTR)
		flags = SETATTR_MODE | SETATTR_UID | SETATTR_GID;
	else if (i->what == APPLY_RENAME)
		flags |= RENAME_FLAG_EXCHANGE;
	else if (i->what == APPLY_FILE)
		flags |= APPLY_STEP;
	if (!path_valid(i->path) || (i->mode & ~(uint32_t)07777) != 0 || (i->flags & ~flags) != 0)
		return false;
	switch (i->what) {
	case APPLY_FILE:
		return true;
	case APPLY_LINK:
		return i->content.len != 0 && i->content.len <= LIMIT_SYMLINK &&
		    memchr(i->content.ptr, '\0', i->content.len) == NULL;
	case APPLY_XATTR:
	case APPLY_UNXATTR:
		return i->name.len != 0 && memchr(i->name.ptr, '\0', i->name.len) == NULL &&
		    i->content.len <=
		    (i->what == APPLY_XATTR ? key_xattr_limit(i->name, LEVEL_NEWEST) : 0);
	case APPLY_MTIME:
		return i->content.len == sizeof(uint64_t) && apply_mtime(i) <= INT64_MAX;
	case APPLY_HARDLINK:
	case APPLY_RENAME:
		return i->content.len <= LIMIT_PATH && path_valid(i->content);
	case APPLY_UNCHANGED:
	case APPLY_REMOVE:
	case APPLY_DIR:
	case APPLY_ATTR:
		return i->content.len == 0;
	}
	return false;
}

int
apply_next(struct reader *r, struct apply_item *ret)
{
	struct apply_item i;

	if (reader_done(r))
		return 0;
	i.what = (enum apply_what)reader_u8(r);
	i.flags = reader_u32(r);
	i.mode = reader_u32(r);
	i.uid = reader_u32(r);
	i.gid = reader_u32(r);
	i.path = reader_slice16(r, LIMIT_PATH);
	i.content = reader_slice32(r, LIMIT_FILE_MAX);
	i.name = has_xattr_name(&i) ? reader_slice16(r, LIMIT_XATTR_NAME) : SLICE_EMPTY;
	if (!reader_ok(r) || !is_valid(&i))
		return -EBADMSG;
	*ret = i;
	return 1;
}

bool
apply_changes_access(const struct apply_item *i)
{
	return i->what == APPLY_ATTR || ((i->what == APPLY_XATTR || i->what == APPLY_UNXATTR) &&
	    !slice_begins(i->name, CONTENT_XATTRS));
}

uint32_t
apply_executable(uint32_t mode, bool executable)
{
	if (!S_ISREG(mode) || executable == ((mode & S_IXUSR) != 0))
		return mode;
	return executable ? mode | (mode & 0444) >> 2 : mode & ~0111U;
}

bool
apply_keep_content(struct apply_item *i, uint32_t mode)
{
	const uint32_t wanted = apply_executable(mode, (i->mode & S_IXUSR) != 0);

	if (i->what != APPLY_ATTR)
		return !apply_changes_access(i);
	if (!(i->flags & SETATTR_MODE) || wanted == mode)
		return false;
	i->flags = SETATTR_MODE;
	i->mode = wanted & 07777;
	return true;
}

uint32_t
apply_closed(uint32_t mode, uint32_t old_mode, bool has_same_owner)
{
	/* A former owner may depend on the group's bits or on the ACL, whose mask they are. */
	const uint32_t closing = has_same_owner ? S_IRWXG | S_IRWXO : S_IRWXO;

	return mode & (old_mode | (old_mode & S_IRWXO) << 3 | ~closing);
}

uint32_t
apply_level(struct slice items)
{
	uint32_t level = LEVEL_HISTORY;
	struct apply_item item;
	struct reader r;

	for (reader_init(&r, items); apply_next(&r, &item) > 0;) {
		if (item.flags & APPLY_STEP)
			return LEVEL_APPLY_STEP;
		if (item.what > APPLY_UNCHANGED || (item.flags & RENAME_FLAG_EXCHANGE))
			level = LEVEL_APPLY_TIMES;
		else if (item.what > APPLY_ATTR || (item.flags & CREATE_NO_ACL))
			level = MAX(level, LEVEL_CHANGE_SET);
	}
	return level;
}

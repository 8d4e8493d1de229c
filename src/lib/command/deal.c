/*
 * deal.c: the bytes of a deal's items, and of what becomes of keys.
 */
#include "config.h"

#include "command/deal.h"

#include <errno.h>

#include "command/command.h"

const char *const key_label_names[KEY_LABELS] = {
    [LABEL_ACL] = "gov.acl",
    [LABEL_NAME] = "gov.key",
};

static bool item_valid(const struct deal_item *);

/* Swap files and locks, what Emacs saves by itself, copies of the old text, and the file by
 * which vim finds out whether it can write there. */
bool
key_name_valid(struct slice name)
{
	const char *p = name.ptr;

	return name.len > 0 && p[0] != '.' && p[0] != '#' && p[name.len - 1] != '~' &&
	    !slice_eq(name, slice_str("4913")) && !slice_eq(name, slice_str(KEY_VALUE));
}

void
key_facts_put(struct buf *b, const struct key_facts *f)
{
	const uint64_t numbers[] = {f->created, f->created_ns, f->modified, f->modified_ns,
	    f->version, f->label_version, f->value, f->lease, f->mark};

	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
		buf_u64(b, numbers[i]);
	buf_u8(b, f->is_null);
}

void
key_facts_get(struct reader *r, struct key_facts *f)
{
	uint64_t *numbers[] = {&f->created, &f->created_ns, &f->modified, &f->modified_ns,
	    &f->version, &f->label_version, &f->value, &f->lease, &f->mark};

	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
		*numbers[i] = reader_u64(r);
	f->is_null = reader_u8(r) != 0;
}

/* ---- items ---- */

void
deal_add(struct buf *b, const struct deal_item *i)
{
	buf_u8(b, (uint8_t)i->what);
	buf_u8(b, (uint8_t)i->flags);
	buf_slice16(b, i->path);
	if (i->what == DEAL_RAISE) {
		buf_u64(b, i->modified);
		buf_u64(b, i->created_ns);
		buf_u64(b, i->modified_ns);
		buf_u64(b, i->children.n_made);
		buf_u64(b, i->children.rev);
	}
	if (i->what == DEAL_GUARD || i->what == DEAL_RAISE) {
		buf_u64(b, i->created);
		buf_u64(b, i->version);
		buf_u64(b, i->label_version);
	}
	if (i->what == DEAL_CREATE || i->what == DEAL_PUT)
		buf_slice32(b, i->value);
	if (i->what == DEAL_CREATE || i->what == DEAL_LABEL)
		buf_slice16(b, i->labels[LABEL_ACL]);
	if (i->what == DEAL_CREATE) {
		buf_slice16(b, i->labels[LABEL_NAME]);
		buf_slice16(b, i->lease);
		buf_u64(b, i->ttl_ms);
		buf_u64(b, i->mark);
	}
}

int
deal_next(struct reader *r, struct deal_item *ret)
{
	struct deal_item i = {0};

	if (reader_done(r))
		return 0;
	i.what = (enum deal_what)reader_u8(r);
	i.flags = reader_u8(r);
	i.path = reader_slice16(r, LIMIT_PATH);
	if (i.what == DEAL_RAISE) {
		i.modified = reader_u64(r);
		i.created_ns = reader_u64(r);
		i.modified_ns = reader_u64(r);
		i.children.n_made = reader_u64(r);
		i.children.rev = reader_u64(r);
	}
	if (i.what == DEAL_GUARD || i.what == DEAL_RAISE) {
		i.created = reader_u64(r);
		i.version = reader_u64(r);
		i.label_version = reader_u64(r);
	}
	if (i.what == DEAL_CREATE || i.what == DEAL_PUT)
		i.value = reader_slice32(r, LIMIT_FILE_MAX);
	if (i.what == DEAL_CREATE || i.what == DEAL_LABEL)
		i.labels[LABEL_ACL] = reader_slice16(r, LIMIT_XATTR_VALUE);
	if (i.what == DEAL_CREATE) {
		i.labels[LABEL_NAME] = reader_slice16(r, LIMIT_XATTR_VALUE);
		i.lease = reader_slice16(r, LIMIT_PATH);
		i.ttl_ms = reader_u64(r);
		i.mark = reader_u64(r);
	}
	if (!reader_ok(r) || !item_valid(&i))
		return -EBADMSG;
	*ret = i;
	return 1;
}

/* A sequence's name may be nothing but its number. */
static bool
sequence_valid(struct slice path)
{
	char whole[LIMIT_PATH + KEY_DIGITS];

	(void)slice_copy(whole, path);
	memset(whole + path.len, '0', KEY_DIGITS);
	return path_valid(slice_of(whole, path.len + KEY_DIGITS));
}

static bool
item_valid(const struct deal_item *i)
{
	static const unsigned flags[] = {
	    [DEAL_GUARD] = DEAL_VERSION,
	    [DEAL_CREATE] = DEAL_SEQUENCE | DEAL_PRIVATE | DEAL_NULL | DEAL_PASSES,
	    [DEAL_PUT] = DEAL_NULL,
	    [DEAL_LABEL] = DEAL_PRIVATE,
	    [DEAL_DELETE] = 0,
	    [DEAL_RAISE] = 0,
	};

	if (i->what < DEAL_OPEN || i->what > DEAL_RAISE || (i->flags & ~flags[i->what]) != 0 ||
	    ((i->flags & DEAL_NULL) && i->value.len > 0))
		return false;
	if (i->what == DEAL_RAISE &&
	    (i->version | i->label_version | i->children.n_made) >= KEY_COUNTER_MAX)
		return false;
	if (i->lease.len > 0 && (i->ttl_ms != 0 || !path_valid(i->lease)))
		return false;
	if (i->ttl_ms != 0 && (i->ttl_ms < LIMIT_TTL_MIN_MS || i->ttl_ms > LIMIT_TTL_MAX_MS))
		return false;
	if (i->flags & DEAL_SEQUENCE)
		return sequence_valid(i->path);
	if (i->path.len == 0)
		return i->what != DEAL_CREATE && i->what != DEAL_DELETE;
	return i->what != DEAL_OPEN && path_valid(i->path);
}

uint32_t
deal_level(struct slice data)
{
	struct deal_item item;
	struct reader r;

	for (reader_init(&r, data); deal_next(&r, &item) > 0;)
		if (item.what == DEAL_RAISE)
			return LEVEL_ZNODE;
	return LEVEL_DEAL;
}

/* A key's first child makes a directory of it, and a file for its value. */
uint32_t
deal_numbers(struct slice data)
{
	struct deal_item item;
	struct reader r;
	uint32_t n = 0;
	int more;

	reader_init(&r, data);
	while ((more = deal_next(&r, &item)) > 0)
		if (++n > LIMIT_BATCHED)
			return 0;
	return more == 0 ? 3 * n : 0;
}

/* ---- events ---- */

void
key_event_add(struct buf *b, const struct key_event *e)
{
	buf_u8(b, (uint8_t)e->kind);
	buf_u16(b, (uint16_t)e->item);
	buf_slice16(b, e->path);
	buf_u64(b, e->siblings.n_made);
	buf_u64(b, e->siblings.rev);
	if (e->kind >= KEY_DELETED)
		return;
	key_facts_put(b, &e->facts);
	buf_u64(b, e->children.n_made);
	buf_u64(b, e->children.rev);
	buf_slice32(b, e->kind == KEY_LABELLED ? SLICE_EMPTY : e->value);
	for (int i = 0; i < KEY_LABELS; i++)
		buf_slice16(b, e->labels[i]);
}

int
key_event_next(struct reader *r, struct key_event *ret)
{
	struct key_event e = {0};

	if (reader_done(r))
		return 0;
	e.kind = (enum key_event_kind)reader_u8(r);
	e.item = reader_u16(r);
	e.path = reader_slice16(r, LIMIT_PATH);
	e.siblings.n_made = reader_u64(r);
	e.siblings.rev = reader_u64(r);
	if (e.kind < KEY_DELETED) {
		key_facts_get(r, &e.facts);
		e.children.n_made = reader_u64(r);
		e.children.rev = reader_u64(r);
		e.value = reader_slice32(r, LIMIT_FILE_MAX);
		for (int i = 0; i < KEY_LABELS; i++)
			e.labels[i] = reader_slice16(r, LIMIT_XATTR_VALUE);
	}
	if (!reader_ok(r) || e.kind < KEY_CREATED || e.kind > KEY_UNFINISHED || e.path.len == 0)
		return -EBADMSG;
	*ret = e;
	return 1;
}

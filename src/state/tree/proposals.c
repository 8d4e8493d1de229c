/*
 * proposals.c: see proposals.h.
 */
#include "config.h"

#include "tree/proposals.h"

#include <sys/stat.h>

#include <stdlib.h>

#include "tree/access_tag.h"
#include "tree/schema.h"

/* Stored in the state of a proposal and in the verdict of a note. */
#define BY_ACCOUNT 0x80u

static bool
parse_proposal(struct reader *r, uint64_t id, struct tree_proposal *ret)
{
	const unsigned state = reader_u8(r);

	ret->id = id;
	ret->state = state & ~BY_ACCOUNT;
	ret->is_account = state & BY_ACCOUNT;
	ret->base = reader_u64(r);
	ret->became = reader_u64(r);
	ret->since_ns = reader_u64(r);
	ret->dir = reader_u64(r);
	ret->needs = reader_u32(r);
	ret->person = reader_u32(r);
	ret->bytes = reader_u32(r);
	ret->by = reader_slice16(r, LIMIT_USER);
	ret->message = reader_slice16(r, LIMIT_MESSAGE);
	ret->notes = reader_rest(r);
	return reader_done(r) && ret->state >= PROPOSAL_OPEN && ret->state <= PROPOSAL_ROLLED_BACK;
}

bool
tree_proposal_get(struct store_txn *txn, uint64_t id, struct tree_proposal *ret)
{
	struct reader r;

	return schema_get(txn, FAMILY_PROPOSAL, id, 0, &r) && parse_proposal(&r, id, ret);
}

bool
tree_proposal_next(struct store_txn *txn, uint64_t id, struct tree_proposal *ret)
{
	struct reader r;

	return schema_next(txn, FAMILY_PROPOSAL, id, &id, &r) && parse_proposal(&r, id, ret);
}

void
tree_proposal_put(struct store_txn *txn, const struct tree_proposal *p,
    const struct proposal_note *note)
{
	struct buf b;

	buf_init(&b, SIZE_MAX);
	buf_u8(&b, (uint8_t)(p->state | (p->is_account ? BY_ACCOUNT : 0)));
	buf_u64(&b, p->base);
	buf_u64(&b, p->became);
	buf_u64(&b, p->since_ns);
	buf_u64(&b, p->dir);
	buf_u32(&b, p->needs);
	buf_u32(&b, p->person);
	buf_u32(&b, p->bytes);
	buf_slice16(&b, p->by);
	buf_slice16(&b, p->message);
	buf_raw(&b, p->notes.ptr, p->notes.len);
	if (note != NULL) {
		buf_u32(&b, note->verdict | (note->is_account ? BY_ACCOUNT : 0));
		buf_u32(&b, note->person);
		buf_u64(&b, note->at_ns);
		buf_slice16(&b, note->by);
		buf_slice16(&b, note->text);
	}
	if (buf_error(&b) != 0)
		abort(); /* no memory is our end, never an outcome: hosts would differ */
	schema_put(txn, FAMILY_PROPOSAL, p->id, 0, &b);
	buf_fini(&b);
}

void
tree_proposal_del(struct store_txn *txn, uint64_t id)
{
	schema_del(txn, FAMILY_PROPOSAL, id, 0);
}

bool
proposal_note_next(struct reader *r, struct proposal_note *ret)
{
	if (reader_left(r) == 0)
		return false;
	ret->verdict = reader_u32(r);
	ret->is_account = ret->verdict & BY_ACCOUNT;
	ret->verdict &= ~BY_ACCOUNT;
	ret->person = reader_u32(r);
	ret->at_ns = reader_u64(r);
	ret->by = reader_slice16(r, LIMIT_USER);
	ret->text = reader_slice16(r, LIMIT_MESSAGE);
	return reader_ok(r);
}

struct slice
tree_proposed(struct store_txn *txn, uint64_t id)
{
	struct reader r;

	return schema_get(txn, FAMILY_PROPOSED, id, 0, &r) ? reader_rest(&r) : SLICE_EMPTY;
}

void
tree_proposed_put(struct store_txn *txn, uint64_t id, struct slice command)
{
	struct key k;

	if (command.len == 0)
		schema_del(txn, FAMILY_PROPOSED, id, 0);
	else
		store_put(txn, schema_key(&k, FAMILY_PROPOSED, id, 0, SLICE_EMPTY), command);
}

/* As an apply finds it (batch/apply.c), as far as that path is there. */
static bool
has_changed(struct store_txn *txn, const struct apply_item *item, uint64_t since)
{
	struct slice path = item->path, name;
	struct attr a = {.ino = TREE_ROOT};
	uint64_t dir;
	bool there;

	do {
		dir = a.ino;
		name = path_next(&path);
		there = tree_lookup(txn, dir, name, &a);
	} while (there && S_ISDIR(a.mode) && path.len != 0 &&
	    tree_name_rev(txn, dir, name) <= since);
	if (access_tag_differs(txn, item, there && path.len == 0 ? &a : NULL))
		return true;
	if (there && path.len == 0 && access_item_ignores_base(txn, item))
		return false;
	return tree_name_rev(txn, dir, name) > since ||
	    (there && !S_ISDIR(a.mode) && a.rev > since);
}

bool
tree_proposal_is_stale(struct store_txn *txn, const struct tree_proposal *p)
{
	struct apply_item item;
	struct command c;
	struct reader r;

	if (command_decode(tree_proposed(txn, p->id), &c) != 0)
		return false;
	reader_init(&r, c.data);
	for (unsigned n = 0; n < LIMIT_STALE_LOOKS && apply_next(&r, &item) > 0; n++) {
		if (has_changed(txn, &item, p->base))
			return true;
		item.path = item.content;
		if (item.what == APPLY_RENAME && has_changed(txn, &item, p->base))
			return true;
	}
	return false;
}

/*
 * rename_event.c: see rename_event.h.
 */
#include "config.h"

#include "replay/rename_event.h"

#include "replay/replay_internal.h"
#include "tree/tree.h"

bool
replay_delivers_by_rename(const struct replay *r, uint64_t dir)
{
	struct store_txn *t = engine_view(r->conf.engine);
	struct slice value;
	bool by_rename = tree_xattr_get(t, dir, slice_str("gov.deliver"), &value) &&
	    slice_eq(value, slice_str("rename"));

	store_abort(t);
	return by_rename;
}

void
rename_event_plan(struct replay *r)
{
	struct helper_request *q = &r->request;
	bool brings_content = r->current.kind == CHANGE_CONTENT || q->op == HELPER_CREATE ||
	    q->op == HELPER_CREATE_EMPTY || q->op == HELPER_SYMLINK || q->op == HELPER_LINK;

	q->then_renames = brings_content &&
	    replay_delivers_by_rename(r, q->op == HELPER_LINK ? q->dir2 : q->dir);
	r->rename_event = q->then_renames ? RENAME_EVENT_PLANNED : RENAME_EVENT_NONE;
}

static bool
is_source(const struct replay *r, uint64_t dir, struct slice name)
{
	return r->in_flight && !r->notifying && r->rename_event != RENAME_EVENT_NONE &&
	    dir == KVIEW_STAGE && slice_eq(name, slice_str(HELPER_STAND_IN));
}

bool
rename_event_lookup_source(struct replay *r, uint64_t dir, struct slice name)
{
	if (!is_source(r, dir, name))
		return false;
	r->rename_event = RENAME_EVENT_BEGUN;
	return true;
}

bool
rename_event_lookup_target(struct replay *r, uint64_t dir, struct slice name)
{
	struct store_txn *t;
	bool is_target;

	if (!r->in_flight || r->notifying || r->rename_event < RENAME_EVENT_BEGUN)
		return false;
	t = engine_view(r->conf.engine);
	is_target = kview_lookup(r->conf.kview, t, dir, name) == r->current.node;
	store_abort(t);
	if (is_target)
		r->rename_event = RENAME_EVENT_TARGET_FREE;
	return is_target;
}

/* If the kernel has not asked for the target, the rename would unlink the real file there. */
bool
rename_event_rename(struct replay *r, uint64_t dir, struct slice name)
{
	bool is_safe = is_source(r, dir, name) && r->rename_event == RENAME_EVENT_TARGET_FREE;

	if (is_safe)
		r->rename_event = RENAME_EVENT_NONE;
	return is_safe;
}

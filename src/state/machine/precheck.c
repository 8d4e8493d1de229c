/*
 * precheck.c: see precheck.h.
 */
#include "config.h"

#include "machine/precheck.h"

#include <assert.h>

#include "machine/life.h"
#include "machine/step.h"

/* file->ino is 0 if the command creates the file. */
static int
check_space(struct machine_step *s, const struct attr *file)
{
	const struct command *c = s->c;
	int err = file->ino == 0 ? step_may_add_inode(s) : 0;

	if (err != 0)
		return err;
	return step_bytes(s, c->kind == COMMAND_append ? 0 : file->size, c->size);
}

int
machine_precheck(struct store_txn *txn, const struct command *c, enum precheck_stage stage,
    uint64_t time_ns, struct outcome *ret)
{
	struct machine_step s = {.txn = txn, .c = c, .out = ret, .now_ns = time_ns};
	struct attr file = {0};

	assert(c->kind == COMMAND_birth || c->kind == COMMAND_write || c->kind == COMMAND_append);
	assert(c->data.len == 0);
	*ret = (struct outcome){0};
	if (!tree_meta_get(txn, &s.meta))
		return 0;
	if (c->kind == COMMAND_birth)
		(void)tree_lookup(txn, c->dir, c->name, &file);
	else if (!tree_node_get(txn, c->node, &file))
		return 0; /* as on a disk, a deleted file accepts writes */
	ret->err = stage == PRECHECK_OPEN ? fence_check_rules(&s) : fence_check(&s);
	if (ret->err == 0)
		ret->err = check_space(&s, &file);
	assert(!s.changed && !s.meta_changed);
	return ret->err;
}

/*
 * change.c: changes and attributes that one process hands to the next.
 */
#include "config.h"

#include "base/carry.h"
#include "command/outcome.h"

void
attr_carry(struct carry *c, struct attr *a)
{
	carry_u64(c, &a->ino);
	if (a->ino == 0)
		return;
	carry_u32(c, &a->mode);
	carry_u32(c, &a->nlink);
	carry_u32(c, &a->uid);
	carry_u32(c, &a->gid);
	carry_u64(c, &a->size);
	carry_u64(c, &a->rev);
	carry_u64(c, &a->attr_rev);
	carry_u64(c, &a->atime_ns);
	carry_u64(c, &a->mtime_ns);
	carry_u64(c, &a->ctime_ns);
}

void
change_carry(struct carry *c, struct change *ch)
{
	uint32_t kind = ch->kind;

	carry_u32(c, &kind);
	ch->kind = kind;
	carry_u64(c, &ch->rev);
	carry_u64(c, &ch->dir);
	carry_u64(c, &ch->dir2);
	carry_u64(c, &ch->node);
	carry_u64(c, &ch->node2);
	carry_text(c, ch->name, sizeof ch->name);
	carry_text(c, ch->name2, sizeof ch->name2);
	attr_carry(c, &ch->old);
	attr_carry(c, &ch->attr);
	attr_carry(c, &ch->old2);
	attr_carry(c, &ch->attr2);
	attr_carry(c, &ch->dir_attr);
	attr_carry(c, &ch->dir2_attr);
	attr_carry(c, &ch->dir_old);
	attr_carry(c, &ch->dir2_old);
	carry_bool(c, &ch->aside);
	carry_bool(c, &ch->size_only_grew);
	carry_bool(c, &ch->truncated);
	carry_bool(c, &ch->times_only);
	carry_bool(c, &ch->atime_set);
	carry_bool(c, &ch->mtime_set);
}

/*
 * approvers.h: who may see, discuss and approve a proposal, and who counts as one person.
 */
#ifndef TREE_APPROVERS_H
#define TREE_APPROVERS_H

#include "tree/permission.h"

/* Root, and the members of the group in the directory's gov.approve; if the rule names no
 * group, the users who may write the directory. */
bool tree_may_approve(struct store_txn *, uint64_t dir, const struct tree_user *);
/* To see, comment on and reject proposals: approvers, and users who may write the directory. */
bool tree_may_review(struct store_txn *, uint64_t dir, const struct tree_user *);

/* Copies a proposal's items to `ret', except the contents of files that the user may not read.
 * Those items go to `ret_hidden', without their content. */
void tree_proposal_redact(struct store_txn *, struct slice items, const struct tree_user *,
    struct buf *ret, struct buf *ret_hidden);

struct tree_person {
	uint32_t uid;	   /* for root, the user behind sudo(8) */
	bool is_account;
	struct slice name; /* verified only for an account; borrowed */
};

/* The sender of a propose or review command. */
struct tree_person tree_person_of(const struct command *);
/* Accounts are told apart by name.  A local user may own any account with the same uid. */
bool tree_same_person(struct tree_person, struct tree_person);

#endif

/*
 * history_passing.c: what programs do on the way, when they save a file.
 *
 * They write another one and put it in its place, or move the old one aside and make a new
 * one; editors note beside a file that they have it open.  Who asks what has happened means
 * the file that was saved.
 */
#include "config.h"

#include <sys/stat.h>

#include "base/editor_file.h"
#include "operations/history/history.h"
#include "past/follow.h"
#include "past/past.h"
#include "past/steps.h"
#include "tree/tree.h"

static bool
find_name_at(struct store_txn *txn, const struct history_name *n, uint64_t rev,
    struct tree_name *ret)
{
	bool found;

	if (!past_has(txn, rev))
		return false;
	past_look(txn, rev);
	found = tree_name_get(txn, n->dir, n->name, ret);
	past_look(txn, 0);
	return found;
}

/* The name was taken at that revision: is there another node at once, or soon? */
static bool
is_given_again(struct store_txn *txn, const struct history_name *n, uint64_t rev)
{
	struct past_name later;
	struct tree_name now;

	if (past_name_after(txn, n->dir, n->name, rev, &later))
		return steps_are_close(txn, rev, later.since);
	return tree_name_get(txn, n->dir, n->name, &now) && steps_are_close(txn, rev, now.rev);
}

/* It was given at that revision: had another node it a moment before? */
static bool
was_taken(struct store_txn *txn, const struct history_name *n, uint64_t rev)
{
	struct past_name last;

	return past_name_before(txn, n->dir, n->name, rev, &last) &&
	    steps_are_close(txn, last.until, rev);
}

/* A file is made, and then gets its mode and content: until then it is nothing.  Is it so
 * after that revision, and `next` only the next step? */
static bool
is_unfinished(struct store_txn *txn, const struct tree_name *it, uint64_t rev, uint64_t next)
{
	struct attr a;
	bool is_new;

	if (step_unfilled_since(txn, rev, it->ino) == it->rev)
		return true;
	if (next == 0 || !past_has(txn, it->rev - 1) || !steps_are_close(txn, it->rev, next))
		return false;
	past_look(txn, it->rev - 1);
	is_new = !tree_node_get(txn, it->ino, &a);
	past_look(txn, rev);
	is_new = is_new && tree_node_get(txn, it->ino, &a) && S_ISREG(a.mode) && a.size == 0;
	past_look(txn, 0);
	return is_new;
}

bool
history_is_passing(struct store_txn *txn, const struct history_name *n, bool is_asked)
{
	struct past_name later;
	struct tree_name it;
	uint64_t until = n->rev;

	if (!find_name_at(txn, n, n->rev, &it)) {
		if (!find_name_at(txn, n, n->rev - 1, &it) || is_given_again(txn, n, n->rev))
			return true;
	} else if (is_unfinished(txn, &it, n->rev,
	    past_node_next(txn, it.ino, n->rev))) {
		return true;
	} else if (past_name_after(txn, n->dir, n->name, n->rev, &later)) {
		until = later.until;
	} else {
		return !is_asked && is_editor_file(n->name);
	}
	return !is_asked && (is_editor_file(n->name) || (steps_are_close(txn, it.rev, until) &&
	    !was_taken(txn, n, it.rev) && !is_given_again(txn, n, until)));
}

void
history_settle(struct store_txn *txn, struct history_name *was)
{
	uint64_t rev = was->rev + 1;
	struct past_name last;
	struct tree_name it;

	if (find_name_at(txn, was, was->rev, &it)) {
		if (!is_unfinished(txn, &it, was->rev, rev))
			return;
		rev = it.rev;
		was->rev = it.rev - 1;
	}
	if (!find_name_at(txn, was, was->rev, &it) &&
	    past_name_before(txn, was->dir, was->name, was->rev, &last) &&
	    steps_are_close(txn, last.until, rev) && past_has(txn, last.until - 1))
		was->rev = last.until - 1;
}

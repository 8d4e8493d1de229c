/*
 * lag.c: names and nodes that this host's kernel is told of by what they are now,
 * as it is too far behind to be told of each change.
 *
 * That leads through trees which never were.  So that whoever looks meanwhile is
 * not led to what isn't there, there is an order: what is new, then what files
 * have become, then names that lead to something else, and last those that are
 * gone.
 */
#include "config.h"

#include <utlist.h>

#include "kview/kview_internal.h"
#include "tree/tree.h"

static void
more_lag(struct kview *kv)
{
	if (++kv->n_lagging > kv->most_lagging)
		kv->most_lagging = kv->n_lagging;
}

static void
less_lag(struct kview *kv)
{
	kv->n_caught_up++;
	if (--kv->n_lagging == 0)
		kv->most_lagging = kv->n_caught_up = 0;
}

static void
node_lag(struct kview *kv, const struct attr *old, unsigned how)
{
	struct knode *node;

	if (old->ino == 0)
		return;
	attr_expect(kv, old);
	node = node_find(kv, old->ino);
	if (node->lags != 0) {
		node->n_pending--;
	} else {
		node->lagged = ++kv->n_lagged;
		DL_APPEND2(kv->lag_nodes, node, lag_prev, lag_next);
		more_lag(kv);
	}
	node->lags |= how;
}

static unsigned
node_unlag(struct kview *kv, struct knode *node)
{
	unsigned how = node->lags;

	DL_DELETE2(kv->lag_nodes, node, lag_prev, lag_next);
	less_lag(kv);
	node->lags = 0;
	return how;
}

static enum lag_turn
turn_of(struct kview *kv, struct store_txn *txn, const struct kname *kn)
{
	uint64_t c = kview_committed(txn, kn->key.dir, slice_str(kn->key.name));

	if (c == 0)
		return LAG_ABSENT;
	return kn->ino == 0 && !kview_has_name(kv, txn, c) ? LAG_NEW
							   : LAG_OTHER;
}

static void
name_lag(struct kview *kv, struct store_txn *txn, struct kname *kn)
{
	kn->turn = turn_of(kv, txn, kn);
	DL_APPEND2(kv->lag_names[kn->turn], kn, lag_prev, lag_next);
}

static void
name_unlag(struct kview *kv, struct store_txn *txn, struct kname *kn)
{
	DL_DELETE2(kv->lag_names[kn->turn], kn, lag_prev, lag_next);
	less_lag(kv);
	kn->lags = false;
	kn->pending--;
	name_tidy(kv, txn, kn);
}

/* Has come and gone, and the kernel has never heard of it? */
static void
node_gone(struct kview *kv, struct store_txn *txn, const struct attr *attr)
{
	struct knode *node = attr->ino == 0 || attr->nlink > 0
	    ? NULL
	    : node_find(kv, attr->ino);

	if (node == NULL || node->lags == 0 || node->names != NULL ||
	    node->n_lookup > 0 || node->to_be_made)
		return;
	node_unlag(kv, node);
	kview_settle_attr(kv, txn, node->ino);
}

void
kview_lag(struct kview *kv, struct store_txn *txn, const struct change *c)
{
	struct name_change t[2];
	unsigned n = name_changes(c, t);
	struct kname *kn;

	for (unsigned i = 0; i < n; i++) {
		kn = name_expect(kv, &t[i]);
		if (kn->lags) {
			kn->pending--;
			DL_DELETE2(kv->lag_names[kn->turn], kn, lag_prev,
			    lag_next);
		} else {
			kn->lags = true;
			kn->lagged = ++kv->n_lagged;
			more_lag(kv);
		}
		name_lag(kv, txn, kn);
		if (kn->ino == t[i].is && kn->pending == 1)
			name_unlag(kv, txn, kn);
	}
	node_lag(kv, &c->old, c->kind == CHANGE_CONTENT ? LAG_CONTENT :
	    c->kind == CHANGE_ATTR ? LAG_ATTR : LAG_SELF);
	node_lag(kv, &c->old2, LAG_SELF);
	node_lag(kv, &c->dir_old, LAG_SELF);
	node_lag(kv, &c->dir2_old, LAG_SELF);
	node_gone(kv, txn, &c->attr);
	node_gone(kv, txn, &c->attr2);
}

unsigned
kview_lagging(const struct kview *kv)
{
	return kv->n_lagging;
}

/* As long as it ends: where others change more than we can show, each has to have
 * its turn some time. */
static bool
is_ordered(const struct kview *kv)
{
	return kv->n_caught_up < LIMIT_REPLAY_QUEUE + 2 * kv->most_lagging;
}

bool
kview_lags_first(const struct kview *kv)
{
	return is_ordered(kv) && (kv->lag_names[LAG_NEW] != NULL || kv->lag_nodes != NULL);
}

static struct kname *
next_name(struct kview *kv, struct store_txn *txn)
{
	struct kname *kn, *next = NULL;
	enum lag_turn turn = LAG_NEW;

	while (turn < N_LAG_TURNS) {
		kn = kv->lag_names[turn];
		if (kn != NULL && turn_of(kv, txn, kn) != turn) {
			/* By what has become of others. */
			DL_DELETE2(kv->lag_names[turn], kn, lag_prev, lag_next);
			name_lag(kv, txn, kn);
			turn = LAG_NEW;
			next = NULL;
			continue;
		}
		if (kn != NULL && (next == NULL || (!is_ordered(kv) &&
		    kn->lagged < next->lagged)))
			next = kn;
		turn++;
	}
	return next;
}

bool
kview_lag_name(struct kview *kv, struct store_txn *txn, uint64_t *ret_dir,
    char ret_name[LIMIT_NAME + 1])
{
	const struct knode *node = kv->lag_nodes;
	struct kname *kn = next_name(kv, txn);

	if (kn == NULL || (node != NULL && (is_ordered(kv)
	    ? kn->turn != LAG_NEW
	    : node->lagged < kn->lagged)))
		return false;
	*ret_dir = kn->key.dir;
	memcpy(ret_name, kn->key.name, LIMIT_NAME + 1);
	name_unlag(kv, txn, kn);
	return true;
}

unsigned
kview_lag_node(struct kview *kv, uint64_t *ret_ino)
{
	struct knode *node = kv->lag_nodes;

	if (node == NULL)
		return 0;
	*ret_ino = node->ino;
	return node_unlag(kv, node);
}

void
kview_lag_made(struct kview *kv, uint64_t ino)
{
	struct knode *node = node_find(kv, ino);

	if (node != NULL && node->lags != 0)
		node->lags = LAG_SELF;
}

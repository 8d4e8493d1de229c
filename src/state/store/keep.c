/*
 * keep.c: what is found with a store: what belongs to it, what a writer has made of it, and
 * that a reader is to end.
 */
#include "config.h"

#include <assert.h>

#include "store/store_internal.h"

void
store_attach(struct store *s, void *what)
{
	s->attached = what;
}

void *
store_attached(const struct store_txn *t)
{
	return t->store->attached;
}

void
store_keep(struct store_txn *t, void *what, void (*drop)(void *))
{
	assert(t->mode == STORE_WRITE);
	store_drop(t->store);
	t->store->kept = what;
	t->store->drop = drop;
}

void *
store_take(struct store_txn *t)
{
	void *kept = t->store->kept;

	assert(t->mode == STORE_WRITE);
	t->store->kept = NULL;
	return kept;
}

void
store_drop(struct store *s)
{
	if (s->kept != NULL)
		s->drop(s->kept);
	s->kept = NULL;
}

void *
store_memo(const struct store_txn *t)
{
	return t->memo;
}

void
store_set_memo(struct store_txn *t, void *memo, void (*drop)(void *))
{
	assert(t->memo == NULL);
	t->memo = memo;
	t->drop_memo = drop;
}

void
store_drop_memo(struct store_txn *t)
{
	if (t->memo != NULL)
		t->drop_memo(t->memo);
	t->memo = NULL;
}

void
store_interrupt(struct store_txn *t)
{
	atomic_store(&t->interrupted, true);
}

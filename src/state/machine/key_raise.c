/*
 * key_raise.c: counters of keys are raised to those of a backup, an import or a tombstone.
 *
 * A backup is unpacked outside the space and then moved into it.  Until its files become keys,
 * their counters wait as *seeds* (tree/keys.h).
 */
#include "config.h"

#include <sys/param.h>

#include <errno.h>

#include "machine/keys.h"

void
key_raise(struct machine_step *s, struct tree_key *k, const struct key_counters *least)
{
	struct key_counters seed = {0};
	struct key_children children;
	struct tree_life life;

	k->facts.version = MAX(k->facts.version, least->version);
	k->facts.label_version = MAX(k->facts.label_version, least->label_version);
	if (k->facts.mark == 0 && !tree_life_get(s->txn, k->facts.value, &life))
		k->facts.mark = least->mark;
	if (least->is_null && tree_content(s->txn, k->facts.value).len == 0)
		k->facts.is_null = true;
	if (least->n_made == 0)
		return;
	if (tree_children_get(s->txn, k->dir, &children)) {
		children.n_made = MAX(children.n_made, least->n_made);
		tree_children_put(s->txn, k->dir, &children);
		return;
	}
	/* A file has no sequence: the number waits until the key gets its first child. */
	(void)tree_key_seed_get(s->txn, k->facts.value, &seed);
	seed.n_made = MAX(seed.n_made, least->n_made);
	tree_key_seed_put(s->txn, k->facts.value, &seed);
}

void
key_continue(struct machine_step *s, const struct key_place *p, struct tree_key *k)
{
	uint64_t ino = k->dir != 0 ? k->dir : k->facts.value;
	struct key_counters tomb, seed = {0};

	if (!step_level(s, LEVEL_ZNODE))
		return;
	if (tree_key_seed_get(s->txn, ino, &seed)) {
		/* The seed's count includes the children that are still to be adopted. */
		if (k->dir != 0 && !tree_dir_empty(s->txn, k->dir))
			seed.n_made = 0;
		else
			tree_key_seed_put(s->txn, ino, NULL);
		key_raise(s, k, &seed);
	}
	tomb = key_tomb_counters(s, p, k->facts.created);
	/* The data may differ, so a compare-and-set on the last version has to fail. */
	tomb.version += tomb.version > seed.version;
	key_raise(s, k, &tomb);
}

void
key_finish_adoption(struct machine_step *s, uint64_t dir)
{
	struct key_counters seed;
	struct key_place p;
	struct key_held k;

	if (!tree_key_seed_get(s->txn, dir, &seed) || !key_of_node(s, dir, &p, &k))
		return;
	tree_key_seed_put(s->txn, dir, NULL);
	key_raise(s, &k.is, &seed);
	key_store(s, &p, &k.is, KEY_LABELLED);
}

int
key_set_counters(struct machine_step *s, const struct attr *node)
{
	struct key_counters counters;
	struct attr now = *node;
	struct key_place p;
	struct key_held k;

	if (!key_counters_parse(s->c->data, &counters))
		return step_refuse(s, -EINVAL, "invalid value for " KEY_COUNTERS_XATTR "; expected "
		    "'version=N aversion=N sequence=N', in this order, each optional");
	if (key_of_node(s, node->ino, &p, &k)) {
		key_raise(s, &k.is, &counters);
		key_store(s, &p, &k.is, KEY_LABELLED);
	} else {
		tree_key_seed_put(s->txn, node->ino, &counters);
	}
	(void)attr_commit(s, node, &now);
	return 0;
}

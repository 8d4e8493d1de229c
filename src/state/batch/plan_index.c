/*
 * plan_index.c: finds the planned changes of a name or a node.
 *
 * Planning asks for each component of each path, so a scan of the plan would be quadratic.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/hash.h"
#include "batch/batch_internal.h"

struct planned_name {
	const struct command *last;
	uint64_t made_dir; /* of the first mkdir; 0: none */
	UT_hash_handle hh;
	uint8_t key[]; /* the directory's number, then the name */
};

enum { KEY_MAX = sizeof(uint64_t) + LIMIT_PATH };

static size_t
make_key(uint8_t *key, uint64_t dir, struct slice name)
{
	assert(sizeof(dir) + name.len <= KEY_MAX);
	memcpy(key, &dir, sizeof(dir));
	return sizeof(dir) + slice_copy(key + sizeof(dir), name).len;
}

static struct planned_name *
find_name(const struct plan *p, uint64_t dir, struct slice name)
{
	struct planned_name *found;
	uint8_t key[KEY_MAX];
	size_t len = make_key(key, dir, name);

	HASH_FIND(hh, p->names, key, len, found);
	return found;
}

static struct planned_name *
note_name(struct plan *p, const struct command *c, uint64_t dir, struct slice name)
{
	struct planned_name *n = find_name(p, dir, name);
	size_t len;

	if (n == NULL) {
		n = calloc(1, sizeof(*n) + sizeof(dir) + name.len);
		if (n == NULL)
			abort(); /* as an outcome, a lack of memory would make hosts diverge */
		len = make_key(n->key, dir, name);
		HASH_ADD_KEYPTR(hh, p->names, n->key, len, n);
	}
	n->last = c;
	return n;
}

void
plan_index_add(struct plan *p, struct deed *d)
{
	const struct command *c = &d->c;
	struct planned_name *n;

	if (c->node != 0 && !plan_has_node(p, c->node))
		idmap_add(&p->nodes, c->node, d);
	if (c->name2.len != 0)
		(void)note_name(p, c, c->dir2, c->name2);
	if (c->name.len == 0)
		return;
	n = note_name(p, c, c->dir, c->name);
	if (c->kind == COMMAND_mkdir && n->made_dir == 0)
		n->made_dir = c->ino;
}

void
plan_index_fini(struct plan *p)
{
	struct planned_name *n = p->names, *next;

	HASH_CLEAR(hh, p->names);
	for (; n != NULL; n = next) {
		next = n->hh.next;
		free(n);
	}
	idmap_fini(&p->nodes);
}

const struct command *
plan_last_of_name(const struct plan *p, uint64_t dir, struct slice name)
{
	const struct planned_name *n = find_name(p, dir, name);

	return n != NULL ? n->last : NULL;
}

uint64_t
plan_made_dir(const struct plan *p, uint64_t dir, struct slice name)
{
	const struct planned_name *n = find_name(p, dir, name);

	return n != NULL ? n->made_dir : 0;
}

bool
plan_has_node(const struct plan *p, uint64_t node)
{
	return idmap_find(&p->nodes, node) != NULL;
}

/*
 * plan_index.c: finds the planned changes of a name or a node.
 *
 * Planning asks for each component of each path, so a scan of the plan would be quadratic.
 */
#include "config.h"

#include "batch/batch_internal.h"

void
plan_index_add(struct plan *p, struct deed *d)
{
	struct command *c = &d->c;

	if (c->node != 0 && !plan_has_node(p, c->node))
		idmap_add(&p->nodes, c->node, c);
	if (c->name2.len != 0)
		name_map_put(&p->names, c->dir2, c->name2, c);
	if (c->name.len != 0)
		name_map_put(&p->names, c->dir, c->name, c);
	if (c->kind == COMMAND_mkdir && name_map_find(&p->made_dirs, c->dir, c->name) == NULL)
		name_map_put(&p->made_dirs, c->dir, c->name, c);
}

void
plan_index_fini(struct plan *p)
{
	name_map_fini(&p->names);
	name_map_fini(&p->made_dirs);
	idmap_fini(&p->nodes);
}

const struct command *
plan_last_of_name(const struct plan *p, uint64_t dir, struct slice name)
{
	return name_map_find(&p->names, dir, name);
}

uint64_t
plan_made_dir(const struct plan *p, uint64_t dir, struct slice name)
{
	const struct command *c = name_map_find(&p->made_dirs, dir, name);

	return c != NULL ? c->ino : 0;
}

bool
plan_has_node(const struct plan *p, uint64_t node)
{
	return idmap_find(&p->nodes, node) != NULL;
}

/*
 * link_switch.c: the order in which a mount shows a revision that replaces a symbolic link.
 *
 * An apply removes first, to make room under a quota, and a restore goes by name, so a link to a
 * release would dangle meanwhile.  Such a revision is shown in the order of shadow_move.c instead.
 * All others keep the commit's order: watchers rely on it, and a directory that is opened to more
 * users must first lose the files that they may not read.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "mount/mount_internal.h"
#include "tree/name_map.h"

enum show_phase { SHOW_ADDITION, SHOW_LINK, SHOW_REMOVAL, N_SHOW_PHASES };

static bool
replaces_link(const struct outcome *o)
{
	struct name_map removed = {0};
	bool found = false;

	for (unsigned i = 0; !found && i < o->n_changes; i++) {
		const struct change *c = &o->changes[i];

		if (c->kind == CHANGE_UNLINK && S_ISLNK(c->old.mode))
			name_map_put(&removed, c->dir, slice_str(c->name), &removed);
		else if (c->kind == CHANGE_SYMLINK)
			found = name_map_find(&removed, c->dir, slice_str(c->name)) != NULL;
	}
	name_map_fini(&removed);
	return found;
}

/* A directory that moves gets the access of its new ancestors. */
static bool
may_change_access(const struct change *c)
{
	if (c->kind == CHANGE_ATTR)
		return S_ISDIR(c->attr.mode) && !c->times_only;
	return c->kind == CHANGE_EXCHANGE || (c->kind == CHANGE_RENAME && S_ISDIR(c->attr.mode));
}

static bool
changes_existing_directory(const struct outcome *o)
{
	struct name_map created = {0};
	bool found = false;

	for (unsigned i = 0; !found && i < o->n_changes; i++) {
		const struct change *c = &o->changes[i];

		if (c->kind == CHANGE_MKDIR)
			name_map_put(&created, c->node, slice_str(""), &created);
		else if (may_change_access(c))
			found = name_map_find(&created, c->node, slice_str("")) == NULL;
	}
	name_map_fini(&created);
	return found;
}

/* A new link is an addition, because a replaced one may lead through it. */
static void
classify_changes(const struct outcome *o, uint8_t *phases)
{
	struct name_map removed = {0};

	for (unsigned i = 0; i < o->n_changes; i++) {
		const struct change *c = &o->changes[i];

		if (c->kind == CHANGE_UNLINK || c->kind == CHANGE_RMDIR) {
			phases[i] = SHOW_REMOVAL;
			name_map_put(&removed, c->dir, slice_str(c->name), phases);
		} else if (S_ISLNK(c->attr.mode) &&
		    name_map_find(&removed, c->dir, slice_str(c->name)) != NULL) {
			phases[i] = SHOW_LINK;
		}
	}
	name_map_fini(&removed);
}

/* `later' has the earliest phase of the later changes of each name, and by "" of each node. */
static void
stay_before(uint8_t *phase, const struct name_map *later, uint64_t ino, const char *name)
{
	const uint8_t *other = ino != 0 ? name_map_find(later, ino, slice_str(name)) : NULL;

	if (other != NULL && *other < *phase)
		*phase = *other;
}

/* A change stays before the later ones of its name and node, and the removal of its directory. */
static void
keep_dependencies(const struct outcome *o, uint8_t *phases)
{
	struct name_map later = {0};

	for (unsigned i = o->n_changes; i-- > 0;) {
		const struct change *c = &o->changes[i];

		if (c->kind >= CHANGE_GRANT || (c->kind == CHANGE_ATTR && S_ISDIR(c->attr.mode)))
			continue;
		stay_before(&phases[i], &later, c->dir, c->name);
		stay_before(&phases[i], &later, c->dir2, c->name2);
		stay_before(&phases[i], &later, c->node, "");
		stay_before(&phases[i], &later, c->node2, "");
		stay_before(&phases[i], &later, c->dir, "");
		stay_before(&phases[i], &later, c->dir2, "");
		name_map_put(&later, c->dir, slice_str(c->name), &phases[i]);
		name_map_put(&later, c->dir2, slice_str(c->name2), &phases[i]);
		name_map_put(&later, c->node, slice_str(""), &phases[i]);
		name_map_put(&later, c->node2, slice_str(""), &phases[i]);
	}
	name_map_fini(&later);
}

bool
link_switch_push(struct mount *m, const struct outcome *o)
{
	uint8_t *phases;

	if (!replaces_link(o) || changes_existing_directory(o))
		return false;
	phases = calloc(o->n_changes, sizeof(*phases));
	assert(phases != NULL);
	classify_changes(o, phases);
	keep_dependencies(o, phases);
	for (unsigned phase = SHOW_ADDITION; phase < N_SHOW_PHASES; phase++) {
		for (unsigned i = 0; i < o->n_changes; i++) {
			const struct change *c = &o->changes[i];

			if (phases[i] == phase && c->kind < CHANGE_GRANT)
				replay_push(m->replay, c, c->kind == CHANGE_CREATE);
		}
	}
	free(phases);
	return true;
}

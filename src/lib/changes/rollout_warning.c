/*
 * rollout_warning.c: see rollout_warning.h.
 */
#include "config.h"

#include "changes/rollout_warning.h"

#include "changes/items.h"
#include "command/spaces.h"

#define NO_RINGS " clients get the new version only when the rollout finishes, and all at once, " \
	"so the rings do not test it; "

const char *
rollout_warning(struct slice path)
{
	static const char *const warnings[N_SPACES] = {
	    [SPACE_ZK] = "ZooKeeper" NO_RINGS "ZooKeeper has no gray release",
	    [SPACE_ETCD] = "etcd" NO_RINGS "etcd has no gray release",
	    [SPACE_NACOS] = "Nacos" NO_RINGS "use a beta release instead (see govfs-nacos(7))",
	    [SPACE_APOLLO] = "Apollo" NO_RINGS "use a gray release instead (see govfs-apollo(7))"};
	const struct space *space = space_of_path(path);

	return space != NULL ? warnings[space->id] : NULL;
}

const char *
rollout_warning_of_items(struct slice items)
{
	const char *warning = NULL;
	struct apply_item item;
	struct reader r;

	for (reader_init(&r, items); warning == NULL && apply_next(&r, &item) > 0;)
		warning = item.what != APPLY_UNCHANGED ? rollout_warning(item.path) : NULL;
	return warning;
}

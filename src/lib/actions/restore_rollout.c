/*
 * restore_rollout.c: makes gov restore treat a rollout as one change.
 *
 * During a rollout, FILE is a symlink into the work directory .FILE.rollout, which is removed
 * at the end (govrules/rollout.h).  History records each of those steps.  Undoing only the last
 * step would bring back a dangling symlink.
 */
#include "config.h"

#include <limits.h>

#include "actions/difference.h"
#include "actions/restore.h"
#include "base/rollout_link.h"

static bool
is_rollout_link(const struct gov_place *place, const struct difference *d)
{
	struct buf target;
	bool found;

	buf_init(&target, PATH_MAX);
	found = difference_content(place, d, true, &target) == 0 &&
	    is_rollout_target(buf_slice(&target));
	buf_fini(&target);
	return found;
}

mode_t
restore_mode_at(const struct gov_place *place, const char *rel, uint64_t rev)
{
	struct file_meta meta = {0};

	(void)snapshot_stat(&(const struct tree_snapshot){place, .rev = rev}, rel, &meta);
	return meta.mode;
}

int
restore_skip_rollout(const struct gov_place *place, const char *rel, uint64_t *rev)
{
	while (S_ISLNK(restore_mode_at(place, rel, *rev))) {
		struct differences d;
		uint64_t created = 0;

		if (!compare_revisions(place, 0, *rev, rel, &d))
			return EXIT_FAILED;
		if (d.n == 1 && is_rollout_link(place, &d.at[0]))
			created = (uint64_t)gov_int(d.at[0].is, "version");
		differences_fini(&d);
		if (created == 0 || created > *rev)
			break;
		*rev = created - 1; /* each ring has its own symlink */
	}
	return EXIT_OK;
}

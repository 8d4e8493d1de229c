/*
 * restore_rollout.c: makes gov restore treat a rollout as one change.
 *
 * During a rollout, FILE is a symlink into the work directory .FILE.rollout, which is removed
 * at the end (govrules/rollout.h).  History records each of those steps.  Undoing only the last
 * step would bring back a dangling symlink, or the work directory instead of the old content.
 */
#include "config.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "actions/difference.h"
#include "actions/restore.h"
#include "base/rollout_link.h"

#define WORK_SUFFIX ".rollout"

static const char *
last_component(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash != NULL ? slash + 1 : path;
}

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

/* If the difference brings back DIR/.NAME.rollout, returns DIR/NAME; the caller frees it. */
static char *
rolled_out_file(const struct difference *d)
{
	const char *name = last_component(d->path), *suffix = strrchr(name, '.');
	char *file;

	if (d->was != NULL || !S_ISDIR(gov_int(d->is, "mode")) || *name != '.' ||
	    suffix <= name + 1 || strcmp(suffix, WORK_SUFFIX) != 0)
		return NULL;
	if (asprintf(&file, "%.*s%.*s", (int)(name - d->path), d->path, (int)(suffix - name - 1),
	    name + 1) == -1)
		exit(gov_fail("out of memory"));
	return file;
}

static bool
is_within(const char *path, const char *dir)
{
	size_t len = strlen(dir);

	return strncmp(path, dir, len) == 0 && (path[len] == '\0' || path[len] == '/');
}

/* The directories above the file differ too, in their modification times. */
static bool
has_other_changes(const struct differences *d, const char *file, const char *work_dir)
{
	for (size_t i = 0; i < d->n; i++) {
		if (!is_within(file, d->at[i].path) && !is_within(d->at[i].path, work_dir))
			return true;
	}
	return false;
}

int
restore_find_rollout(const struct differences *d, const char *rel, char **ret_file)
{
	char *file = NULL;
	int code = EXIT_OK;

	*ret_file = NULL;
	for (size_t i = 0; i < d->n && file == NULL; i++) {
		file = rolled_out_file(&d->at[i]);
		if (file != NULL && has_other_changes(d, file, d->at[i].path))
			code = gov_fail("%s: nothing was changed: the last change overlaps with "
			    "the rollout of %s; restore that file, or pass --to REVISION",
			    rel, last_component(file));
	}
	if (code == EXIT_OK)
		*ret_file = file;
	else
		free(file);
	return code;
}

/*
 * changeset_rollout.c: finds the changes in a copy of a directory that a rollout cannot deliver.
 */
#include "config.h"

#include "base/clock.h"
#include "govhistory/changeset.h"

static int
check_copied_file(const struct changeset *set, const struct staged_file *f, const char *source)
{
	char copy[2 * LIMIT_PATH];
	struct stat st;

	if (!f->wanted) {
		gov_note("/%s: stays as it is, because the copy lacks it; a rollout cannot delete "
		    "files without --delete", f->path);
		return EXIT_OK;
	}
	snprintf(copy, sizeof(copy), "%s/%s", source, f->path + strlen(set->top->path));
	if (!S_ISREG(f->old.mode) || lstat(copy, &st) != 0 || !S_ISREG(st.st_mode))
		return EXIT_OK;
	/* The other bits of a copy depend on the umask. */
	if (((st.st_mode ^ f->old.mode) & S_IXUSR) != 0)
		return changeset_fail(f->path, "the executable bit differs in the copy, but a "
		    "rollout cannot change modes without --delete");
	if (f->rewritten && gov_int(f->facts, "mtime_ns") >
	    st.st_mtim.tv_sec * (long long)NS_PER_S + st.st_mtim.tv_nsec)
		gov_note("/%s: the file is newer than your copy, so the rollout reverts a later "
		    "change; 'gov log' shows that change", f->path);
	return EXIT_OK;
}

int
changeset_check_rollout(struct changeset *set, const char *source)
{
	int code = S_ISDIR(set->top->old.mode) ? changeset_load(set) : EXIT_OK;

	for (const struct staged_file *f = set->files; code == EXIT_OK && f != NULL;
	    f = f->hh.next) {
		if (f != set->top && f->old.mode != 0 && !S_ISDIR(f->old.mode) &&
		    *gov_str(f->facts, "lifetime") == '\0' && !changeset_is_git(set, f->path))
			code = check_copied_file(set, f, source);
	}
	return code;
}

int
changeset_plan_rollout(const struct changeset *set, json_t *plan)
{
	if (!S_ISDIR(set->top->old.mode))
		return changeset_fail(set->top->path, "a rollout needs an existing directory; "
		    "create it with 'gov apply'");
	for (const struct staged_file *f = set->files; f != NULL; f = f->hh.next) {
		if (f->old.mode != f->now.mode || (f->old.mode != 0 && !changeset_keeps_node(f)))
			json_object_set_new(plan, "structural", json_true());
	}
	return EXIT_OK;
}

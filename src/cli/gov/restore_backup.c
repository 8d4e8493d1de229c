/*
 * restore_backup.c: see restore_backup.h.
 */
#include "config.h"

#include "gov/restore_backup.h"

#include <errno.h>

#include "gov/tarfile.h"

static bool
is_ephemeral(const struct staged_file *f)
{
	const char *lifetime = gov_str(f->facts, "lifetime");

	if (S_ISDIR(f->old.mode)) /* other lifetimes of a directory apply only to its files */
		return strcmp(lifetime, "client") == 0;
	return *lifetime != '\0' && !slice_begins(slice_str(lifetime), "ttl=");
}

int
restore_check_replaceable(const struct backup_restore *r, bool all)
{
	for (const struct staged_file *f = r->live.files; f != NULL; f = f->hh.next) {
		const json_t *attributes = json_object_get(f->facts, "attributes");

		if (!all && changeset_keeps_node(f) && !f->rewritten && f->attributes.len == 0)
			continue;
		if (is_ephemeral(f)) {
			gov_json_note_refusal(REFUSAL_ephemeral);
			return gov_fail("%s: restoring would delete %s, which belongs to a running "
			    "program or a host; restore the other entries individually",
			    r->live.target, f == r->live.top ? "this file" :
			    f->path + strlen(r->live.top->path) + 1);
		}
		if (f != r->live.top && json_object_get(attributes, "gov.guard") != NULL) {
			gov_json_note_refusal(REFUSAL_lock_required);
			return gov_fail("%s: restoring would replace %s, which is protected by a "
			    "lock (gov.guard); restore the entries individually, and hold the lock "
			    "for this one", r->live.target, f->path);
		}
	}
	return EXIT_OK;
}

static bool
fits_one_commit(struct changeset *set)
{
	struct apply_item item;
	struct reader r;
	struct buf items;
	unsigned n = 0;
	bool fits;

	buf_init(&items, SIZE_MAX);
	fits = changeset_encode(set, &items) == EXIT_OK && items.len <= LIMIT_FILE_MAX;
	for (reader_init(&r, buf_slice(&items)); apply_next(&r, &item) > 0;)
		n++;
	buf_fini(&items);
	return fits && n <= LIMIT_BATCHED;
}

static int
find_level(struct backup_restore *r)
{
	json_t *status = gov_request(&r->live.place, json_pack("{s:s}", "request", "status"));

	if (status == NULL)
		return EXIT_FAILED;
	r->level = (uint32_t)gov_int(status, "feature_level");
	if (r->level == 0) /* govfsd is the previous release */
		r->level = LEVEL_CHANGE_SET;
	r->has_times = r->is_direct && r->level >= LEVEL_APPLY_TIMES;
	json_decref(status);
	if (r->is_direct && !r->has_times)
		gov_note("modification times and hard links are not restored until all hosts run "
		    "this release");
	return EXIT_OK;
}

static int
commit_restore(struct backup_restore *r, const struct commit_options *given)
{
	struct commit_options options = *given;
	struct changeset *set = &r->live;
	bool is_large = changeset_is_full(set);
	int code = is_large ? changeset_load(set) : changeset_prune(set, STAGE_RESTORE);

	if (code != EXIT_OK)
		return code;
	if (is_large || !fits_one_commit(set))
		return r->is_direct ? restore_by_exchange(r) : changeset_too_large(set->target);
	code = restore_check_replaceable(r, false);
	if (code == EXIT_OK)
		code = changeset_refuse_reverts(set);
	options.quiet = r->is_direct;
	return code != EXIT_OK ? code : changeset_commit(set, &options);
}

/* Gateways remove the directories that a deleted key leaves empty, so those come back too. */
static int
open_target(struct backup_restore *r)
{
	struct gov_place *place = &r->live.place;
	const struct tree_snapshot now = {.place = place, .is_live = true};
	char parent[LIMIT_PATH], *slash;
	struct file_meta meta;
	uint64_t rev;

	if (snprintf(r->path, sizeof(r->path), "%s", place->rel) >= (int)sizeof(r->path))
		return gov_fail_errno(r->live.target, -ENAMETOOLONG);
	(void)gov_sync(place, &rev); /* changeset_open() reports a failure */
	memcpy(parent, r->path, sizeof(parent));
	while ((slash = strrchr(parent, '/')) != NULL) {
		*slash = '\0';
		if (snapshot_stat(&now, parent, &meta) != -ENOENT)
			break;
		place->rel[slash - parent] = '\0';
	}
	return changeset_open(&r->live);
}

int
restore_backup(const struct gov_args *args, const char *file, const struct commit_options *options)
{
	const char *path = args->argv[0];
	struct backup_restore r = {.file = file,
	    .is_direct = !options->dry_run && options->rollback_s == 0,
	    .live = {.args = args, .target = path, .base.is_live = true, .unbounded = true}};
	int code = gov_find(args, path, &r.live.place) ? open_target(&r) : EXIT_FAILED;

	if (code == EXIT_OK) {
		gov_job_begin(&r.live.place, "restore");
		code = find_level(&r);
	}
	if (code == EXIT_OK)
		code = restore_stage(&r, &r.live);
	if (code == EXIT_OK)
		code = commit_restore(&r, options);
	changeset_fini(&r.live);
	if (code != EXIT_OK || !r.is_direct)
		return code;
	if (args->json)
		tarfile_tell(args, path, &r.facts);
	else
		gov_print("%s: as it was at revision %llu", path, (unsigned long long)r.facts.rev);
	return EXIT_OK;
}

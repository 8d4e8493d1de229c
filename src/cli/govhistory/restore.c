/*
 * restore.c: files and directories become what they were, by the tree's own history.
 */
#include "config.h"

#include "govhistory/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/ioctl.h"
#include "command/command.h"
#include "govhistory/difference.h"
#include "govhistory/draft.h"
#include "govhistory/govhistory.h"
#include "rules/rules.h"

enum { TRIES = 3 };

/* All of one tree: the first path says which. */
struct paths {
	struct gov_place place;
	int fd; /* of its root */
	const struct restore_how *how;
	uint64_t revs[RESTORE_PATHS];
	char *rels[RESTORE_PATHS]; /* owned */
	struct buf all;
	uint64_t rev;	/* the last that was made; 0: all was so already */
	unsigned n_revs; /* that were made */
};

int
restore_find(const struct gov_args *args, const char *path, struct gov_place *ret)
{
	if (!gov_find(args, path, ret) || ret->rel == NULL)
		return EXIT_FAILED;
	if (*ret->rel != '\0')
		return EXIT_OK;
	gov_place_fini(ret);
	return gov_usage("%s: cannot restore the root directory; restore its entries individually",
	    path);
}

/* When it was what it is to be.  An exit code; it says what is wrong. */
static int
choose_revision(const struct paths *p, const char *path, const char *rel, uint64_t *ret)
{
	struct govfs_before before = {0};
	int err = -EIO;

	/* A host that is behind would take back the change before the last. */
	for (int i = 0; i < TRIES && err == -EIO; i++)
		err = gov_barrier(p->place.mount, ret);
	if (p->how->to != NULL)
		return gov_revision_of(&p->place, rel, p->how->to, ret);
	if (err != 0)
		return gov_fail_barrier(path, err);
	snprintf(before.path, sizeof(before.path), "%s", rel);
	do {
		*ret = before.rev;
		if (ioctl(p->fd, GOVFS_IOC_BEFORE, &before) == -1)
			return gov_fail_errno(path, -errno);
	} while (before.rev != *ret);
	if (before.rev != 0)
		return EXIT_OK;
	if (gov_revision(&p->place, "now", ret) != EXIT_OK) /* it has said: no history */
		return EXIT_FAILED;
	return gov_fail("%s: no earlier version exists in the retained history", path);
}

/* If a directory's last change was a rollout, *rel becomes the rolled-out file: other files may
 * have changed while the rollout ran, and those changes must stay. */
static int
choose_target(const struct paths *p, const char *path, char **rel, uint64_t *ret)
{
	int code = choose_revision(p, path, *rel, ret);
	char *file = NULL;
	uint64_t asked;

	if (code == EXIT_OK && p->how->to == NULL && !p->how->absent)
		code = restore_find_rollout(&p->place, *rel, *ret, &file);
	if (file != NULL) {
		gov_note("%s: the last change was a rollout; restoring only %s/%s", path,
		    p->place.mount, file);
		free(*rel);
		*rel = file;
		code = choose_revision(p, path, file, ret);
	}
	asked = *ret;
	if (code == EXIT_OK)
		code = restore_skip_rollout(&p->place, *rel, ret);
	if (p->how->to != NULL && *ret != asked)
		gov_note("%s: a rollout was in progress at revision %" PRIu64 "; using the version "
		    "from before the rollout", path, asked);
	return code;
}

/* The state machine repeats this check atomically, from LEVEL_RESTORE_EXPECT on. */
static int
check_unchanged(const struct paths *p, const char *path, const char *rel)
{
	struct differences d;
	uint64_t now;
	int err, code = EXIT_OK;

	err = gov_barrier(p->place.mount, &now);
	if (err != 0)
		return gov_fail_barrier(path, err);
	if (restore_mode_at(&p->place, rel, now) == 0 &&
	    restore_mode_at(&p->place, rel, p->how->if_rev) == 0)
		return EXIT_OK;
	if (!compare_revisions(&p->place, p->how->if_rev, now, rel, &d))
		return EXIT_FAILED;
	if (d.n > 0)
		code = gov_complain(EXIT_CONFLICT, "%s: not restored, because it has changed since "
		    "revision %" PRIu64 "; preview the rollback again", path, p->how->if_rev);
	differences_fini(&d);
	return code;
}

static int
add_path(struct paths *p, const struct gov_args *args, unsigned i)
{
	const char *path = args->argv[i];
	struct gov_place place;
	int code = EXIT_FAILED;

	if (restore_find(args, path, &place) != EXIT_OK)
		return EXIT_FAILED;
	if (p->fd == -1) {
		p->fd = open(place.mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		if (p->fd == -1) {
			code = gov_fail_errno(place.mount, -errno);
			gov_place_fini(&place);
			return code;
		}
		p->place = place;
		gov_job_begin(&place, "restore");
		gov_job_step("searching the history");
	}
	if (strcmp(p->place.mount, place.mount) != 0)
		gov_fail("%s: not in the same mount as %s; run the command once for each "
		    "mount", path, args->argv[0]);
	else
		code = choose_target(p, path, &place.rel, &p->revs[i]);
	if (code == EXIT_OK && p->how->if_rev != 0)
		code = check_unchanged(p, path, place.rel);
	if (code == EXIT_OK)
		restore_add(&p->all, p->revs[i], slice_str(place.rel));
	p->rels[i] = place.rel;
	place.rel = NULL;
	if (i > 0)
		gov_place_fini(&place);
	else
		p->place.rel = NULL;
	return code;
}

static int
explain_refusal(const struct gov_args *args, const struct paths *p, const struct govfs_restore *r)
{
	const char *what = p->n_revs > 0 ? "the restore is incomplete" :
	    args->argc == 1		  ? args->argv[0] : "nothing was changed";

	if (*r->why == '\0')
		return gov_fail_errno(what, r->err);
	if (r->err == -E2BIG && !p->how->parts)
		return gov_fail("%s: %s, or use 'gov restore --parts' to restore in several "
		    "revisions",
		    what, r->why);
	gov_fail("%s: %s", what, r->why);
	return r->err == -ENODATA ? EXIT_TRIMMED :
	    r->err == -EEXIST || (r->err == -ESTALE && p->how->if_rev != 0) ? EXIT_CONFLICT :
	    EXIT_FAILED;
}

static void
print_restored(const struct gov_args *args, const struct paths *p)
{
	for (int i = 0; i < args->argc; i++) {
		json_t *obj = args->json ? json_object() : NULL;

		if (obj == NULL) {
			printf("%s: %s as it was at revision %" PRIu64, args->argv[i],
			    p->rev == 0 ? "is" : "now", p->revs[i]);
			if (p->n_revs > 1)
				printf(", by %u revisions", p->n_revs);
			putchar('\n');
			continue;
		}
		gov_json_set_path(obj, args->argv[i]);
		json_object_set_new(obj, "was", json_integer((json_int_t)p->revs[i]));
		json_object_set_new(obj, "rev", json_integer((json_int_t)p->rev));
		gov_print_json(obj);
	}
}

/* What a later gov restore needs in order to do exactly what the dry run showed. */
static json_t *
pin_json(const char *rel, uint64_t to, uint64_t now)
{
	json_t *pin = json_pack("{s:I, s:I}", "to", (json_int_t)to, "if_rev", (json_int_t)now);

	gov_json_set_path(pin, rel);
	return json_pack("{s:o}", "restore", pin);
}

/* From what is there to what was. */
static int
show_restore(const struct gov_args *args, const struct paths *p)
{
	struct differences d;
	int code = EXIT_OK;
	uint64_t now;

	if (gov_barrier(p->place.mount, &now) != 0)
		return gov_fail("%s: cannot read the latest revision; run 'gov status' for details",
		    p->place.mount);
	pager_begin();
	for (int i = 0; i < args->argc && code == EXIT_OK; i++) {
		if (!compare_revisions(&p->place, now, p->revs[i], p->rels[i], &d))
			return EXIT_FAILED;
		code = !args->json ? changes_print_diff(args, &p->place, &d) :
		    changes_print_json(&p->place, &d, pin_json(p->rels[i], p->revs[i], now));
		differences_fini(&d);
	}
	return code;
}

/* What comes of it is r->err. */
static void
submit_paths(struct paths *p, const struct buf *all, uint32_t flags, struct govfs_restore *r)
{
	*r = (struct govfs_restore){.flags = flags, .len = (uint32_t)all->len};
	memcpy(r->paths, all->ptr, all->len);
	/* Without a reason it was the host's session that has ended: in the next one it is
	 * the same command. */
	for (int i = 0; i < TRIES && (i == 0 || (r->err == -ESTALE && *r->why == '\0')); i++) {
		if (ioctl(p->fd, GOVFS_IOC_RESTORE, r) == -1)
			r->err = -errno;
	}
	if (r->err == 0 && r->rev != 0) {
		p->rev = r->rev;
		p->n_revs++;
	}
}

/* These, in their order, as many in one revision as it takes. */
static void
restore_each(struct paths *p, uint64_t rev, const char *const *names, size_t n,
    struct govfs_restore *r)
{
	size_t most = RESTORE_PATHS, i, total = n;
	struct buf all;

	buf_init(&all, sizeof(r->paths));
	while (n > 0 && r->err == 0) {
		gov_job_count(total - n, total);
		buf_reset(&all);
		for (i = 0; i < n && i < most &&
		    all.len + RESTORE_ITEM + strlen(names[i]) <= sizeof(r->paths); i++)
			restore_add(&all, rev, slice_str(names[i]));
		submit_paths(p, &all, RESTORE_ALONE, r);
		if (r->err == -E2BIG && i > 1) {
			r->err = 0;
			most = i / 2;
			continue;
		}
		names += i;
		n -= i;
	}
	buf_fini(&all);
}

static int
from_below(const void *a, const void *b)
{
	return strcmp(*(const char *const *)b, *(const char *const *)a);
}

/*
 * One after the other: what was there, what is there since, and then, from below, the
 * directories, whose times change with what is in them.  False: it has said why not.
 */
static bool
restore_parts(struct paths *p, unsigned i, struct govfs_restore *r)
{
	const char **was, **new, **dirs;
	size_t n_was = 0, n_new = 0, n_dirs = 0;
	struct differences d;
	uint64_t now;

	r->err = 0;
	if (gov_barrier(p->place.mount, &now) != 0) {
		gov_fail("%s: cannot read the latest revision; run 'gov status' for details",
		    p->place.mount);
		return false;
	}
	if (!compare_revisions(&p->place, now, p->revs[i], p->rels[i], &d))
		return false;
	was = calloc(3 * d.n + 1, sizeof(*was));
	if (was == NULL) {
		gov_fail("out of memory");
		differences_fini(&d);
		return false;
	}
	new = was + d.n;
	dirs = new + d.n;
	for (size_t k = 0; k < d.n; k++) {
		const struct difference *one = &d.at[k];

		if (one->is != NULL)
			was[n_was++] = one->path;
		if (one->is == NULL || one->from != NULL)
			new[n_new++] = one->is == NULL ? one->path : one->from;
		if (S_ISDIR(gov_int(one->is, "mode")))
			dirs[n_dirs++] = one->path;
	}
	qsort(new, n_new, sizeof(*new), from_below);
	qsort(dirs, n_dirs, sizeof(*dirs), from_below);
	gov_job_step("restoring files");
	restore_each(p, p->revs[i], was, n_was, r);
	gov_job_step("removing newer files");
	restore_each(p, p->revs[i], new, n_new, r);
	gov_job_step("restoring directory timestamps");
	restore_each(p, p->revs[i], dirs, n_dirs, r);
	free(was);
	differences_fini(&d);
	return true;
}

/* Returns false if the cluster (EOPNOTSUPP) or the daemon (EINVAL) is too old for the flag. */
static bool
submit_guarded(struct paths *p, unsigned n, struct govfs_restore *r)
{
	struct buf pairs;

	buf_init(&pairs, sizeof(r->paths));
	for (unsigned i = 0; i < n; i++) {
		restore_add(&pairs, p->how->if_rev, slice_str(p->rels[i]));
		restore_add(&pairs, p->revs[i], slice_str(p->rels[i]));
	}
	*r = (struct govfs_restore){.err = -E2BIG};
	if (buf_error(&pairs) == 0)
		submit_paths(p, &pairs, RESTORE_EXPECT, r);
	buf_fini(&pairs);
	return r->err != -EOPNOTSUPP && r->err != -EINVAL;
}

static int
propose_restore(const struct gov_args *args, const struct paths *p)
{
	char path[2 * LIMIT_PATH];

	snprintf(path, sizeof(path), "%s/%s", p->place.mount, p->rels[0]);
	return draft_from_past(args, path, p->revs[0]);
}

static int
restore_operands(const struct gov_args *args, struct paths *p)
{
	struct govfs_restore r;
	uint64_t shown;

	if (buf_error(&p->all) != 0)
		return gov_usage("too many paths; give their parent directory instead");
	gov_job_step("waiting for the commit");
	if (p->how->if_rev == 0 || !submit_guarded(p, (unsigned)args->argc, &r))
		submit_paths(p, &p->all, p->how->absent ? RESTORE_ABSENT : 0, &r);
	if (r.err == -E2BIG && p->how->parts) {
		for (unsigned i = 0; i < (unsigned)args->argc && (i == 0 || r.err == 0); i++) {
			if (!restore_parts(p, i, &r))
				return EXIT_FAILED;
		}
	}
	if (r.err == -EACCES && strcmp(r.why, RULES_UNAPPROVED) == 0 && args->argc == 1 &&
	    p->n_revs == 0 && !p->how->tries)
		return propose_restore(args, p);
	if (r.err != 0)
		return p->how->tries ? EXIT_FAILED : explain_refusal(args, p, &r);
	/* Who looks next, here, finds it. */
	(void)gov_barrier(p->place.mount, &shown);
	if (!p->how->tries)
		print_restored(args, p);
	return EXIT_OK;
}

int
restore_past(const struct gov_args *args, const struct restore_how *how)
{
	struct paths p = {.fd = -1, .how = how};
	int code = EXIT_OK;

	if (args->argc > RESTORE_PATHS)
		return gov_usage("too many paths; give their parent directory instead");
	buf_init(&p.all, sizeof(((struct govfs_restore *)NULL)->paths));
	for (int i = 0; i < args->argc && code == EXIT_OK; i++)
		code = add_path(&p, args, (unsigned)i);
	if (code == EXIT_OK)
		code = how->dry_run ? show_restore(args, &p) : restore_operands(args, &p);
	for (int i = 0; i < args->argc; i++)
		free(p.rels[i]);
	buf_fini(&p.all);
	gov_place_fini(&p.place);
	if (p.fd != -1)
		close(p.fd);
	return code;
}

/*
 * draft.c: a copy of a part of the tree, and its way back.
 */
#include "config.h"

#include "govhistory/draft.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/beneath.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/when.h"
#include "command/command.h"
#include "govhistory/govhistory.h"
#include "govhistory/proposal.h"

/* Others may be as fast as we are, but not for ever. */
enum { MERGES_MAX = 10 };

/* ---- its beginning ---- */

int
draft_populate(const struct tree_draft *d)
{
	const char *const argv[] = {"cp", "-a", "--", d->was, d->top, NULL};

	return d->mode == 0 || gov_run(NULL, argv) == 0 ? EXIT_OK :
	    gov_fail("%s: cannot make a working copy", d->path);
}

int
draft_read(const struct tree_draft *d, uint64_t rev, const char *path, struct stat *ret_st,
    struct buf *ret)
{
	int root = open(d->place.mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC), err;
	char at[2 * LIMIT_PATH];

	if (root == -1)
		return -errno;
	snprintf(at, sizeof(at), ".gov/rev/%" PRIu64 "/%s", rev, path);
	err = beneath_read(root, at, ret_st, ret);
	close(root);
	return err;
}

static bool
has_directory(const struct tree_draft *d)
{
	const char *slash = strrchr(d->place.rel, '/');
	char above[LIMIT_PATH] = "";
	struct stat st = {0};
	struct buf none = {0};

	if (slash != NULL)
		snprintf(above, sizeof(above), "%.*s", (int)(slash - d->place.rel), d->place.rel);
	(void)draft_read(d, d->since, above, &st, &none);
	return S_ISDIR(st.st_mode);
}

/*
 * What is there, and that it is the tree's: where somebody has put a link on the way, since
 * we looked for the mount, it would be anything of this host.  A revision never changes, so
 * that is asked once.
 */
static int
look_at_path(struct tree_draft *d)
{
	struct stat st = {0};
	struct buf target;
	int err, code = EXIT_OK;

	buf_init(&target, LIMIT_FILE_MAX);
	err = draft_read(d, d->since, d->place.rel, &st, &target);
	if (err == -ELOOP)
		code = gov_fail("%s: a component of the path was replaced by a symbolic link; "
		    "check the path and run the command again",
		    d->path);
	else if (S_ISLNK(st.st_mode))
		code = gov_usage("%s: is a symbolic link; use its target instead, %.*s", d->path,
		    (int)target.len, (const char *)target.ptr);
	else if (err == -ENOENT && !has_directory(d))
		code = gov_fail("%s: the parent directory does not exist", d->path);
	else if (err != 0 && err != -ENOENT && st.st_mode == 0)
		code = gov_fail_errno(d->path, err);
	d->mode = st.st_mode;
	buf_fini(&target);
	return code;
}

/* Nobody else can look into it, or put anything there. */
static int
make_draft_dir(struct tree_draft *d, const char *name)
{
	const char *tmp = getenv("TMPDIR");

	if (asprintf(&d->dir, "%s/gov-%.64s.XXXXXX", tmp != NULL ? tmp : "/tmp", name) == -1)
		d->dir = NULL;
	else if (mkdtemp(d->dir) == NULL) {
		gov_fail_errno(d->dir, -errno);
		free(d->dir);
		d->dir = NULL;
	}
	if (d->dir == NULL || asprintf(&d->top, "%s/%s", d->dir, name) == -1 ||
	    asprintf(&d->aside, "%s/%s", d->dir, strcmp(name, "aside") == 0 ? "beside" :
	    "aside") == -1 || asprintf(&d->was, "%s/.gov/rev/%" PRIu64 "/%s", d->place.mount,
	    d->since, d->place.rel) == -1)
		return EXIT_FAILED;
	return mkdir(d->aside, 0700) == 0 ? EXIT_OK : gov_fail_errno(d->aside, -errno);
}

int
draft_begin(const struct gov_args *args, const char *path, struct tree_draft *ret)
{
	struct tree_draft d = {.path = path};
	const char *name;
	int err, code;

	if (!gov_find(args, path, &d.place))
		return EXIT_FAILED;
	name = strrchr(d.place.rel, '/');
	name = name != NULL ? name + 1 : d.place.rel;
	err = gov_barrier(d.place.mount, &d.since);
	if (*name == '\0')
		code = gov_usage("%s: cannot change the whole mount at once; give a file or "
		    "subdirectory", path);
	else
		code = err == 0 ? look_at_path(&d) : gov_fail_barrier(path, err);
	if (code == EXIT_OK)
		code = make_draft_dir(&d, name);
	if (code != EXIT_OK)
		draft_fini(&d);
	else
		*ret = d;
	return code;
}

void
draft_fini(struct tree_draft *d)
{
	const char *const argv[] = {"rm", "-rf", "--", d->dir, NULL};

	if (d->dir != NULL)
		gov_run(NULL, argv);
	free(d->dir);
	free(d->top);
	free(d->aside);
	free(d->was);
	gov_place_fini(&d->place);
}

/* ---- its end ---- */

int
draft_parse_trial(const char *confirm, const char *lasts, struct draft_end *end)
{
	const char *text = confirm != NULL ? confirm : lasts;
	uint64_t seconds;

	if (text == NULL)
		return EXIT_OK;
	if (confirm != NULL && lasts != NULL)
		return gov_usage("--confirm and --for cannot be combined");
	if (!when_parse_span(text, LIMIT_TRIAL_S, &seconds))
		return gov_usage("--%s %s: expected a duration of up to a year, for example 90s, "
		    "10m, 2h or 7d",
		    confirm != NULL ? "confirm" : "for", text);
	end->trial_s = (uint32_t)seconds;
	end->temporary = confirm == NULL;
	return EXIT_OK;
}

static bool
wants_merge(const struct draft_end *end)
{
	char line[16];

	if (end->merge || !end->ask || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
		return end->merge;
	fprintf(stderr, "Merge your changes with theirs? [Y/n] ");
	return fgets(line, sizeof(line), stdin) != NULL && *line != 'n' && *line != 'N';
}

static int
run_check(const struct tree_draft *d, const struct draft_end *end)
{
	const char *const argv[] = {"sh", "-c", end->check, NULL};
	struct stat st;
	bool is_dir;
	int status;

	if (end->check == NULL)
		return EXIT_OK;
	gov_job_step("running the --check command");
	is_dir = stat(d->top, &st) == 0 && S_ISDIR(st.st_mode);
	status = gov_run(is_dir ? d->top : d->dir, argv);
	return status == 0 ? EXIT_OK : gov_fail("%s: nothing was changed: the --check command "
	    "exited with status %d", d->path, status);
}

/* An exit code; if all is well, this host shows it. */
static int
judge_published(const struct gov_args *args, const struct tree_draft *d, const struct submitted *s)
{
	const struct govfs_apply *a = &s->apply;
	uint64_t shown;

	if (a->err != 0 && *a->why == '\0')
		return gov_fail_errno(d->path, a->err);
	if (a->err != 0)
		return gov_fail("%s: nothing was changed: %s", d->path, a->why);
	if (s->proposed)
		return proposal_tell_made(args, d->path, a->rev);
	(void)gov_barrier(d->place.mount, &shown);
	return EXIT_OK;
}

static void
note_trial(const struct draft_end *end, uint64_t rev)
{
	if (end->trial_s != 0 && !end->temporary && rev != 0)
		gov_note("the change will be rolled back in %" PRIu32 " s unless you run: gov "
		    "confirm --rev %" PRIu64, end->trial_s, rev);
}

static int
print_published(const struct gov_args *args, const struct tree_draft *d,
    const struct draft_end *end, const struct submitted *s)
{
	const struct govfs_apply *a = &s->apply;
	int code = judge_published(args, d, s);

	if (code != EXIT_OK || end->quiet)
		return code;
	if (args->json)
		gov_print_json(json_pack("{s:I}", "rev", (json_int_t)a->rev));
	else if (a->rev != 0)
		printf("%s: changed in revision %" PRIu64 "\n", d->path, a->rev);
	fflush(stdout);
	note_trial(end, a->rev);
	return EXIT_OK;
}

int
draft_put(const struct gov_args *args, const char *path, struct slice content,
    const struct draft_end *end, uint64_t *ret_rev)
{
	struct apply_item item = {.what = APPLY_FILE, .content = content};
	struct tree_draft d = {.path = path};
	char *real = realpath(path, NULL); /* through a link at its end, as open(2) */
	bool found = gov_find(args, real != NULL ? real : path, &d.place);
	struct submitted s = {0};
	mode_t mask = umask(0);
	struct buf changes;
	int err, code;

	umask(mask);
	free(real);
	if (!found)
		return EXIT_FAILED;
	item.mode = 0666 & ~mask;
	item.path = slice_str(d.place.rel);
	buf_init(&changes, LIMIT_FILE_MAX);
	apply_add(&changes, &item);
	err = buf_error(&changes) != 0 ? -EFBIG :
	    changes_submit(d.place.mount, buf_slice(&changes), UINT64_MAX, end, &s);
	if (err == 0 && s.apply.err == -ESTALE) /* nothing is expected but its directory */
		err = -ENOENT;
	code = err != 0 ? gov_fail_errno(path, err) : judge_published(args, &d, &s);
	if (code == EXIT_OK)
		note_trial(end, s.apply.rev);
	*ret_rev = s.apply.rev;
	buf_fini(&changes);
	gov_place_fini(&d.place);
	return code;
}

/* Of a link that is new, or gone, diff(1) only complains. */
static int
show_draft(const struct tree_draft *d)
{
	const char *const argv[] = {"sh", "-c",
	    "diff -ruN --no-dereference -- \"$1\" \"$2\" 2> /dev/null", "sh", d->was, d->top, NULL};
	struct apply_item i;
	struct buf changes;
	struct reader r;

	buf_init(&changes, LIMIT_FILE_MAX);
	if (!draft_compare(d, &changes))
		return EXIT_FAILED;
	pager_begin();
	for (reader_init(&r, buf_slice(&changes)); apply_next(&r, &i) > 0;) {
		if (i.what == APPLY_LINK)
			printf("%.*s -> %.*s\n", (int)i.path.len, (const char *)i.path.ptr,
			    (int)i.content.len, (const char *)i.content.ptr);
	}
	buf_fini(&changes);
	return gov_run(NULL, argv) <= 2 ? EXIT_OK : EXIT_FAILED;
}

int
draft_publish(const struct gov_args *args, struct tree_draft *d, const struct draft_end *end)
{
	struct submitted s = {.apply.err = -ESTALE};
	uint64_t since = d->since, now;
	struct buf changes;
	int err, code = run_check(d, end);

	if (code != EXIT_OK || end->dry_run)
		return code != EXIT_OK ? code : args->json ? draft_print_json(d) : show_draft(d);
	buf_init(&changes, LIMIT_FILE_MAX);
	for (int i = 0; i < MERGES_MAX && code == EXIT_OK && s.apply.err == -ESTALE; i++) {
		buf_reset(&changes);
		if (!draft_compare(d, &changes)) {
			code = EXIT_FAILED;
		} else if (changes.len == 0) {
			if (args->json && !end->quiet)
				gov_print_json(json_pack("{s:i}", "rev", 0));
			else if (!end->quiet)
				printf("%s: nothing to change\n", d->path);
			break;
		} else if ((err = changes_submit(d->place.mount, buf_slice(&changes), since, end,
		    &s)) != 0) {
			code = gov_fail_errno(d->path, err);
		} else if (s.apply.err != -ESTALE) {
			code = print_published(args, d, end, &s);
		} else if (gov_barrier(d->place.mount, &now) != 0) {
			code = EXIT_FAILED;
		} else {
			code = draft_merge(d, buf_slice(&changes), now, false);
			if (wants_merge(end))
				code = draft_merge(d, buf_slice(&changes), now, true);
			since = now;
			if (code == EXIT_OK)
				code = run_check(d, end);
		}
	}
	buf_fini(&changes);
	return code;
}

int
draft_from_past(const struct gov_args *args, const char *path, uint64_t rev)
{
	char then[2 * LIMIT_PATH];
	struct stat st = {0};
	struct buf none = {0};
	struct tree_draft d, old;
	int err, code = draft_begin(args, path, &d);

	if (code != EXIT_OK)
		return code;
	err = draft_read(&d, rev, d.place.rel, &st, &none);
	snprintf(then, sizeof(then), "%s/.gov/rev/%" PRIu64 "/%s", d.place.mount, rev, d.place.rel);
	old = (struct tree_draft){.path = path, .top = d.top, .was = then, .mode = st.st_mode};
	code = st.st_mode != 0 || err == -ENOENT ? draft_populate(&old) : gov_fail_errno(path, err);
	if (code == EXIT_OK)
		code = draft_publish(args, &d, &(const struct draft_end){0});
	draft_fini(&d);
	return code;
}

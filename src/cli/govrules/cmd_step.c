/*
 * cmd_step.c: a command is run on all hosts that it concerns, or withdrawn.
 */
#include "config.h"

#include <sys/file.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/when.h"
#include "govrules/step.h"
#include "rules/rules.h"

enum {
	OPT_HOSTS, OPT_WITHIN, OPT_BATCH, OPT_AGAIN, OPT_WAIT, OPT_WITHDRAW, OPT_SERVE,
	OPT_PROGRAMS, OPT_MESSAGE,
};

#define WITHIN_DEFAULT "10m"

/* What this invocation has to do with the step. */
enum involvement { OBSERVED, AWAITED, ENDED_EARLIER };

static void
print_step(const struct gov_args *args, const struct step *s, bool with_hosts,
    enum involvement how)
{
	const char *outcome = *s->outcome != '\0' ? s->outcome : "open";
	json_t *all = json_object(), *skipped = json_array(), *host, *o;
	char said[2 * STEP_LINE], *second;
	size_t i;

	json_array_extend(skipped, json_object_get(s->what, "skipped"));
	if (!args->json && how == ENDED_EARLIER && !step_is_withdrawn(s)) {
		gov_print("%s: not run again", s->name);
		with_hosts = false;
	} else if (!args->json) {
		gov_print("%s: %s", s->name, outcome);
	}
	json_array_foreach(json_object_get(s->what, "hosts"), i, host) {
		const char *name = json_is_string(host) ? json_string_value(host) : "?";

		step_on(s, name, said);
		if (step_finished_without(s, name)) {
			json_array_append(skipped, host);
			if (*said == '\0' || strcmp(said, "running") == 0)
				snprintf(said, sizeof(said), "skipped");
		}
		if ((second = strchr(said, '\n')) != NULL)
			*second++ = '\0';
		o = json_object();
		json_set_text(o, "is", *said != '\0' ? said : "missing");
		if (second != NULL)
			json_set_text(o, "then", second);
		if (!args->json && with_hosts)
			gov_print("    %-12s %s%s%s", name, gov_str(o, "is"),
			    second != NULL ? "; " : "", gov_str(o, "then"));
		json_object_set_new(all, name, o);
	}
	if (args->json)
		gov_print_json(json_pack("{s:o, s:o, s:O, s:O, s:o*, s:O*}", "name",
		    json_of_text(slice_str(s->name)), "outcome", json_of_text(slice_str(outcome)),
		    "command", json_object_get(s->what, "command"), "hosts", all,
		    "ran", how == OBSERVED ? NULL : json_boolean(how == AWAITED),
		    "skipped_hosts", json_array_size(skipped) > 0 ? skipped : NULL));
	if (how != OBSERVED)
		hosts_note_skipped(s->name, skipped);
	json_decref(skipped);
	json_decref(all);
}

static int
list_steps(const struct gov_args *args, const struct gov_place *place)
{
	struct dirent **names = NULL;
	int dir = steps_open(place);
	int n = dir < 0 ? 0 : scandirat(dir, ".", &names, NULL, versionsort);
	struct step s;

	for (int i = 0; i < n; i++) {
		if (*names[i]->d_name != '.' && step_open(place, names[i]->d_name, &s) == 0) {
			print_step(args, &s, false, OBSERVED);
			step_close(&s);
		}
		free(names[i]);
	}
	free(names);
	if (dir >= 0)
		close(dir);
	return dir >= 0 || dir == -ENOENT ? EXIT_OK : gov_fail_errno("steps", dir);
}

static json_t *
hosts_concerned(const struct gov_place *place, const char *list)
{
	struct buf selector;
	json_t *hosts;

	buf_init(&selector, 2 * LIMIT_PATH);
	for (size_t len; *list != '\0'; list += len + (list[len] != '\0')) {
		len = strcspn(list, ",");
		hosts_selector(list, len, &selector);
	}
	buf_u8(&selector, 0);
	hosts = hosts_selected(place->mount, buf_error(&selector) == 0 ? (char *)selector.ptr : "");
	buf_fini(&selector);
	return hosts;
}

static void
describe_disposable(const struct gov_place *place, json_t *what)
{
	json_t *hosts = json_object_get(what, "hosts"), *all = hosts_disposable(place);
	json_t *skipped = hosts_take_departed(hosts, all), *disposable = json_object(), *host;
	size_t i;

	json_array_foreach(hosts, i, host) {
		if (json_object_get(all, json_string_value(host)) != NULL)
			json_object_set_new(disposable, json_string_value(host), json_true());
	}
	if (json_object_size(disposable) > 0)
		json_object_set(what, "disposable", disposable);
	if (json_array_size(skipped) > 0)
		json_object_set(what, "skipped", skipped);
	json_decref(disposable);
	json_decref(skipped);
	json_decref(all);
}

/* An exit code. */
static int
describe_step(const struct gov_args *args, const struct gov_place *place, json_t *ret)
{
	const char *within = args->value[OPT_WITHIN] != NULL ? args->value[OPT_WITHIN] :
	    WITHIN_DEFAULT;
	json_t *command = json_array();
	uint64_t seconds, batch = 0, now_s = step_now_s(place);

	json_object_set_new(ret, "command", command);
	if (args->value[OPT_HOSTS] == NULL)
		return gov_usage("--hosts is required: a label (db, zone=a), host=NAME or all");
	if (!when_parse_span(within, LIMIT_TRIAL_S, &seconds))
		return gov_usage("--within %s: expected a duration, for example 90s, 10m or 2h",
		    within);
	if (args->value[OPT_BATCH] != NULL &&
	    (!gov_parse_rev(args->value[OPT_BATCH], &batch) || batch == 0 || batch > INT_MAX))
		return gov_usage("--batch %s: expected a number of hosts, at least 1",
		    args->value[OPT_BATCH]);
	if (batch != 0)
		json_set_number(ret, "batch", batch);
	if (!rule_is_program(slice_str(args->argv[1])))
		return gov_usage("%s: expected the name of a program in /etc/govfs/steps, without "
		    "a directory",
		    args->argv[1]);
	for (int i = 1; i < args->argc; i++) {
		if (json_array_append_new(command, json_string(args->argv[i])) != 0)
			return gov_usage("step arguments must be valid UTF-8");
	}
	json_object_set_new(ret, "hosts", hosts_concerned(place, args->value[OPT_HOSTS]));
	if (json_array_size(json_object_get(ret, "hosts")) == 0)
		return gov_fail("--hosts %s: no host has that label; labels are set in each host's "
		    "govfs.conf", args->value[OPT_HOSTS]);
	describe_disposable(place, ret);
	if (json_array_size(json_object_get(ret, "hosts")) == 0)
		return gov_fail("--hosts %s: only disposable hosts that are offline have that "
		    "label; see 'gov members'", args->value[OPT_HOSTS]);
	/* Runners compare descriptions to tell two runs of one command apart. */
	json_set_number(ret, "id", clock_now_ns());
	json_set_text(ret, "by", gov_person());
	json_set_number(ret, "since_s", now_s);
	json_set_number(ret, "until_s", now_s + seconds);
	return now_s != 0 ? EXIT_OK : gov_no_answer(place->mount);
}

static int
write_description(int dir, const json_t *what)
{
	json_t *stored = json_deep_copy(what);
	int err;

	if (gov_int(what, "batch") != 0) {
		json_object_set(stored, STEP_BATCHED_COMMAND, json_object_get(what, "command"));
		json_object_del(stored, "command");
	}
	err = note_write_json(dir, "step", stored);
	json_decref(stored);
	return err;
}

static void
remove_step(const char *path)
{
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *list = dir == -1 ? NULL : fdopendir(dir);
	const struct dirent *d;

	if (list == NULL)
		return;
	while ((d = readdir(list)) != NULL)
		(void)unlinkat(dir, d->d_name, 0);
	closedir(list);
	(void)rmdir(path);
}

/* Hosts find all of it or nothing.  -EEXIST: there is one of that name. */
static int
publish_step(const struct gov_place *place, const char *name, const json_t *what, unsigned how)
{
	char temp[PATH_MAX], path[PATH_MAX];
	int dir, err;

	snprintf(path, sizeof(path), "%s/steps", place->mount);
	(void)mkdir(path, 0755);
	snprintf(temp, sizeof(temp), "%s/steps/.XXXXXX", place->mount);
	snprintf(path, sizeof(path), "%s/steps/%s", place->mount, name);
	if (mkdtemp(temp) == NULL)
		return errno == ENOENT ? -EACCES : -errno;
	dir = open(temp, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	err = dir == -1 || fchmod(dir, 0755) == -1 ? -errno : write_description(dir, what);
	if (err == 0 && renameat2(AT_FDCWD, temp, AT_FDCWD, path, how) == -1)
		err = -errno;
	if (err != 0 ? err != -ETIMEDOUT : how == RENAME_EXCHANGE)
		remove_step(temp);
	close(dir);
	return err;
}

/* An exit code.  Replacing an active step would lose its results, or its undo. */
static int
require_ended(struct step *s)
{
	const json_t *host;
	size_t i;

	if (!step_settle(s))
		return gov_complain(EXIT_CONFLICT, "%s: the previous run has not ended; wait for "
		    "it with --wait, or cancel it with --withdraw", s->name);
	json_array_foreach(json_object_get(s->what, "hosts"), i, host) {
		if (json_is_string(host) && step_awaits_undo(s, json_string_value(host)) &&
		    !step_has_departed(s, json_string_value(host)))
			return gov_complain(EXIT_CONFLICT, "%s: host %s has not yet undone the "
			    "previous run; try again later, or choose another name", s->name,
			    json_string_value(host));
	}
	return EXIT_OK;
}

/* An exit code.  The lock lets only one of several concurrent commands replace the old run. */
static int
replace_step(struct step *old, const json_t *what)
{
	int code = require_ended(old), lock, err;
	struct step now = {.dir = -1};

	if (code != EXIT_OK)
		return code;
	lock = openat(old->dir, "step", O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	err = lock == -1 || flock(lock, LOCK_EX | LOCK_NB) != 0 ? -errno :
	    step_open(old->place, old->name, &now);
	if (err == 0)
		err = !json_equal(now.what, old->what) ? -EAGAIN :
		    publish_step(old->place, old->name, what, RENAME_EXCHANGE);
	step_close(&now);
	if (lock != -1)
		close(lock);
	if (err == -EAGAIN || err == -ENOENT)
		return gov_complain(EXIT_CONFLICT, "%s: another command is starting this step; "
		    "wait for it with --wait", old->name);
	return err != 0 ? gov_fail_errno(old->name, err) : EXIT_OK;
}

/* An exit code.  A script may be run twice, but the existing step must cover all its work. */
static int
join_step(struct step *s, const json_t *what, enum involvement *ret)
{
	const time_t since = (time_t)gov_int(s->what, "since_s");
	const json_t *host;
	char date[64] = "";
	struct tm tm;
	size_t i;

	if (!json_equal(json_object_get(s->what, "command"), json_object_get(what, "command")))
		return gov_complain(EXIT_CONFLICT, "%s: a step with this name already exists and "
		    "runs a different command; choose another name, or use --again", s->name);
	json_array_foreach(json_object_get(what, "hosts"), i, host) {
		if (!list_has(json_object_get(s->what, "hosts"), json_string_value(host)) ||
		    step_finished_without(s, json_string_value(host)))
			return gov_complain(EXIT_CONFLICT, "%s: a step with this name already "
			    "exists and does not include host %s; choose another name, or use "
			    "--again", s->name, json_string_value(host));
	}
	if (step_settle(s))
		*ret = ENDED_EARLIER;
	if (localtime_r(&since, &tm) != NULL)
		strftime(date, sizeof(date), "%F %T %Z", &tm);
	gov_note("%s: %s started this step at %s, and %s", s->name, gov_str(s->what, "by"), date,
	    *ret == AWAITED ? "it is still running; waiting for that run" :
	    "it has already ended; nothing was run now.  Use --again to repeat it");
	return EXIT_OK;
}

static int
begin_step(const struct gov_args *args, const struct gov_place *place, enum involvement *ret)
{
	const char *name = args->argv[0];
	json_t *what = json_object();
	int code = describe_step(args, place, what);
	int err = code == EXIT_OK ? publish_step(place, name, what, RENAME_NOREPLACE) : 0;
	uint64_t shown;
	struct step s;

	*ret = AWAITED;
	(void)gov_barrier(place->mount, &shown);
	if ((err == -EEXIST || err == -ETIMEDOUT) && step_open(place, name, &s) == 0) {
		if (gov_int(s.what, "id") != gov_int(what, "id"))
			code = args->value[OPT_AGAIN] != NULL ? replace_step(&s, what) :
			    join_step(&s, what, ret);
		step_close(&s);
	} else if (err != 0) {
		code = gov_fail_errno("steps", err);
	}
	json_decref(what);
	return code;
}

/* Opened anew each time: this host's daemon may be restarted meanwhile, too.  -EAGAIN: wait. */
static int
look_at_step(struct step_events *events, const char *name, struct step *ret)
{
	const struct gov_place *place = events->place;
	uint64_t shown;
	int err;

	step_events_watch_list(events);
	err = step_open(place, name, ret);
	if (err == -ENOENT)
		err = gov_barrier(place->mount, &shown) == 0 ? step_open(place, name, ret) : -EIO;
	if (err == -ENOENT || err == -EBADMSG || err == -EACCES || err == -ENOTDIR)
		return err;
	if (err == 0) {
		step_events_watch(events, ret);
		if (step_settle(ret))
			return 0;
	}
	if (err != 0 || ret->overdue)
		step_events_retry(events);
	step_close(ret);
	return -EAGAIN;
}

static int
await_step(const struct gov_place *place, const char *name, struct step *ret)
{
	struct step_events events;
	int err;

	step_events_init(&events, place);
	while ((err = look_at_step(&events, name, ret)) == -EAGAIN)
		step_events_wait(&events);
	step_events_fini(&events);
	return err;
}

static int
one_step(const struct gov_args *args, const struct gov_place *place)
{
	const char *name = args->argv[0];
	bool withdraws = args->value[OPT_WITHDRAW] != NULL;
	bool waits = args->argc > 1 || args->value[OPT_WAIT] != NULL;
	enum involvement how = OBSERVED;
	int code = args->argc > 1 ? begin_step(args, place, &how) : EXIT_OK, err;
	char why[80];
	struct step s;

	if (code != EXIT_OK)
		return code;
	err = waits ? await_step(place, name, &s) : step_open(place, name, &s);
	if (err != 0)
		return gov_fail("%s: %s", name, err == -ENOENT || err == -EBADMSG ?
		    "there is no such step; run 'gov step' to list the jobs" : strerror(-err));
	snprintf(why, sizeof(why), "by %s", gov_person());
	if (withdraws && (err = step_withdraw(&s, why)) != 0)
		code = gov_fail_errno(name, err);
	else if (withdraws ? !step_is_withdrawn(&s) : waits && step_is_withdrawn(&s))
		code = EXIT_FAILED;
	print_step(args, &s, true, how);
	if (code != EXIT_OK && strstr(s.outcome, "in time") != NULL)
		gov_note("check that the missing hosts are up and have run: systemctl enable --now "
		    "govfs-steps");
	step_close(&s);
	return code;
}

static int
step_run(const struct gov_args *args)
{
	const char *programs = args->value[OPT_PROGRAMS];
	bool serves = args->value[OPT_SERVE] != NULL;
	struct gov_place place;
	uint64_t shown;
	int code;

	if (serves && args->argc > 0)
		return gov_misuse("step: --serve takes no operands");
	if (args->value[OPT_HOSTS] != NULL && args->argc < 2)
		return gov_misuse("step: --hosts requires a job name and a program");
	if ((args->value[OPT_BATCH] != NULL || args->value[OPT_AGAIN] != NULL) && args->argc < 2)
		return gov_misuse("step: --batch and --again require a job name and a program");
	if (args->value[OPT_WITHDRAW] != NULL && args->argc != 1)
		return gov_misuse("step: --withdraw requires exactly one job name");
	if (args->argc > 0 && !rule_is_program(slice_str(args->argv[0])))
		return gov_usage("%s: a step name must be at most %d letters, digits, '_', '.' or "
		    "'-'",
		    args->argv[0], LIMIT_PROGRAM_NAME);
	if (programs != NULL && *programs != '/')
		return gov_usage("--programs %s: expected an absolute path", programs);
	if (!gov_find_mount(args, &place))
		return EXIT_FAILED;
	(void)gov_barrier(place.mount, &shown);
	code = serves ? steps_serve(&place, programs != NULL ? programs : "/etc/govfs/steps") :
	    args->argc == 0 ? list_steps(args, &place) : one_step(args, &place);
	gov_place_fini(&place);
	return code;
}

const struct cmd cmd_step = {
	.name = "step",
	.args = "[NAME [-- PROGRAM ARGUMENT...]]",
	.help = "run a job on selected hosts, or show the progress of jobs",
	.example = "gov step --hosts db migrate-42 -- migrate --to 42",
	.max_args = -1,
	.program_operand = 2,
	.options = {
		[OPT_HOSTS] = { 0, "hosts", "LABELS",
		    "run on the hosts with any of these comma-separated labels, for example "
		    "db, zone=a, host=NAME or all" },
		[OPT_WITHIN] = { 0, "within", "DURATION",
		    "cancel the job if it has not finished after this time (default: "
		    WITHIN_DEFAULT ")" },
		[OPT_BATCH] = { 0, "batch", "N",
		    "run on at most N hosts at a time, in name order (default: all at once)" },
		[OPT_AGAIN] = { 0, "again", NULL,
		    "run the job even if a job with this name has already ended" },
		[OPT_WAIT] = { 'w', "wait", NULL, "wait for the existing job NAME to end" },
		[OPT_WITHDRAW] = { 0, "withdraw", NULL, "cancel the unfinished job NAME" },
		[OPT_SERVE] = { 0, "serve", NULL,
		    "run the jobs addressed to this host until stopped (used by "
		    "govfs-steps.service)" },
		[OPT_PROGRAMS] = { 0, "programs", "DIR",
		    "with --serve: directory of job programs (default: /etc/govfs/steps)" },
		[OPT_MESSAGE] = GOV_OPTION_MESSAGE,
	},
	.aliases = { { "timeout", OPT_WITHIN }, { "cancel", OPT_WITHDRAW } },
	.run = step_run,
};

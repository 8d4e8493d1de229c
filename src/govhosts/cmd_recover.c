/*
 * cmd_recover.c: a majority is lost for good: a new cluster begins with this host's tree.
 *
 * By a backup of it, as for a new cluster: nothing of the old one's log or identity is
 * used again, so its other hosts can't come back into this one by accident.
 */
#include "config.h"

#include "govhosts/govhosts.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/conf.h"

static int	recover_run(const struct gov_args *);
static bool	is_confirmed(const json_t *st, bool yes);
static int	run_gov(const char *verb, const char *a, const char *b, const char *state);
static int	forget_cluster(const char *conf);

enum { OPT_THIS, OPT_YES };

const struct cmd cmd_recover = {
	.name = "recover",
	.args = "--from-this-host",
	.help = "most hosts are lost for good: go on with this one's tree",
	.max_args = 0,
	.options = {
		[OPT_THIS] = { 0, "from-this-host", NULL, "its tree is the one to keep" },
		[OPT_YES] = { 'y', "yes", NULL, "don't ask" },
	},
	.run = recover_run,
};

static int
recover_run(const struct gov_args *args)
{
	const char *state = args->state != NULL ? args->state : GOV_STATE_DEFAULT;
	char tar[PATH_MAX], conf[PATH_MAX], old[PATH_MAX];
	struct gov_place place;
	json_t *st;
	pid_t pid;
	int code;

	if (args->value[OPT_THIS] == NULL)
		return gov_usage("gov recover --from-this-host: on the host whose tree is to "
		    "be kept");
	if (!gov_find(args, NULL, &place))
		return EXIT_FAILED;
	st = gov_request(&place, json_pack("{s:s}", "request", "status"));
	pid = host_pid(place.control);
	gov_place_fini(&place);
	if (st == NULL || pid <= 0)
		return EXIT_FAILED;
	if (!is_confirmed(st, args->value[OPT_YES] != NULL)) {
		json_decref(st);
		return EXIT_FAILED;
	}
	snprintf(conf, sizeof(conf), "%s", *gov_str(st, "config") != '\0' ?
	    gov_str(st, "config") : CONF_DEFAULT_PATH);
	json_decref(st);
	snprintf(tar, sizeof(tar), "%s.recover", state);
	code = run_gov("backup", "--history", tar, state);
	if (code == EXIT_OK)
		code = host_end(state, pid);
	if (code == EXIT_OK)
		code = host_put_aside(state, old);
	if (code == EXIT_OK)
		code = forget_cluster(conf);
	if (code == EXIT_OK)
		code = run_gov("init", "--from", tar, state);
	if (code != EXIT_OK)
		return code;
	printf("a new cluster has this host's tree, which is in %s, too; what was there "
	    "before is in %s.  %s; then gov invite here, and gov join on the others, when "
	    "their state directories are moved away\n", tar, old, gov_start_host(state) ?
	    "It runs" : "Start govfsd");
	return EXIT_OK;
}

static bool
is_confirmed(const json_t *st, bool yes)
{
	char answer[16] = "";

	if (strcmp(gov_str(st, "health"), "ok") == 0 ||
	    strcmp(gov_str(st, "health"), "lagging") == 0) {
		(void)gov_fail("this cluster has a majority: gov member remove takes a host "
		    "out that is lost");
		return false;
	}
	fprintf(stderr, "%lld of %lld voters are heard.  If the others are lost for good, a "
	    "new cluster\nbegins with what this host has: revision %lld.  What was changed "
	    "later elsewhere is lost.\n", gov_int(st, "alive"), gov_int(st, "voters"),
	    gov_int(st, "rev"));
	if (yes)
		return true;
	fputs("Go on?  yes or no: ", stderr);
	if (fgets(answer, sizeof(answer), stdin) != NULL && strcmp(answer, "yes\n") == 0)
		return true;
	(void)gov_fail("nothing was changed");
	return false;
}

/* Another gov, with that state directory. */
static int
run_gov(const char *verb, const char *a, const char *b, const char *state)
{
	const char *const argv[] = { "/proc/self/exe", verb, "--state", state, a, b, NULL };
	int status = gov_run(NULL, argv);

	if (status < 0)
		return gov_fail("gov %s: %s", verb, strerror(-status));
	return status == 0 ? EXIT_OK : EXIT_FAILED;
}

/* What names the old cluster and its hosts becomes a comment. */
static int
forget_cluster(const char *conf)
{
	FILE *from = fopen(conf, "re"), *to;
	char path[PATH_MAX + 8], line[1024], section[32] = "";
	bool fine;

	if (from == NULL)
		return errno == ENOENT ? EXIT_OK : gov_fail("%s: %s", conf, strerror(errno));
	snprintf(path, sizeof(path), "%s.new", conf);
	to = fopen(path, "we");
	while (to != NULL && fgets(line, sizeof(line), from) != NULL) {
		const char *word = line + strspn(line, " \t");

		if (*word == '[')
			snprintf(section, sizeof(section), "%.*s", (int)strcspn(word, "]"),
			    word);
		if (strcmp(section, "[members") == 0 || (strcmp(section, "[cluster") == 0 &&
		    strncmp(word, "id", 2) == 0 && strchr(" \t=", word[2]) != NULL))
			fputs("# ", to);
		fputs(line, to);
	}
	fine = to != NULL && ferror(from) == 0 && fflush(to) == 0 && fsync(fileno(to)) == 0;
	fine = to != NULL && fclose(to) == 0 && fine;
	fclose(from);
	return fine && rename(path, conf) == 0 ? EXIT_OK :
	    gov_fail("%s: %s", path, strerror(errno));
}

/*
 * cmd_why.c: why the last operation on a path failed, in one sentence.
 *
 * What modes refuse the kernel refuses itself, and asks no daemon: for that we look at
 * them, as the caller would be judged now.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "gov/gov.h"

static int	why_run(const struct gov_args *);
static json_t  *ask_why(const struct gov_args *, const char *path);
static bool	is_known(const json_t *);
static json_t  *find_refusal(const struct gov_place *, bool *ret_closed);
static json_t  *refusal_there(char *path);
static json_t  *tell_refusal(const char *path, const char *what);

const struct cmd cmd_why = {
	.name = "why",
	.args = "PATH",
	.help = "explain why the last operation on a path failed on this host",
	.example = "gov why /gov/config/app.json",
	.min_args = 1,
	.max_args = 1,
	.run = why_run,
};

static int
why_run(const struct gov_args *args)
{
	const char *path = args->argv[0], *modes;
	json_t *reply = ask_why(args, path);
	char when[32] = "";
	struct tm tm;
	time_t at;
	int code;

	if (reply == NULL)
		return EXIT_FAILED;
	modes = json_string_value(json_object_get(reply, "modes"));
	code = is_known(reply) || modes != NULL ? EXIT_OK : EXIT_FAILED;
	if (args->json) {
		gov_print_json(reply);
		return code;
	}
	if (!is_known(reply)) {
		gov_print("%s: this host has no record of a failed operation on this path", path);
	} else {
		at = gov_int(reply, "at_ns") / 1000000000;
		if (localtime_r(&at, &tm) != NULL)
			strftime(when, sizeof(when), "%F %T", &tm);
		gov_print("%s: %s: %s (%s)", path, gov_str(reply, "meaning"),
		    gov_str(reply, "text"), when);
		if (json_object_get(reply, "remedy") != NULL)
			gov_print("    %s", gov_str(reply, "remedy"));
	}
	if (modes != NULL)
		gov_print("%s", modes);
	if (code != EXIT_OK || json_object_get(reply, "remedy") != NULL)
		gov_name_manual();
	json_decref(reply);
	return code;
}

void
gov_name_manual(void)
{
	fflush(stdout);
	gov_note("see TROUBLESHOOTING in govfs(7): man govfs");
}

int
gov_fail_why(const struct gov_args *args, const char *path, int err)
{
	int code = gov_fail_errno(path, err);
	json_t *reply = ask_why(args, path);

	/* What failed there before, in another way, is no reason for this. */
	if (is_known(reply) &&
	    strcmp(gov_str(reply, "error"), strerrorname_np(-err)) == 0)
		gov_fail("%s", gov_str(reply, "text"));
	else if (err == -EACCES && json_object_get(reply, "modes") != NULL)
		gov_fail("%s", gov_str(reply, "modes"));
	json_decref(reply);
	return code;
}

/* NULL: that failed, which has been said. */
static json_t *
ask_why(const struct gov_args *args, const char *path)
{
	struct gov_place place;
	json_t *request, *reply = NULL, *modes;
	bool closed = false;

	if (!gov_find(args, path, &place))
		return NULL;
	modes = find_refusal(&place, &closed);
	request = json_pack("{s:s, s:s}", "request", "why", "path", place.rel);
	if (closed) { /* nor would the daemon tell him of what lies there */
		json_decref(request);
		reply = json_pack("{s:b, s:b}", "ok", 1, "known", 0);
	} else if (request != NULL) {
		reply = gov_request(&place, request);
	} else {
		gov_fail("%s: the path must be valid UTF-8",
		    path);
	}
	if (modes != NULL && reply != NULL)
		json_object_set(reply, "modes", modes);
	json_decref(modes);
	gov_place_fini(&place);
	return reply;
}

static bool
is_known(const json_t *reply)
{
	return json_is_true(json_object_get(reply, "known"));
}

static bool
mode_lets(const char *path, int how)
{
	return faccessat(AT_FDCWD, path, how, AT_EACCESS) == 0 || errno != EACCES;
}

/* What refuses the caller on the way to the path (closed), or there; NULL: nothing. */
static json_t *
find_refusal(const struct gov_place *place, bool *ret_closed)
{
	char *path, *slash;
	json_t *ret = NULL;

	if (place->mount == NULL || place->rel == NULL ||
	    asprintf(&path, "%s/%s", place->mount, place->rel) == -1)
		return NULL;
	slash = path + strlen(place->mount);
	for (; ret == NULL && slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		if (!mode_lets(path, X_OK))
			ret = tell_refusal(path, "search this directory");
		*slash = '/';
	}
	*ret_closed = ret != NULL;
	if (ret == NULL)
		ret = refusal_there(path);
	free(path);
	return ret;
}

static json_t *
refusal_there(char *path)
{
	bool reads = mode_lets(path, R_OK), writes = mode_lets(path, W_OK);

	if (!reads || !writes)
		return tell_refusal(path, reads ? "write it" : writes ? "read it" :
		    "read or write it");
	*strrchr(path, '/') = '\0';
	return mode_lets(path, W_OK) ? NULL :
	    tell_refusal(path, "create, rename or remove entries in it");
}

/* A name, or the number where there is none. */
static const char *
name_or(const char *name, unsigned id, char to[64])
{
	if (name != NULL)
		snprintf(to, 64, "%s", name);
	else
		snprintf(to, 64, "%u", id);
	return to;
}

static const char *
user_name(uid_t uid, char to[64])
{
	const struct passwd *p = getpwuid(uid);

	return name_or(p != NULL ? p->pw_name : NULL, uid, to);
}

static json_t *
tell_refusal(const char *path, const char *what)
{
	char owner[64], group[64], caller[64];
	const struct group *g;
	struct stat st;

	if (stat(path, &st) == -1)
		return NULL;
	g = getgrgid(st.st_gid);
	return json_sprintf("%s belongs to %s and group %s, with mode %04o: "
	    "the user %s may not %s", path, user_name(st.st_uid, owner),
	    name_or(g != NULL ? g->gr_name : NULL, st.st_gid, group),
	    st.st_mode & 07777, user_name(geteuid(), caller), what);
}

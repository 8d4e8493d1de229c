/*
 * cmd_why.c: why the last operation on a path failed, in one sentence.
 *
 * What modes refuse the kernel refuses itself, and asks no daemon: for that we look at
 * them, as the caller would be judged now.
 */
#include "config.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "gov/files.h"
#include "gov/gov.h"

static int	why_run(const struct gov_args *);
static json_t  *explain_operand(const struct gov_args *, const char *path);
static json_t  *ask_why(const struct gov_place *);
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
	json_t *reply = explain_operand(args, path);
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

/* The likely cause, if govfsd names none. */
static enum refusal
refusal_of_write(const struct gov_place *place, int err)
{
	struct statvfs fs;

	if (err == -EROFS && statvfs(place->mount, &fs) == 0 && (fs.f_flag & ST_RDONLY) != 0)
		return REFUSAL_read_only_mount;
	if (err == -EINVAL)
		return REFUSAL_validation_failed;
	return err == -EBUSY ? REFUSAL_rollout_in_progress : refusal_of_errno(err);
}

int
gov_fail_write(const struct gov_place *place, const char *path, int err)
{
	enum refusal refusal = refusal_of_write(place, err);
	json_t *reply = refusal != REFUSAL_read_only_mount ? ask_why(place) : NULL;
	/* What failed there before, in another way, is no reason for this. */
	const bool is_reason = is_known(reply) &&
	    strcmp(gov_str(reply, "error"), strerrorname_np(-err)) == 0;
	const char *text = is_reason ? gov_str(reply, "text") :
	    err == -EACCES ? gov_str(reply, "modes") : "";

	if (is_reason && json_object_get(reply, "cause") != NULL)
		refusal = refusal_parse(gov_str(reply, "cause"));
	if (refusal == REFUSAL_read_only_mount)
		text = "use a writable mount";
	gov_json_note_refusal(refusal);
	gov_fail("%s: %s%s%s%s", path,
	    is_reason && err != -ETIMEDOUT ? "nothing was changed: " : "", strerror(-err),
	    *text != '\0' ? ": " : "", text);
	json_decref(reply);
	return refusal_info(refusal)->exit_status;
}

bool
gov_lacks_lock(const struct gov_place *place)
{
	json_t *reply = ask_why(place);
	const enum refusal cause = refusal_parse(gov_str(reply, "cause"));

	json_decref(reply);
	return cause == REFUSAL_lock_required || cause == REFUSAL_stale_fencing_token;
}

/* A write fails at a link's target, and a removal at the link.  The later one counts. */
static json_t *
explain_operand(const struct gov_args *args, const char *path)
{
	struct gov_place place, target;
	json_t *reply, *other;

	if (!gov_find(args, path, &place))
		return NULL;
	reply = ask_why(&place);
	if (reply != NULL && gov_link_target(args, &place, &target) > 0) {
		other = ask_why(&target);
		if (other != NULL && gov_int(other, "at_ns") >= gov_int(reply, "at_ns")) {
			json_decref(reply);
			reply = json_incref(other);
		}
		json_decref(other);
		gov_place_fini(&target);
	}
	gov_place_fini(&place);
	return reply;
}

/* NULL: that failed, which has been said. */
static json_t *
ask_why(const struct gov_place *place)
{
	bool closed = false;
	json_t *modes = find_refusal(place, &closed), *reply;

	if (closed) /* nor would the daemon tell him of what lies there */
		reply = json_pack("{s:b, s:b}", "ok", 1, "known", 0);
	else
		reply = gov_request(place, path_request("why", place->rel));
	if (modes != NULL && reply != NULL)
		json_object_set(reply, "modes", modes);
	json_decref(modes);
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

/*
 * whole.c: see whole.h.
 */
#include "config.h"

#include "gov/whole.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/file.h"
#include "base/when.h"
#include "bootstrap/bootstrap.h"
#include "fsck/fsck.h"

/* On a host that is cut off a backup is welcome, too: maybe there is no other.  But
 * nobody should believe that it is of today. */
bool
whole_catch_up(const struct gov_place *place)
{
	json_t *reply = NULL;
	int fd = gov_open(place, json_pack("{s:s}", "request", "barrier"), &reply);
	bool there = fd >= 0 && json_is_true(json_object_get(reply, "ok"));

	if (fd >= 0)
		close(fd);
	json_decref(reply);
	if (!there)
		gov_note("backing up this host's local data; other hosts may have newer changes");
	return there;
}

static int
copy_archive(const char *from, const char *to)
{
	int fd = open(from, O_RDONLY | O_CLOEXEC), err;

	if (fd == -1)
		return gov_fail("%s: %s", from, strerror(errno));
	err = outfile_copy(fd, to);
	close(fd);
	return err == 0 ? EXIT_OK : gov_fail("%s: %s", to, outfile_why(err));
}

/* The host makes a checkpoint now, and keeps it: that is the file. */
int
whole_make(const struct gov_args *args, const char *mount, const char *path, bool *ret_caught_up)
{
	char from[PATH_MAX];
	struct gov_place place;
	struct stat st;
	json_t *reply;
	int code = EXIT_FAILED;

	if (!gov_find(args, mount, &place))
		return EXIT_FAILED;
	*ret_caught_up = true; /* the parent has only its child's exit status to go by */
	if (gov_attend(&place, &code))
		return code;
	gov_job_begin(&place, "backup");
	gov_job_step("waiting for a checkpoint");
	*ret_caught_up = whole_catch_up(&place);
	reply = gov_request(&place, gov_checkpoint_request());
	if (reply != NULL) {
		snprintf(from, sizeof(from), "%.*s/checkpoints/%016llx",
		    (int)(strrchr(place.control, '/') - place.control), place.control,
		    (unsigned long long)gov_int(reply, "index"));
		gov_job_step("copying and verifying the checkpoint");
		code = copy_archive(from, path);
		gov_job_hide();
	}
	json_decref(reply);
	gov_place_fini(&place);
	/* What has gone to a pipe or a tape can't be read again. */
	if (code != EXIT_OK || outfile_is_stdout(path) ||
	    (stat(path, &st) == 0 && !S_ISREG(st.st_mode)))
		return code;
	return whole_verify(args, path);
}

static int
print_archive(const struct gov_args *args, const char *path, const struct fsck_archive *facts)
{
	struct stat st = { 0 };
	char text[WHEN_BYTES];

	(void)stat(path, &st);
	when_print(facts->time_s, text);
	if (args->json)
		gov_print_json(json_pack("{s:s, s:I, s:I, s:I, s:b}", "path", path, "rev",
		    (json_int_t)facts->rev, "seconds", (json_int_t)facts->time_s, "bytes",
		    (json_int_t)st.st_size, "history", 1));
	else
		printf("%s: revision %llu of %s with its history, %.1f MiB, whole\n", path,
		    (unsigned long long)facts->rev, text, (double)st.st_size / (1 << 20));
	return EXIT_OK;
}

int
whole_verify(const struct gov_args *args, const char *path)
{
	struct fsck_archive facts;
	char why[1024];

	if (fsck_archive(path, &facts, why, sizeof(why)) != 0)
		return gov_fail("%s", why);
	return print_archive(args, path, &facts);
}

int
whole_leave(const char *path, const char *state)
{
	struct fsck_archive facts;
	char to[PATH_MAX], why[1024];

	if (fsck_archive(path, &facts, why, sizeof(why)) != 0)
		return gov_fail("%s", why);
	snprintf(to, sizeof(to), "%s/" BOOTSTRAP_NAME, state);
	return copy_archive(path, to);
}

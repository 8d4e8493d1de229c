/*
 * outside.c: see outside.h.
 */
#include "config.h"

#include "govcommon/outside.h"

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/child.h"
#include "base/marks.h"
#include "govcommon/remote.h"

bool
outside_is_url(const char *text)
{
	size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789");

	return len > 0 && strncmp(text + len, "://", 3) == 0;
}

int
outside_run_into(const struct outside *o, int fd)
{
	const char *const options[][2] = {{"-c", o->conf}, {"--state", o->state},
	    {o->option, o->value}};
	char program[PATH_MAX];
	const char *argv[12] = {program}, **arg = argv + 1;
	int code;

	child_find("govfs-archive", program, sizeof(program));
	for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
		if (options[i][1] != NULL)
			arg = mempcpy(arg, options[i], sizeof(options[i]));
	}
	if (o->flag != NULL)
		*arg++ = o->flag;
	*arg++ = o->verb;
	*arg = o->url;
	code = gov_run_into(NULL, argv, fd);
	return code <= 128 && code >= 0 ? code :
	    gov_fail("%s: %s", program, code < 0 ? strerror(-code) : strsignal(code - 128));
}

int
outside_run(const struct outside *o)
{
	json_t *result;
	int fd, code;

	if (!gov_json_enabled())
		return outside_run_into(o, STDOUT_FILENO);
	fd = memfd_create("result", MFD_CLOEXEC);
	if (fd < 0)
		return gov_fail_errno("memfd_create", -errno);
	code = outside_run_into(o, fd);
	if (lseek(fd, 0, SEEK_SET) == 0 && (result = gov_read_json(fd)) != NULL)
		gov_print_json(result);
	close(fd);
	return code;
}

int
outside_ask(const struct outside *o, json_t **ret)
{
	int fd = memfd_create("answer", MFD_CLOEXEC);
	int code = fd < 0 ? gov_fail("out of memory") : outside_run_into(o, fd);

	if (code == EXIT_OK && (lseek(fd, 0, SEEK_SET) != 0 || (*ret = gov_read_json(fd)) == NULL))
		code = gov_fail("cannot parse the output of govfs-archive; check that it is the "
		    "same release as gov");
	if (fd >= 0)
		close(fd);
	return code;
}

int
outside_file(const struct outside *o, char ret_path[32])
{
	const char *tmp = getenv("TMPDIR");
	char name[PATH_MAX];
	int fd;

	snprintf(name, sizeof(name), "%s/gov.XXXXXX",
	    tmp != NULL && *tmp == '/' ? tmp : "/var/tmp");
	fd = mkostemp(name, O_CLOEXEC);
	if (fd < 0)
		return gov_fail("%s: %s; set TMPDIR to use another temporary directory",
		    name, strerror(errno));
	(void)unlink(name);
	snprintf(ret_path, 32, "/proc/self/fd/%d", fd);
	return outside_run_into(o, fd);
}

void
outside_of_host(const struct gov_place *place, char ret_state[PATH_MAX], struct outside *o)
{
	static char path[PATH_MAX];
	json_t *st;

	if (gov_is_remote()) /* the host's files are not on this machine */
		return;
	st = gov_try(place, json_pack("{s:s}", "request", "status"));
	snprintf(path, sizeof(path), "%s", gov_str(st, "config"));
	json_decref(st);
	o->conf = path[0] != '\0' ? path : NULL;
	snprintf(ret_state, PATH_MAX, "%.*s", (int)(strrchr(place->control, '/') - place->control),
	    place->control);
	o->state = ret_state;
}

int
outside_take_seed(const char *state)
{
	char seed[PATH_MAX], store[PATH_MAX];

	snprintf(seed, sizeof(seed), "%s/" SEED_NAME, state);
	snprintf(store, sizeof(store), "%s/store", state);
	return rename(seed, store) == 0 ? EXIT_OK : gov_fail("%s: %s", store, strerror(errno));
}

static int
remove_one(const char *path, const struct stat *st, int type, struct FTW *where)
{
	return remove(path);
}

void
outside_drop_seed(const char *state)
{
	char seed[PATH_MAX];

	snprintf(seed, sizeof(seed), "%s/" SEED_NAME, state);
	(void)nftw(seed, remove_one, 4, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

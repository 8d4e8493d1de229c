/*
 * cmd_join.c: make this host one of a cluster that has invited it.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/conf.h"
#include "govhosts/govhosts.h"
#include "invite/invite.h"
#include "invite/join.h"

static int	join_run(const struct gov_args *);

enum { OPT_CONF, OPT_NAME, OPT_LISTEN };

const struct cmd cmd_join = {
	.name = "join",
	.args = "CODE",
	.help = "make this host one of the cluster that gave the code",
	.min_args = 1,
	.max_args = 1,
	.options = {
		[OPT_CONF] = { 'c', "config", "FILE", "write this configuration" },
		[OPT_NAME] = { 0, "name", "NAME", "the host's name" },
		[OPT_LISTEN] = { 0, "listen", "ADDR:PORT",
		    "where the others find it" },
	},
	.run = join_run,
};

/*
 * The govfsd of a host that was removed, or is a copy of another one, still runs, and shows
 * what it had; so may one whose state directory was moved away.
 */
static int
put_old_aside(const char *state)
{
	char old[PATH_MAX], control[PATH_MAX + 8];
	const struct gov_place place = { .control = control };
	json_t *st = NULL;
	bool removed;
	int fd, code;

	snprintf(control, sizeof(control), "%s/control", state);
	if (access(control, F_OK) != 0) {
		(void)gov_stop_host(state);
		return EXIT_OK;
	}
	fd = gov_open(&place, json_pack("{s:s}", "request", "status"), &st);
	removed = fd >= 0 && json_is_true(json_object_get(st, "removed"));
	json_decref(st);
	if (fd >= 0)
		close(fd);
	if (!removed)
		return EXIT_OK;
	code = host_end(state, host_pid(control));
	if (code == EXIT_OK)
		code = host_put_aside(state, old);
	if (code == EXIT_OK)
		fprintf(stderr, "gov: what this host was before is in %s\n", old);
	return code;
}

static int
join_run(const struct gov_args *args)
{
	const struct join join = { .code = args->argv[0], .state = args->state,
	    .conf = args->value[OPT_CONF] == NULL && args->state == NULL ?
		CONF_DEFAULT_PATH : args->value[OPT_CONF],
	    .name = args->value[OPT_NAME], .listen = args->value[OPT_LISTEN] };
	char why[512] = "", member[17];
	struct joined joined;
	static struct conf there;
	struct invite invite;
	const char *state = args->state;
	bool runs;
	int err;

	if (state == NULL)
		state = conf_load(join.conf, &there, why, sizeof(why)) == 0 ? there.state :
		    GOV_STATE_DEFAULT;
	if (invite_parse(join.code, &invite) == 0 && put_old_aside(state) != EXIT_OK)
		return EXIT_FAILED;
	err = join_cluster(&join, &joined, why, sizeof(why));
	if (err == -EBADMSG)
		return gov_usage("%s", why);
	if (err != 0)
		return gov_fail("%s", why);
	if (joined.conf_was_there)
		fprintf(stderr, "gov: %s is kept as it is%s%s", join.conf,
		    joined.lacks[0] == '\0' ? "\n" : "; the other hosts have this in "
		    "[cluster], and this one needs it, too:\n", joined.lacks);
	runs = gov_start_host(joined.state);
	snprintf(member, sizeof(member), "%016" PRIx64, joined.id);
	if (args->json)
		gov_print_json(json_pack("{s:s, s:s, s:s, s:s}", "name", joined.name,
		    "address", joined.address, "id", member, "state", joined.state));
	else
		printf("%s is a host of the cluster, at %s%s\n", joined.name,
		    joined.address, runs ? ", and mounted" : "; start govfsd");
	return EXIT_OK;
}

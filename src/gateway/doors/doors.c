/*
 * doors.c: govfs-doors, which lets the clients of other stores at the tree.
 *
 * A program beside govfsd: what strangers send stays out of the process that carries the
 * mount, and they stay connected while that is replaced.  It begins as root, for its port, its
 * keys and the way to govfsd's socket, and is somebody else before anybody is heard.
 */
#include "config.h"

#include <sys/prctl.h>
#include <sys/stat.h>

#include <errno.h>
#include <getopt.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/inherit.h"
#include "base/log.h"
#include "doorway/wire.h"
#include "zk/zk.h"

/* The unit doesn't start it again after that. */
#define EXIT_MISCONFIGURED 2

static const char usage[] =
    "usage: govfs-doors [-c FILE] [--state DIR]\n"
    "Run the ZooKeeper gateway, as configured under [doors] in govfs.conf.\n"
    "  -c, --config FILE  configuration file (default: " CONF_DEFAULT_PATH ")\n"
    "      --state DIR    state directory of govfsd (default: from the configuration)\n"
    "  -h, --help         print this help and exit\n"
    "  -V, --version      print the version and exit\n";

static struct conf conf;
static char outside[LIMIT_PATH + 16]; /* of the directory with govfsd's socket */
static struct stat entered;	      /* as that was */

/* Returns only where there is something to do. */
static void
configure_doors(int argc, char **argv)
{
	static const struct option options[] = {
	    {"config", required_argument, NULL, 'c'},
	    {"state", required_argument, NULL, 's'},
	    {"help", no_argument, NULL, 'h'},
	    {"version", no_argument, NULL, 'V'},
	    {0},
	};
	const char *path = NULL, *state = NULL;
	char why[LIMIT_PATH + 256], resolved[LIMIT_PATH];
	int c;

	while ((c = getopt_long(argc, argv, "c:hV", options, NULL)) == 'c' || c == 's')
		*(c == 'c' ? &path : &state) = optarg;
	if (c == 'h' || c == 'V') {
		fputs(c == 'h' ? usage : "govfs-doors " PACKAGE_VERSION "\n", stdout);
		exit(0);
	}
	if (c != -1 || optind != argc) {
		fputs(usage, stderr);
		exit(EXIT_MISCONFIGURED);
	}
	if (conf_load(path, &conf, why, sizeof(why)) != 0) {
		log_error("doors: %s", why);
		exit(EXIT_MISCONFIGURED);
	}
	if (conf.zookeeper[0] == '\0') {
		log_error("doors: %s configures no gateway; add 'zookeeper = 2181' under [doors]",
		    path != NULL ? path : CONF_DEFAULT_PATH);
		exit(EXIT_MISCONFIGURED);
	}
	log_set_level(conf.log);
	state = state != NULL ? state : conf.state;
	snprintf(outside, sizeof(outside), "%s/" DOORWAY_OUTSIDE,
	    realpath(state, resolved) != NULL ? resolved : state);
}

/* Who has the same user can't follow it there: by its files in /proc, or as a debugger. */
static bool
enter_doorway(const struct passwd *user)
{
	if (stat(outside, &entered) != 0 || chdir(outside) != 0 || chdir(DOORWAY_INSIDE) != 0) {
		log_error("doors: cannot open %s: %s; %s", outside, strerror(errno),
		    errno == EACCES ? "start govfs-doors as root" :
		    "start govfsd of the same release first");
		return false;
	}
	if (setgroups(0, NULL) != 0 || setgid(user->pw_gid) != 0 || setuid(user->pw_uid) != 0 ||
	    prctl(PR_SET_DUMPABLE, 0) != 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
		log_error("doors: cannot switch to user %s: %s; start govfs-doors as root",
		    user->pw_name, strerror(errno));
		return false;
	}
	return true;
}

/* gov join and gov recover move a state aside: only root finds the way into the new one. */
static void
on_second(uv_timer_t *timer)
{
	struct stat st;

	if (stat(outside, &st) == 0 && (st.st_ino != entered.st_ino || st.st_dev != entered.st_dev))
		log_fatal("doors: the state directory was replaced; restart govfs-doors");
}

int
main(int argc, char **argv)
{
	uv_loop_t *loop = uv_default_loop();
	const struct passwd *user;
	uv_timer_t second;
	struct zk *zk;

	configure_doors(argc, argv);
	user = getpwnam(conf.doors_user);
	if (user == NULL) {
		log_error("doors: user %s does not exist; check 'user' under [doors] in govfs.conf",
		    conf.doors_user);
		return EXIT_MISCONFIGURED;
	}
	(void)signal(SIGPIPE, SIG_IGN);
	inherit_most_descriptors();
	zk = zk_open(loop, &conf);
	if (zk == NULL || !enter_doorway(user))
		return 1;
	zk_start(zk, DOORWAY_SOCKET);
	uv_timer_init(loop, &second);
	uv_timer_start(&second, on_second, 1000, 1000);
	return uv_run(loop, UV_RUN_DEFAULT);
}

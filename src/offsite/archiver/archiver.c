/*
 * archiver.c: how govfs-archive is called.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "base/marks.h"
#include "bucket/courier.h"
#include "store/store.h"

/* Who has typed a command waits so long for a store that is busy, or away. */
#define TYPED_PATIENCE_MS 15000

static const struct verb {
	const char *name;
	int (*run)(const struct call *);
} verbs[] = {
    {"fence", fence_main}, {"fetch", fetch_main}, {"follow", follow_main}, {"look", look_main},
    {"seed", seed_main}, {"ship", ship_main}, {"tell", tell_main}, {"verify", verify_main},
    {"disable", disable_main}, {"purge", purge_main}, {"refollow", refollow_main},
    {"retire", retire_main}, {"exists", exists_main},
};

static char scratch_dir[LIMIT_PATH], scratch_path[LIMIT_PATH + 8];

static int
usage(FILE *to)
{
	fputs("usage: govfs-archive [OPTION...] COMMAND [URL]\n\n"
	      "  verify [URL]   replay the whole archive to check that it can be restored\n"
	      "  exists [URL]   exit 0 if the URL holds an archive, and 4 if it holds none\n"
	      "  retire URL     mark an old archive as replaced by the configured one\n"
	      "  purge URL      retire an old archive and delete its contents\n"
	      "  refollow URL   point this mirror at its cluster's new archive\n"
	      "  disable        confirm that this cluster runs without an archive\n\n"
	      "  -c, --config FILE   configuration file (default: " CONF_DEFAULT_PATH ")\n"
	      "      --state DIR     state directory (default: state in [host])\n"
	      "      --key FILE      key of the archive at URL (default: key in [archive])\n"
	      "      --json          print the result of verify as JSON\n"
	      "      --yes           confirm purge\n\n"
	      "See govfs-archive(8).\n", to);
	return to == stdout ? EXIT_OK : EXIT_USAGE;
}

/* -1: go on. */
static int
parse_call(int argc, char **argv, struct call *ret, const char **ret_conf)
{
	static const struct option longs[] = {
	    {"cluster", required_argument, NULL, 'C'},
	    {"config", required_argument, NULL, 'c'},
	    {"help", no_argument, NULL, 'h'},
	    {"json", no_argument, NULL, 'j'},
	    {"key", required_argument, NULL, 'k'},
	    {"member", required_argument, NULL, 'm'},
	    {"parent", required_argument, NULL, 'p'},
	    {"state", required_argument, NULL, 's'},
	    {"tar", no_argument, NULL, 'T'},
	    {"to", required_argument, NULL, 't'},
	    {"yes", no_argument, NULL, 'y'},
	    {0},
	};
	int c;

	while ((c = getopt_long(argc, argv, "c:h", longs, NULL)) != -1) {
		if (c == 'h' || c == '?')
			return usage(c == 'h' ? stdout : stderr);
		*ret_conf = c == 'c' ? optarg : *ret_conf;
		ret->cluster = c == 'C' ? optarg : ret->cluster;
		ret->member = c == 'm' ? optarg : ret->member;
		ret->parent = c == 'p' ? optarg : ret->parent;
		ret->state = c == 's' ? optarg : ret->state;
		ret->to = c == 't' ? optarg : ret->to;
		ret->key = c == 'k' ? optarg : ret->key;
		ret->yes |= c == 'y';
		ret->json |= c == 'j';
		ret->tar |= c == 'T';
	}
	return argc - optind == 1 || argc - optind == 2 ? -1 : usage(stderr);
}

static bool
is_same_bucket(const char *a, const char *b)
{
	const size_t scheme = strlen("s3://");

	return strncmp(a, "s3://", scheme) == 0 &&
	    strncmp(a, b, scheme + strcspn(a + scheme, "/") + 1) == 0;
}

/*
 * The URL of this host's own archive needs no options, such as the endpoint.  Nor does another
 * prefix of that bucket, in the commands that move a cluster between prefixes.
 */
static void
find_url(struct call *call, const char *verb, const char *typed)
{
	static char follows[LIMIT_PATH], completed[2 * LIMIT_PATH];
	const bool moves = strcmp(verb, "retire") == 0 || strcmp(verb, "purge") == 0 ||
	    strcmp(verb, "refollow") == 0;
	const char *own = mark_get(call->state, MARK_FOLLOWS, follows, sizeof(follows)) ? follows :
	    call->conf.archive_url;

	call->is_own = typed == NULL || strcmp(typed, own) == 0 ||
	    (strchr(typed, '?') == NULL &&
		slice_eq(archive_location(typed), archive_location(own)));
	call->url = call->is_own ? own : typed;
	if (moves && !call->is_own && strchr(typed, '?') == NULL && is_same_bucket(typed, own)) {
		snprintf(completed, sizeof(completed), "%s%s", typed, own + strcspn(own, "?"));
		call->url = completed;
	}
}

int
main(int argc, char **argv)
{
	static struct call call;
	const char *conf = NULL;
	char why[1024];
	int code;

	if (argc == 1 && strcmp(argv[0], COURIER_NAME) == 0)
		return courier_main();
	code = parse_call(argc, argv, &call, &conf);
	if (code >= 0)
		return code;
	if (conf_load(conf, &call.conf, why, sizeof(why)) != 0)
		return gov_fail("%s", why);
	log_set_level(call.conf.log);
	if (call.state == NULL)
		call.state = call.conf.state;
	find_url(&call, argv[optind], argv[optind + 1]);
	signal(SIGPIPE, SIG_IGN);
	umask(077);
	for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++) {
		if (strcmp(verbs[i].name, argv[optind]) == 0)
			return verbs[i].run(&call);
	}
	return usage(stderr);
}

int
open_entered(struct vault *v, const struct call *call)
{
	if (vault_connect(v, call->url, &call->conf, TYPED_PATIENCE_MS) != 0 ||
	    vault_load_key(v, call->key) != 0 || vault_enter(v) != 0)
		return gov_fail("%s", v->why);
	return EXIT_OK;
}

/* ---- what is in plain on this disk, for a while ---- */

static void
remove_scratch(void)
{
	(void)store_remove_lmdb(scratch_path);
	(void)rmdir(scratch_dir);
}

static void *
await_signal(void *set)
{
	int number = SIGTERM;

	(void)sigwait(set, &number);
	remove_scratch();
	_exit(128 + number);
}

const char *
scratch_store(void)
{
	static sigset_t set;
	const char *tmp = getenv("TMPDIR");
	pthread_t thread;

	sigemptyset(&set);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &set, NULL);
	snprintf(scratch_dir, sizeof(scratch_dir), "%s/govfs-archive.XXXXXX",
	    tmp != NULL && *tmp == '/' ? tmp : "/var/tmp");
	if (mkdtemp(scratch_dir) == NULL)
		exit(gov_fail("cannot create %s: %s; set TMPDIR to another directory",
		    scratch_dir, strerror(errno)));
	snprintf(scratch_path, sizeof(scratch_path), "%s/store", scratch_dir);
	(void)atexit(remove_scratch);
	if (pthread_create(&thread, NULL, await_signal, &set) != 0)
		pthread_sigmask(SIG_UNBLOCK, &set, NULL);
	return scratch_path;
}

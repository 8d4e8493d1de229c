/*
 * cmd_import.c: the nodes of a running ZooKeeper come here, by a door; or go back there.
 * etcd_import.c handles an etcd source, and export.c the exports of Nacos and Apollo.
 */
#include "config.h"

#include "base/hash.h"
#include "govimport/govimport.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/conf.h"
#include "base/text.h"
#include "govimport/etcd_import.h"
#include "govimport/export.h"
#include "govimport/mirror.h"

enum { OPT_FOLLOW, OPT_DELETE, OPT_AUTH, OPT_CACERT, OPT_CERT, OPT_KEY, OPT_ENV, OPT_NAMESPACE,
	OPT_DRY_RUN, OPT_LOWER_ZXIDS };
enum { AUTH_BYTES = 4096, LOOK_MS = 200 };

static int import_run(const struct gov_args *);

const struct cmd cmd_import = {
	.name = "import",
	.args = "URL|ZIP [TO]",
	.help = "copy the data of ZooKeeper, etcd, Nacos or Apollo to govfs",
	.example = "gov import --follow zookeeper://10.0.0.9:2181/clickhouse",
	.min_args = 1,
	.max_args = 2,
	.options = {
	    [OPT_FOLLOW] = { 'f', "follow", NULL, "after the initial copy, keep copying changes "
	    "until interrupted" },
	    [OPT_DELETE] = { 0, "delete", NULL,
		"delete destination znodes or keys that do not exist in the source" },
	    [OPT_AUTH] = { 0, "auth", "FILE",
		"authenticate with the user:password lines in FILE" },
	    [OPT_CACERT] = { 0, "cacert", "FILE", "verify etcd's certificate with this CA file" },
	    [OPT_CERT] = { 0, "cert", "FILE", "client certificate for etcd" },
	    [OPT_KEY] = { 0, "key", "FILE", "private key of the client certificate" },
	    [OPT_ENV] = { 0, "env", "NAME", "import this environment of an Apollo export" },
	    [OPT_NAMESPACE] = { 0, "namespace", "ID",
		"import a Nacos export into this namespace (default: public)" },
	    [OPT_DRY_RUN] = { 'n', "dry-run", NULL, "show what an export file or etcd would "
	    "change, without changing anything" },
	    [OPT_LOWER_ZXIDS] = { 0, "allow-lower-zxids", NULL, "succeed even if the destination's "
	    "zxids stay lower than the source's" },
	},
	.run = import_run,
};

/* A path that was told of: once, however often that was. */
struct changed {
	UT_hash_handle hh;
	char path[];
};

static struct changed *changed;
static struct gov_place place; /* of the destination, if that is this host */
static bool is_local;
static volatile sig_atomic_t interrupted;

static void
on_told(void *arg, struct slice path)
{
	struct changed *c;

	HASH_FIND(hh, changed, path.ptr, (unsigned)path.len, c);
	if (c != NULL)
		return;
	c = calloc(1, sizeof(*c) + path.len + 1);
	if (c == NULL)
		exit(gov_fail("out of memory"));
	(void)slice_copy(c->path, path);
	HASH_ADD(hh, changed, path, (unsigned)path.len, c);
}

static void
on_signal(int sig)
{
	interrupted = true;
}

static void
mirror_changed(struct mirror *m)
{
	struct changed *c = changed;

	HASH_DEL(changed, c);
	mirror_path(m, c->path, MIRROR_NODE);
	free(c);
}

/* A second interrupt ends the program at once. */
static void
catch_interrupt(void)
{
	const struct sigaction once = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};

	(void)sigaction(SIGINT, &once, NULL);
	(void)sigaction(SIGTERM, &once, NULL);
}

static void
follow_source(struct mirror *m)
{
	struct pollfd events = {.fd = m->from.fd, .events = POLLIN};

	catch_interrupt();
	m->watches = true;
	m->from.told = on_told;
	mirror_path(m, "", MIRROR_ALL);
	gov_note("%" PRIu64 " znodes copied; now following changes. To finish, stop the clients "
	    "and press Ctrl-C", m->n_nodes);
	while (!interrupted) {
		if (changed != NULL)
			mirror_changed(m);
		else if (poll(&events, 1, LOOK_MS) > 0)
			remote_listen(&m->from);
		remote_keep(&m->from);
		remote_keep(&m->to);
	}
	/* What has gone until now is known by its event alone. */
	m->watches = false;
	(void)remote_sync(&m->from);
	while (changed != NULL)
		mirror_changed(m);
}

static int
read_auth(const char *path, char text[AUTH_BYTES])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), err = fd < 0 ? -errno : 0;
	struct buf bytes;
	size_t len;

	buf_init(&bytes, AUTH_BYTES);
	if (err == 0 && (err = gov_read(fd, &bytes)) == 0)
		err = text_decode(buf_slice(&bytes), text, AUTH_BYTES, &len);
	if (fd >= 0)
		(void)close(fd);
	buf_fini(&bytes);
	return err == 0 ? EXIT_OK : gov_fail("cannot read %s: %s", path, strerror(-err));
}

static int
log_in(struct mirror *m, const char *path)
{
	char text[AUTH_BYTES], *rest = text, *line;

	if (read_auth(path, text) != EXIT_OK)
		return EXIT_FAILED;
	while ((line = strsep(&rest, "\n")) != NULL) {
		if (line[0] != '\0' && strchr(line, ':') == NULL)
			return gov_fail("%s: each line must have the form user:password", path);
		if (line[0] == '\0')
			continue;
		remote_login(&m->from, slice_str(line));
		remote_login(&m->to, slice_str(line));
	}
	return EXIT_OK;
}

/* The znode that a path of the tree is; NULL: none. */
static const char *
znode_of(const char *rel)
{
	return strcmp(rel, "zk") == 0 || strncmp(rel, "zk/", 3) == 0 ? rel + 2 : NULL;
}

/* The door of this host, with that directory of its tree or else that znode.  NULL: it was
 * said why not. */
static char *
own_door(const struct gov_args *args, const char *directory, const char *znode)
{
	static struct conf conf;
	char why[LIMIT_PATH + 256], *url = NULL;
	json_t *status = NULL;
	const char *file;

	if (!gov_find(args, directory, &place))
		return NULL;
	if (directory != NULL && (znode = znode_of(place.rel)) == NULL)
		gov_fail("%s: the destination must be in %s/zk", directory,
		    place.mount != NULL ? place.mount : ".");
	else
		status = gov_request(&place, json_pack("{s:s}", "request", "status"));
	if (status != NULL) {
		file = gov_str(status, "config");
		if (conf_load(*file != '\0' ? file : NULL, &conf, why, sizeof(why)) != 0)
			gov_fail("%s", why);
		else if (conf.zookeeper[0] == '\0')
			gov_fail("this host has no ZooKeeper gateway; see govfs-doors(8)");
		else if (asprintf(&url, "zookeeper://%s%s", conf.zookeeper, znode) < 0)
			exit(gov_fail("out of memory"));
	}
	json_decref(status);
	is_local = true;
	return url;
}

/* Revisions belong to the whole cluster, so only root may raise them, and no ZooKeeper client. */
static bool
raise_zxid(uint64_t zxid)
{
	struct stat st; /* the socket belongs to the daemon's user, who counts as root */
	json_t *reply;

	if (!is_local || (geteuid() != 0 &&
	    (stat(place.control, &st) != 0 || st.st_uid != geteuid())))
		return false;
	reply = gov_request(&place, json_pack("{s:s, s:I}", "request", "leap", "rev",
	    (json_int_t)zxid));
	if (reply == NULL)
		return false;
	json_decref(reply);
	return true;
}

static void
warn_of_differences(const struct mirror *m)
{
	if (m->n_extra > 0)
		gov_note("kept %" PRIu64 " subtrees that exist only at the destination; use "
		    "--delete to remove them", m->n_extra);
	if (m->zxids_are_lower)
		gov_note("warning: the destination's zxids are lower than the source's (0x%" PRIx64
		    "), which breaks fencing tokens based on zxids; %s", m->from.zxid,
		    m->raises_stat ? "run the import as root on a host of the destination, "
		    "without a destination URL" : "see MIGRATION in govfs-doors(8)");
}

static void
print_counts(const struct gov_args *args, const struct mirror *m)
{
	if (args->json)
		gov_print_json(json_pack("{sIsIsIsIsIsIsb}", "nodes", (json_int_t)m->n_nodes,
		    "made", (json_int_t)m->n_made, "changed", (json_int_t)m->n_changed, "removed",
		    (json_int_t)m->n_removed, "ephemeral", (json_int_t)m->n_ephemeral, "failed",
		    (json_int_t)m->n_failed, "zxids_continue", !m->zxids_are_lower));
	else
		printf("%" PRIu64 " nodes: %" PRIu64 " made, %" PRIu64 " changed, %" PRIu64
		    " removed; %" PRIu64 " ephemeral ones left out\n", m->n_nodes, m->n_made,
		    m->n_changed, m->n_removed, m->n_ephemeral);
}

static int
import_from_etcd(const struct gov_args *args)
{
	struct etcd_source source = {.target = {.ca_file = args->value[OPT_CACERT],
	    .cert_file = args->value[OPT_CERT], .key_file = args->value[OPT_KEY]}};
	struct etcd_import_options options = {.deletes = args->value[OPT_DELETE] != NULL,
	    .is_dry_run = args->value[OPT_DRY_RUN] != NULL};
	char text[AUTH_BYTES], *rest = text;
	int code;

	if (args->argc > 1)
		return gov_usage("an import from etcd takes no destination");
	if (options.is_dry_run && args->value[OPT_FOLLOW] != NULL)
		return gov_usage("--dry-run and --follow cannot be combined");
	if (args->value[OPT_AUTH] != NULL) {
		if (read_auth(args->value[OPT_AUTH], text) != EXIT_OK)
			return EXIT_FAILED;
		source.user = strsep(&rest, ":");
		source.password = strsep(&rest, "\n");
		if (source.password == NULL)
			return gov_fail("%s: expected user:password", args->value[OPT_AUTH]);
	}
	if (!etcd_source_open(&source, args->argv[0]))
		return gov_usage("invalid source: expected etcd[s]://HOST[:PORT][/PREFIX]");
	if (args->value[OPT_FOLLOW] != NULL) {
		catch_interrupt();
		options.follow_until = &interrupted;
	}
	code = etcd_import(args, &source, &options);
	etcd_source_close(&source);
	return code;
}

static int
import_from_file(const struct gov_args *args)
{
	if (args->argc < 2)
		return gov_usage("invalid source %s: expected zookeeper://HOST[:PORT]/PATH, an "
		    "etcd URL, or an export file followed by /gov/apollo or /gov/nacos. To import "
		    "an etcd snapshot, restore it into a temporary etcd first", args->argv[0]);
	if (args->value[OPT_FOLLOW] != NULL || args->value[OPT_DELETE] != NULL ||
	    args->value[OPT_AUTH] != NULL)
		return gov_usage("--follow, --delete and --auth do not apply to an export file");
	return export_import(args, args->value[OPT_ENV], args->value[OPT_NAMESPACE],
	    args->value[OPT_DRY_RUN] != NULL);
}

static int
import_run(const struct gov_args *args)
{
	static struct mirror m;
	const char *to = args->argc > 1 ? args->argv[1] : NULL;

	if ((args->value[OPT_CACERT] != NULL || args->value[OPT_CERT] != NULL ||
	    args->value[OPT_KEY] != NULL) && !slice_begins(slice_str(args->argv[0]), "etcds://"))
		return gov_usage("--cacert, --cert and --key require an etcds:// source");
	if (args->value[OPT_LOWER_ZXIDS] != NULL &&
	    !slice_begins(slice_str(args->argv[0]), "zookeeper://"))
		return gov_usage("--allow-lower-zxids requires a zookeeper:// source");
	/* HOST:PORT without a scheme is a mistyped address, not a missing file. */
	if (strchr(args->argv[0], ':') == NULL || access(args->argv[0], F_OK) == 0)
		return import_from_file(args);
	if (args->value[OPT_ENV] != NULL || args->value[OPT_NAMESPACE] != NULL)
		return gov_usage("--env and --namespace apply only to an export file");
	if (slice_begins(slice_str(args->argv[0]), "etcd"))
		return import_from_etcd(args);
	if (args->value[OPT_DRY_RUN] != NULL)
		return gov_usage("--dry-run applies only to an export file or to etcd");
	if (!remote_open(&m.from, args->argv[0]))
		return gov_usage("invalid source %s: expected zookeeper://HOST[:PORT]/PATH",
		    args->argv[0]);
	if ((to == NULL || strstr(to, "://") == NULL) &&
	    (to = own_door(args, to, m.from.root)) == NULL)
		return EXIT_FAILED;
	if (!remote_open(&m.to, to))
		return gov_usage("invalid destination %s: expected zookeeper://HOST[:PORT]/PATH",
		    to);
	if (args->value[OPT_AUTH] != NULL && log_in(&m, args->value[OPT_AUTH]) != EXIT_OK)
		return EXIT_FAILED;
	m.deletes = args->value[OPT_DELETE] != NULL;
	m.raise_zxid = raise_zxid;
	mirror_begin(&m);
	if (args->value[OPT_FOLLOW] != NULL)
		follow_source(&m);
	m.n_nodes = m.n_ephemeral = m.n_failed = m.n_extra = 0; /* all is looked at once more */
	mirror_path(&m, "", MIRROR_LAST);
	remote_close(&m.from);
	remote_close(&m.to);
	/* Ctrl-C ends --follow normally, but may have been meant as a pause. */
	journal_close(m.journal, m.n_failed > 0 || args->value[OPT_FOLLOW] != NULL);
	if (is_local)
		gov_place_fini(&place);
	warn_of_differences(&m);
	print_counts(args, &m);
	if (m.n_failed == 0 && m.zxids_are_lower && args->value[OPT_LOWER_ZXIDS] == NULL)
		return gov_fail("the nodes were copied, but the zxids could not be raised; to "
		    "accept lower zxids, run the command again with --allow-lower-zxids");
	return m.n_failed == 0 ? EXIT_OK :
	    gov_fail("%" PRIu64 " nodes could not be copied from %s; fix the errors above and run "
	    "the same command again", m.n_failed, args->argv[0]);
}

/*
 * words.c: the four letters by which monitors ask, in the words that they parse.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <inttypes.h>

#include "base/clock.h"

#define NOT_SERVING "This ZooKeeper instance is not currently serving requests\n"
/* Scripts look for the date's place, too. */
#define VERSION_LINE ZK_VERSION ", built on 1970-01-01 00:00 UTC"

static bool
door_serves(const struct zk *zk)
{
	return zk->status->whole &&
	    (zk->status->health == DOORWAY_OK || zk->status->health == DOORWAY_READ_ONLY);
}

static const char *
mode_of(const struct zk *zk)
{
	const char *role = zk->status->role;

	if (zk->status->health == DOORWAY_READ_ONLY)
		return "read-only";
	return strcmp(role, "leader") == 0 || strcmp(role, "observer") == 0 ? role : "follower";
}

static unsigned
count_waiting(const struct zk *zk)
{
	const struct client *c;
	unsigned n = 0;

	TAILQ_FOREACH(c, &zk->clients, link)
		n += c->waits || gate_is_waiting(&c->first);
	return n;
}

/* Sessions, and their directory, are none. */
static uint64_t
count_znodes(const struct zk *zk, uint64_t *ret_ephemeral)
{
	const struct copy_key *top = copy_find(zk->copy, SLICE_EMPTY);
	uint64_t n = top != NULL;

	*ret_ephemeral = 0;
	for (const struct copy_key *k = top; k != NULL; k = copy_next(k, top)) {
		n += k->face.name.ptr != NULL ? k->face.n_children : 0;
		*ret_ephemeral += k->facts.lease != 0;
	}
	return n;
}

static void
say_ruok(struct buf *out, const struct zk *zk)
{
	buf_printf(out, "imok");
}

static void
say_isro(struct buf *out, const struct zk *zk)
{
	buf_printf(out, !door_serves(zk) ? "null" : zk->status->health == DOORWAY_OK ? "rw" : "ro");
}

static void
say_cons(struct buf *out, const struct zk *zk)
{
	const struct client *c;

	TAILQ_FOREACH(c, &zk->clients, link) {
		buf_printf(out, " /%s[1](queued=%d,recved=%" PRIu64 ",sent=%" PRIu64,
		    c->conn.address, c->waits || gate_is_waiting(&c->first), c->n_received,
		    c->n_sent);
		if (c->state != CLIENT_NEW)
			buf_printf(out, ",sid=0x%" PRIx64 ",to=%" PRIu32, c->session,
			    c->timeout_ms);
		buf_printf(out, ")\n");
	}
	buf_printf(out, "\n");
}

static void
say_figures(struct buf *out, const struct zk *zk)
{
	const struct latency *l = &zk->latency;
	uint64_t ephemeral;

	buf_printf(out, "Latency min/avg/max: %" PRIu64 "/%.4f/%" PRIu64 "\n",
	    l->min_ns / NS_PER_MS, l->n == 0 ? 0 : (double)l->sum_ns / (double)l->n / NS_PER_MS,
	    l->max_ns / NS_PER_MS);
	buf_printf(out, "Received: %" PRIu64 "\nSent: %" PRIu64 "\nConnections: %u\n"
	    "Outstanding: %u\n", zk->n_received, zk->n_sent, zk->n_clients, count_waiting(zk));
	buf_printf(out, "Zxid: 0x%" PRIx64 "\nMode: %s\nNode count: %" PRIu64 "\n", zk->status->rev,
	    mode_of(zk), count_znodes(zk, &ephemeral));
}

static void
say_srvr(struct buf *out, const struct zk *zk)
{
	buf_printf(out, "Zookeeper version: " VERSION_LINE "\n");
	say_figures(out, zk);
}

static void
say_stat(struct buf *out, const struct zk *zk)
{
	buf_printf(out, "Zookeeper version: " VERSION_LINE "\nClients:\n");
	say_cons(out, zk);
	say_figures(out, zk);
}

static void
say_mntr(struct buf *out, const struct zk *zk)
{
	const struct copy_key *sessions = copy_find(zk->copy, slice_str(ZK_SESSIONS));
	const struct latency *l = &zk->latency;
	uint64_t ephemeral, znodes = count_znodes(zk, &ephemeral);
	const struct {
		const char *name;
		uint64_t value;
	} figures[] = {
	    {"min_latency", l->min_ns / NS_PER_MS},
	    {"max_latency", l->max_ns / NS_PER_MS},
	    {"packets_received", zk->n_received},
	    {"packets_sent", zk->n_sent},
	    {"num_alive_connections", zk->n_clients},
	    {"outstanding_requests", count_waiting(zk)},
	    {"znode_count", znodes},
	    {"watch_count", watches_count(zk)},
	    {"ephemerals_count", ephemeral},
	    {"approximate_data_size", zk->status->n_bytes},
	    {"global_sessions", sessions != NULL ? sessions->n_children : 0},
	    {"uptime", (clock_now_ns() - zk->began_ns) / NS_PER_MS},
	};

	buf_printf(out, "zk_version\t" VERSION_LINE "\nzk_server_state\t%s\nzk_avg_latency\t%.4f\n",
	    mode_of(zk), l->n == 0 ? 0 : (double)l->sum_ns / (double)l->n / NS_PER_MS);
	for (size_t i = 0; i < sizeof(figures) / sizeof(*figures); i++)
		buf_printf(out, "zk_%s\t%" PRIu64 "\n", figures[i].name, figures[i].value);
	/* Solr compares these with the number of followers in its connection string. */
	if (strcmp(mode_of(zk), "leader") == 0)
		buf_printf(out, "zk_learners\t%u\nzk_followers\t%u\nzk_synced_followers\t%u\n",
		    zk->status->n_peers, zk->status->n_peers, zk->status->n_peers);
}

static void
say_conf(struct buf *out, const struct zk *zk)
{
	buf_printf(out, "clientPort=%s\nmaxClientCnxns=%u\nminSessionTimeout=%" PRIu32
	    "\nmaxSessionTimeout=%" PRIu32 "\n", strrchr(zk->conf->zookeeper, ':') + 1,
	    zk->conf->connections_per_address, zk->conf->session_min_ms, zk->conf->session_max_ms);
}

static void
say_envi(struct buf *out, const struct zk *zk)
{
	buf_printf(out, "Environment:\nzookeeper.version=" VERSION_LINE "\nhost.name=%s\n",
	    zk->conf->name);
}

static void
say_wchs(struct buf *out, const struct zk *zk)
{
	const struct client *c;
	unsigned n = 0;

	TAILQ_FOREACH(c, &zk->clients, link)
		n += c->n_watches > 0;
	buf_printf(out, "%u connections watching %u paths\nTotal watches:%u\n", n,
	    watches_count_paths(zk), watches_count(zk));
}

bool
words_answer(struct client *c, struct slice word)
{
	static const struct {
		const char *word;
		void (*say)(struct buf *, const struct zk *);
		bool always;
		void (*list)(struct buf *, const struct client *); /* shows paths */
	} words[] = {
	    {"ruok", say_ruok, true}, {"isro", say_isro, true}, {"envi", say_envi, true},
	    {"conf", say_conf, true}, {"srvr", say_srvr}, {"stat", say_stat}, {"mntr", say_mntr},
	    {"cons", say_cons}, {"wchs", say_wchs}, {"dump", .list = listing_dump},
	    {"wchc", .list = watches_list_by_session}, {"wchp", .list = watches_list_by_path},
	    {"dirs"}, {"crst"}, {"srst"}, {"gtmk"}, {"stmk"}, {"hash"},
	};
	struct buf *out = &c->conn.stream.out;

	for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
		if (!slice_eq(word, slice_str(words[i].word)))
			continue;
		if (!words[i].always && !door_serves(c->zk))
			buf_printf(out, NOT_SERVING);
		else if (words[i].say != NULL)
			words[i].say(out, c->zk);
		else if (words[i].list != NULL && !gate_has_users(c->zk->gate))
			words[i].list(out, c);
		else
			buf_printf(out, "%s is not executed because %s.\n", words[i].word,
			    words[i].list != NULL ? "zookeeper_auth requires a login" :
			    "govfs does not support it");
		return true;
	}
	return false;
}

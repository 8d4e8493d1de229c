/*
 * zkbench.c: the loads of govbench.c, put on ZooKeeper by its own client.
 *
 *   zkbench leader                         ENDPOINT...
 *   zkbench put SECONDS CLIENTS CONNS      ENDPOINT...
 *   zkbench create|read ...                the same: new nodes, or their own one
 *   zkbench shared ...                     the same: puts, at random on 1,000 nodes
 *   zkbench get SECONDS linear|serial      ENDPOINT
 *   zkbench wake SAMPLES                   FROM TO
 *   zkbench after SAMPLES linear|serial    FROM TO
 *   zkbench gap SECONDS                    ENDPOINT
 *   zkbench fill KEYS                      ENDPOINT...
 *   zkbench keep SECONDS KEYS              ENDPOINT...
 *
 * CONNS connections are shared by the clients, spread over the endpoints in turn; each
 * client has its own node.  What comes out is "name value" lines, times in us, gap in
 * ms.  It is built beside the library that it measures: see peers.sh.
 */
#include <sys/socket.h>

#include <netdb.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

#include "content.h"

enum {
	VALUE_LEN = 256,
	MAX_CLIENTS = 256,
	SESSION_MS = 10000,
	N_SHARED = 1000,
	N_FILLERS = 16,
	N_KEEPERS = 48,
};

struct client {
	zhandle_t *zh;
	unsigned idx;
	char path[64];
	uint32_t *took_ns;
	uint64_t n, max;
};

struct load {
	struct client clients[MAX_CLIENTS];
	unsigned n;
	uint64_t end_ns;
	int (*call)(struct client *, uint64_t n);
};

static struct load load;
static pthread_barrier_t ready;
static sem_t told; /* by a completion or a watch */
static uint64_t told_ns;

static void die(const char *fmt, ...)
    __attribute__((format(printf, 1, 2), noreturn));

static void
die(const char *fmt, ...)
{
	va_list ap;

	fputs("zkbench: ", stderr);
	va_start(ap, fmt);
	vfprintf(stderr, fmt, ap);
	va_end(ap);
	fputc('\n', stderr);
	exit(1);
}

static void
must(int rc, const char *what)
{
	if (rc != ZOK && rc != ZNODEEXISTS)
		die("%s: %s", what, zerror(rc));
}

static uint64_t
now_ns(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}

static void
nobody_cares(zhandle_t *zh, int type, int state, const char *path, void *arg)
{
}

static zhandle_t *
connected(const char *endpoint)
{
	zhandle_t *zh = zookeeper_init(endpoint, nobody_cares, SESSION_MS, NULL, NULL,
	    ZOO_NO_LOG_CLIENTENV);

	for (int i = 0; zh != NULL && i < 5000; i++) {
		if (zoo_state(zh) == ZOO_CONNECTED_STATE)
			return zh;
		usleep(1000);
	}
	die("%s does not answer", endpoint);
}

static int
make(zhandle_t *zh, const char *path, int mode)
{
	char value[VALUE_LEN] = "";

	return zoo_create(zh, path, value, sizeof(value), &ZOO_OPEN_ACL_UNSAFE, mode, NULL,
	    0);
}

/* Another value each time, as the files of govbench have. */
static int
put(struct client *c, uint64_t n)
{
	char value[VALUE_LEN];

	content_fill(value, sizeof(value),
	    ((uint64_t)c->idx << 48) + ((uint64_t)getpid() << 24) + n);
	return zoo_set(c->zh, c->path, value, sizeof(value), -1);
}

static int
put_shared(struct client *c, uint64_t n)
{
	snprintf(c->path, sizeof(c->path), "/bench/s%ld", random() % N_SHARED);
	return put(c, n);
}

/* The last node is created last, so its presence means that all exist. */
static void
make_shared(zhandle_t *zh)
{
	char path[64];

	snprintf(path, sizeof(path), "/bench/s%d", N_SHARED - 1);
	if (zoo_exists(zh, path, 0, NULL) == ZOK)
		return;
	for (int i = 0; i < N_SHARED; i++) {
		snprintf(path, sizeof(path), "/bench/s%d", i);
		must(make(zh, path, ZOO_PERSISTENT), path);
	}
}

static int
create(struct client *c, uint64_t n)
{
	char path[80];

	snprintf(path, sizeof(path), "%s/n-", c->path);
	return make(c->zh, path, ZOO_PERSISTENT_SEQUENTIAL);
}

static int
get(struct client *c, uint64_t n)
{
	char value[VALUE_LEN];
	int len = sizeof(value);

	return zoo_get(c->zh, c->path, 0, value, &len, NULL);
}

static void
synced(int rc, const char *path, const void *arg)
{
	must(rc, "sync");
	sem_post(&told);
}

static int
get_linear(struct client *c, uint64_t n)
{
	must(zoo_async(c->zh, c->path, synced, NULL), "sync");
	sem_wait(&told);
	return get(c, n);
}

/* ---- clients ---- */

static void
client_add(zhandle_t *zh)
{
	struct client *c = &load.clients[load.n];

	if (load.n == MAX_CLIENTS)
		die("at most %d clients", MAX_CLIENTS);
	c->zh = zh;
	c->idx = load.n++;
	snprintf(c->path, sizeof(c->path), "/bench/%u", c->idx);
	must(make(zh, "/bench", ZOO_PERSISTENT), "/bench");
	must(make(zh, c->path, ZOO_PERSISTENT), c->path);
}

static void
sample(struct client *c, uint64_t ns)
{
	if (c->n == c->max) {
		c->max = c->max == 0 ? 4096 : 2 * c->max;
		c->took_ns = realloc(c->took_ns, c->max * sizeof(*c->took_ns));
		if (c->took_ns == NULL)
			die("no memory");
	}
	c->took_ns[c->n++] = ns < UINT32_MAX ? (uint32_t)ns : UINT32_MAX;
}

static void *
client_main(void *arg)
{
	struct client *c = arg;

	pthread_barrier_wait(&ready);
	for (uint64_t n = 1;; n++) {
		uint64_t start = now_ns(), end;
		int rc = load.call(c, n);

		end = now_ns();
		if (end > load.end_ns)
			return NULL;
		must(rc, c->path);
		sample(c, end - start);
	}
}

static int
compare(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

static void
report(double seconds)
{
	struct client all = {0};

	for (unsigned i = 0; i < load.n; i++)
		for (uint64_t k = 0; k < load.clients[i].n; k++)
			sample(&all, load.clients[i].took_ns[k]);
	if (all.n == 0)
		die("nothing succeeded");
	qsort(all.took_ns, all.n, sizeof(*all.took_ns), compare);
	printf("p50 %.1f\np99 %.1f\nrate %.0f\n", all.took_ns[(all.n - 1) / 2] / 1e3,
	    all.took_ns[(all.n - 1) * 99 / 100] / 1e3, (double)all.n / seconds);
}

static void
run(double seconds, int (*call)(struct client *, uint64_t))
{
	pthread_t threads[MAX_CLIENTS];

	load.call = call;
	pthread_barrier_init(&ready, NULL, load.n + 1);
	for (unsigned i = 0; i < load.n; i++)
		if (pthread_create(&threads[i], NULL, client_main, &load.clients[i]) != 0)
			die("no thread");
	load.end_ns = now_ns() + (uint64_t)(seconds * 1e9);
	pthread_barrier_wait(&ready);
	for (unsigned i = 0; i < load.n; i++)
		pthread_join(threads[i], NULL);
	report(seconds);
}

/* ---- the other loads ---- */

/* From the begin of a put to its event at a watcher on another server. */
static void
woken(zhandle_t *zh, int type, int state, const char *path, void *arg)
{
	if (type != ZOO_CHANGED_EVENT)
		return;
	told_ns = now_ns();
	sem_post(&told);
}

static void
wake(uint64_t samples, const char *from, const char *to)
{
	zhandle_t *reader = connected(to);
	struct client *c = load.clients;
	uint64_t start, began = now_ns();

	client_add(connected(from));
	for (uint64_t n = 1; n <= samples; n++) {
		char value[VALUE_LEN];
		int len = sizeof(value);

		must(zoo_wget(reader, c->path, woken, NULL, value, &len, NULL), "watch");
		start = now_ns();
		must(put(c, n), "put");
		sem_wait(&told);
		sample(c, told_ns - start);
	}
	report((double)(now_ns() - began) / 1e9);
}

/* A get at another server directly after each put, and the percentage that missed the put. */
static void
after(uint64_t samples, int syncs, const char *from, const char *to)
{
	zhandle_t *reader = connected(to);
	struct client *c = load.clients;
	uint64_t n_stale = 0, began = now_ns();

	client_add(connected(from));
	for (uint64_t n = 1; n <= samples; n++) {
		char want[VALUE_LEN], got[VALUE_LEN] = "";
		int len = sizeof(got), rc;
		uint64_t start;

		content_fill(want, sizeof(want), now_ns());
		must(zoo_set(c->zh, c->path, want, sizeof(want), -1), "put");
		start = now_ns();
		if (syncs) {
			must(zoo_async(reader, c->path, synced, NULL), "sync");
			sem_wait(&told);
		}
		rc = zoo_get(reader, c->path, 0, got, &len, NULL);
		sample(c, now_ns() - start);
		must(rc == ZNONODE ? ZOK : rc, "get");
		n_stale += memcmp(got, want, sizeof(want)) != 0;
	}
	report((double)(now_ns() - began) / 1e9);
	printf("stale %.3f\n", 100.0 * (double)n_stale / (double)samples);
}

/* The longest time without a successful put. */
static void
gap(double seconds, const char *endpoints)
{
	uint64_t last = now_ns(), now, end = last + (uint64_t)(seconds * 1e9), longest = 0;

	client_add(connected(endpoints));
	for (uint64_t n = 0; (now = now_ns()) < end; n++) {
		if (put(&load.clients[0], n) != ZOK) {
			usleep(1000);
			continue;
		}
		now = now_ns();
		if (n > 0 && now - last > longest)
			longest = now - last;
		last = now;
	}
	if (now - last > longest)
		longest = now - last;
	printf("gap %.1f\n", (double)longest / 1e6);
}

struct filler {
	zhandle_t *zh;
	unsigned first, step, n;
	int mode;
};

static void *
fill_main(void *arg)
{
	struct filler *f = arg;

	for (unsigned i = f->first; i < f->n; i += f->step) {
		char path[64];

		snprintf(path, sizeof(path), "/fill/%s%u",
		    f->mode == ZOO_EPHEMERAL ? "e" : "", i);
		must(make(f->zh, path, f->mode), path);
	}
	return NULL;
}

/* Each of the workers has a connection, and its part of the nodes. */
static void
fill(unsigned n, unsigned n_workers, int mode, char **endpoints, unsigned n_endpoints)
{
	static struct filler workers[N_KEEPERS];
	pthread_t threads[N_KEEPERS];

	for (unsigned i = 0; i < n_workers; i++) {
		workers[i] = (struct filler){connected(endpoints[i % n_endpoints]), i,
		    n_workers, n, mode};
		must(make(workers[i].zh, "/fill", ZOO_PERSISTENT), "/fill");
		if (pthread_create(&threads[i], NULL, fill_main, &workers[i]) != 0)
			die("no thread");
	}
	for (unsigned i = 0; i < n_workers; i++)
		pthread_join(threads[i], NULL);
}

/* Ephemeral nodes of as many sessions; the client keeps those alive by itself. */
static void
keep(double seconds, unsigned n, char **endpoints, unsigned n_endpoints)
{
	fill(n, N_KEEPERS, ZOO_EPHEMERAL, endpoints, n_endpoints);
	printf("leases %u\n", n);
	fflush(stdout);
	usleep((useconds_t)(seconds * 1e6));
}

/* What each server says of itself; its place from 1. */
static void
leader(char **endpoints, unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		char host[64], text[4096] = "", *port;
		struct addrinfo *at;
		ssize_t len;
		int fd;

		snprintf(host, sizeof(host), "%s", endpoints[i]);
		port = strchr(host, ':');
		if (port == NULL)
			die("%s has no port", host);
		*port++ = '\0';
		if (getaddrinfo(host, port, NULL, &at) != 0)
			die("%s: not an address", host);
		fd = socket(at->ai_family, SOCK_STREAM, 0);
		if (connect(fd, at->ai_addr, at->ai_addrlen) == 0 && write(fd, "srvr", 4) == 4)
			for (size_t have = 0; have < sizeof(text) - 1; have += (size_t)len)
				if ((len = read(fd, text + have, sizeof(text) - 1 - have)) <= 0)
					break;
		close(fd);
		freeaddrinfo(at);
		if (strstr(text, "Mode: leader") || strstr(text, "Mode: standalone")) {
			printf("%u\n", i + 1);
			return;
		}
	}
	exit(1);
}

int
main(int argc, char **argv)
{
	const char *what = argc > 2 ? argv[1] : "";
	double number = argc > 2 ? atof(argv[2]) : 0;
	unsigned n = argc > 3 ? (unsigned)atoi(argv[3]) : 0;

	zoo_set_debug_level(0);
	sem_init(&told, 0, 0);
	if (strcmp(what, "leader") == 0) {
		leader(argv + 2, (unsigned)argc - 2);
	} else if (argc > 5 && (strcmp(what, "put") == 0 || strcmp(what, "create") == 0 ||
	    strcmp(what, "read") == 0 || strcmp(what, "shared") == 0)) {
		zhandle_t *conns[MAX_CLIENTS];
		unsigned n_conns = (unsigned)atoi(argv[4]);

		for (unsigned i = 0; i < n_conns && i < MAX_CLIENTS; i++)
			conns[i] = connected(argv[5 + i % ((unsigned)argc - 5)]);
		for (unsigned i = 0; i < n; i++)
			client_add(conns[i % n_conns]);
		if (what[0] == 's')
			make_shared(conns[0]);
		run(number, what[0] == 's' ? put_shared : what[0] == 'p' ? put :
		    what[0] == 'c' ? create : get);
	} else if (strcmp(what, "get") == 0 && argc == 5) {
		client_add(connected(argv[4]));
		run(number, strcmp(argv[3], "linear") == 0 ? get_linear : get);
	} else if (strcmp(what, "wake") == 0 && argc == 5) {
		wake((uint64_t)number, argv[3], argv[4]);
	} else if (strcmp(what, "after") == 0 && argc == 6) {
		after((uint64_t)number, strcmp(argv[3], "linear") == 0, argv[4], argv[5]);
	} else if (strcmp(what, "gap") == 0 && argc == 4) {
		gap(number, argv[3]);
	} else if (strcmp(what, "fill") == 0 && argc > 3) {
		fill((unsigned)number, N_FILLERS, ZOO_PERSISTENT, argv + 3, (unsigned)argc - 3);
	} else if (strcmp(what, "keep") == 0 && argc > 4) {
		keep(number, n, argv + 4, (unsigned)argc - 4);
	} else {
		die("usage: zkbench leader|put|create|read|get|wake|after|gap|fill|keep ...");
	}
	return 0;
}

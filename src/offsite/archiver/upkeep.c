/*
 * upkeep.c: checkpoints go to the bucket, and what is too old goes from it.
 *
 * Each checkpoint that the host makes is shipped; it is asked for one where the archive has none
 * that its entries go on from, or where the way from that one has become long.  Age is what the
 * tree has lived through: no clock that jumps takes anything away.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "archive/checkpoints.h"
#include "base/clock.h"
#include "base/log.h"

#define ROUND_MS 200
#define AGAIN_MS 2000
#define PATIENCE_MS 10000
#define RESURVEY_S 10

struct keeper {
	struct upkeep *shared;
	struct upkeep seen; /* a copy of that */
	const struct call *call;
	struct vault vault;
	uint64_t epoch;	     /* for which the rest holds */
	uint64_t surveyed_ns; /* 0: that is due */
	uint64_t surveyed_last; /* the head's, then: lists have all up to that by now */
	bool wanted;	     /* another checkpoint */
	uint64_t ask_ns;     /* for one: not before that */
	uint64_t whole_ns, rotten_ns; /* the host's that were found so, by when they were made */
	char survey_why[VAULT_WHY_BYTES]; /* the last one has failed; "" */
};

static void
found_tree(struct keeper *k, const struct object *tree)
{
	pthread_mutex_lock(&k->shared->lock);
	if (k->shared->epoch == k->epoch)
		k->shared->tree = *tree;
	pthread_mutex_unlock(&k->shared->lock);
	k->seen.tree = *tree;
}

/* All of it is read first, once: what has rotted here must not take the place of what is whole. */
static int
ship_file(struct keeper *k, const struct checkpoint *c, const char *path, int fd)
{
	struct archive_progress progress = {0};
	struct object tree = {.kind = OBJECT_TREE, .lived_s = k->seen.lived_s};
	char name[BUCKET_NAME_BYTES];
	struct archive *a = NULL;
	int err = archive_open(fd, path, &a);

	if (err == 0 && c->made_ns != k->whole_ns)
		err = archive_verify(a, &progress);
	if (err != 0) {
		(void)vault_fail(&k->vault, err, "%s", a != NULL ? archive_why(a) : strerror(-err));
		k->rotten_ns = c->made_ns;
		k->wanted = true;
	} else {
		k->whole_ns = c->made_ns;
		tree.index = archive_header(a)->index;
		tree.rev = archive_header(a)->rev;
		tree.time_s = (archive_header(a)->time_ns + NS_PER_S - 1) / NS_PER_S;
		object_name(&tree, name);
		err = vault_put_file(&k->vault, name, fd);
	}
	archive_close(a);
	if (err == 0)
		found_tree(k, &tree);
	return err;
}

/* It may take longer than the answer is waited for: then it is found like any other.  A host
 * that can't make one isn't pressed. */
static int
ask_for_checkpoint(struct keeper *k)
{
	char control[LIMIT_PATH];
	json_t *made;

	if (clock_now_ns() >= k->ask_ns) {
		memcpy(control, k->seen.host->control, sizeof(control));
		made = gov_try(&(const struct gov_place){.control = control},
		    json_pack("{s:s}", "request", "checkpoint"));
		if (made != NULL) {
			json_decref(made);
			k->wanted = false;
			return 0;
		}
		k->ask_ns = clock_now_ns() + LIMIT_CHECKPOINT_RETRY_S * NS_PER_S;
	}
	return vault_fail(&k->vault, -EIO, "this host has made no checkpoint for it yet: "
	    "where it can't, the log of govfsd says why");
}

static int
ship_checkpoint(struct keeper *k)
{
	struct checkpoint kept[CHECKPOINTS_KEPT];
	const char *state = k->call->state;
	char path[LIMIT_PATH];
	int fd, err;

	if (checkpoints_list(state, kept) <= 0 || kept[0].index < k->seen.since ||
	    kept[0].index <= k->seen.tree.index || kept[0].made_ns == k->rotten_ns)
		return k->wanted || k->seen.tree.index < k->seen.since ? ask_for_checkpoint(k) : 0;
	k->wanted = false;
	if (kept[0].index > k->seen.last)
		return 0; /* ahead of the entries it would show a hole, and for good if all dies */
	checkpoints_path(state, kept[0].index, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return vault_fail(&k->vault, -errno, "%s: %s", path, strerror(errno));
	err = ship_file(k, &kept[0], path, fd);
	close(fd);
	k->surveyed_ns = 0;
	return err;
}

static int
remove_object(void *ctx, const struct object *o)
{
	struct vault *v = ctx;
	char name[BUCKET_NAME_BYTES];

	object_name(o, name);
	return vault_passed(v, bucket_remove(v->bucket, name));
}

/* Lists lag: the object itself is asked for. */
static int
find_tree(struct keeper *k, struct catalog *c)
{
	char name[BUCKET_NAME_BYTES];
	struct object *tree;
	int err = -ENOENT;

	while (err == -ENOENT && (tree = catalog_tree(c, UINT64_MAX, UINT64_MAX)) != NULL) {
		object_name(tree, name);
		err = vault_passed(&k->vault, bucket_has(k->vault.bucket, name));
		tree->bad = err == -ENOENT;
	}
	if (err == 0 || err == -ENOENT)
		found_tree(k, err == 0 ? tree : &(const struct object){0});
	return err == -ENOENT ? 0 : err;
}

/* Does the way from the newest tree still lead to the end, and soon? */
static void
judge_way(struct keeper *k, const struct catalog *c)
{
	const struct object *tree = &k->seen.tree;
	size_t n;

	if (tree->index < k->seen.since)
		return;
	if (catalog_reach(c, tree->index, &n) < k->surveyed_last) {
		log_warn("archive: %s has lost entries: it gets a new checkpoint",
		    bucket_name(k->vault.bucket));
		k->wanted = true;
	}
	if (n > LIMIT_SEGMENTS_BEHIND || k->seen.lived_s > tree->lived_s + LIMIT_TREE_AGE_S)
		k->wanted = true;
}

static int
survey_archive(struct keeper *k)
{
	uint64_t keep_s = k->call->conf.archive_keep, now = clock_now_ns();
	char newest[BUCKET_NAME_BYTES];
	struct catalog c = {0};
	static struct head head;
	int err;

	head.tree = k->seen.tree;
	err = vault_list(&k->vault, &head, &c);
	if (err == 0)
		err = find_tree(k, &c);
	if (err == 0 && k->surveyed_ns != 0)
		judge_way(k, &c);
	k->surveyed_ns = now;
	k->surveyed_last = k->seen.last;
	if (err == 0)
		err = catalog_useless(&c, k->seen.lived_s > keep_s ? k->seen.lived_s - keep_s : 0,
		    k->seen.settled, remove_object, &k->vault);
	object_name(&k->seen.tree, newest);
	if (err == 0)
		(void)bucket_sweep(k->vault.bucket, "tree", newest); /* a right of its own */
	catalog_fini(&c);
	return err;
}

/* Where nothing may be removed, checkpoints still get there. */
static int
keep_up(struct keeper *k)
{
	uint64_t keep_s = k->call->conf.archive_keep;
	uint64_t survey_s = keep_s < LIMIT_SURVEY_S ? keep_s : LIMIT_SURVEY_S;
	int err = 0;

	if (k->epoch != k->seen.epoch) {
		vault_close(&k->vault);
		err = vault_open(&k->vault, k->call->url, &k->call->conf, PATIENCE_MS);
		if (err != 0)
			return err;
		memcpy(k->vault.cluster, k->seen.host->id.cluster, sizeof(k->vault.cluster));
		k->epoch = k->seen.epoch;
		k->surveyed_ns = 0;
		k->wanted = false;
	}
	if (k->surveyed_ns != 0)
		err = ship_checkpoint(k);
	if (err == 0 && (k->surveyed_ns == 0 || clock_now_ns() - k->surveyed_ns >
	    (k->survey_why[0] != '\0' ? RESURVEY_S : survey_s) * NS_PER_S))
		snprintf(k->survey_why, sizeof(k->survey_why), "%s",
		    survey_archive(k) != 0 ? k->vault.why : "");
	return err;
}

static void *
upkeep_main(void *arg)
{
	static struct keeper k;

	k.shared = arg;
	k.call = k.shared->host->call;
	for (;;) {
		int err = 0;

		pthread_mutex_lock(&k.shared->lock);
		k.seen = *k.shared;
		pthread_mutex_unlock(&k.shared->lock);
		if (k.seen.epoch != 0)
			err = keep_up(&k);
		pthread_mutex_lock(&k.shared->lock);
		snprintf(k.shared->trouble, sizeof(k.shared->trouble), "%s",
		    k.shared->epoch == 0 ? "" : err != 0 ? k.vault.why : k.survey_why);
		pthread_mutex_unlock(&k.shared->lock);
		(void)poll(NULL, 0, err != 0 ? AGAIN_MS : ROUND_MS);
	}
	return NULL;
}

void
upkeep_start(struct upkeep *u, const struct daemon *host)
{
	pthread_t thread;

	*u = (struct upkeep){.host = host, .lock = PTHREAD_MUTEX_INITIALIZER};
	if (pthread_create(&thread, NULL, upkeep_main, u) != 0)
		log_fatal("archive: no thread");
}

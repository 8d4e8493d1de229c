/*
 * replay_publish.c: another host publishes, in the ways in which people do, and
 * whatever the kernel is shown meanwhile is whole and never older than before.
 *
 * Each way is a script, one command after the other; nobody else touches its
 * names.  See replay_sim.h.
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "tests/sim/replay_sim.h"
#include "tree/tree.h"

enum { FILE_RENAMED, FILE_EXCHANGED, DIR_EXCHANGED, LINK_FLIPPED, N_WAYS };

/* Versions that a flipped link leaves behind it; with sim.keeps a directory, too. */
enum { KEPT = 3 };

static struct way {
	const char *name; /* what readers open */
	uint64_t version; /* that is being published */
	unsigned step;	  /* of it */
	uint64_t seq;	  /* of the command under way */
	uint64_t shown;	  /* newest version that was shown */
	uint64_t done;	  /* newest version that is committed, */
	uint64_t done_rev; /* and when */
} ways[N_WAYS] = {
    [FILE_RENAMED] = {.name = "file"},
    [FILE_EXCHANGED] = {.name = "swapped"},
    [DIR_EXCHANGED] = {.name = "tree"},
    [LINK_FLIPPED] = {.name = "current"},
};

/* Which version an inode is; they are numbered in the order of their making. */
static struct {
	uint64_t ino, version;
} made[STEPS];
static unsigned n_made;

static uint64_t
version_of(uint64_t ino)
{
	for (unsigned i = n_made; i-- > 0;)
		if (made[i].ino == ino)
			return made[i].version;
	return 0;
}

static size_t
size_of(uint64_t version)
{
	return 1 + version % 50;
}

static uint64_t
committed(uint64_t dir, const char *name)
{
	struct store_txn *t = mount_view();
	struct attr attr;
	uint64_t ino = mount_committed(t, dir, name, &attr);

	store_abort(t);
	return ino;
}

static void
make(struct way *w, enum command_kind kind, uint64_t dir, const char *name,
    size_t size)
{
	char data[SIM_NAME];
	struct command c = {.kind = kind, .dir = dir, .name = slice_str(name),
	    .mode = (kind == COMMAND_mkdir ? S_IFDIR : S_IFREG) | 0755,
	    .flags = kind == COMMAND_create ? CREATE_EXCL : 0,
	    .data = slice_of(data, size)};

	memset(data, 'p', sizeof data);
	w->seq = mount_submit(&c, &made[n_made].ino);
	made[n_made++].version = w->version;
}

static void
change(struct way *w, enum command_kind kind, uint64_t dir, const char *name,
    const char *name2, unsigned flags)
{
	char data[SIM_NAME];
	struct command c = {.kind = kind, .dir = dir, .name = slice_str(name),
	    .node = committed(dir, name), .flags = flags};

	if (kind == COMMAND_rename) {
		c.dir2 = dir;
		c.name2 = slice_str(name2);
		c.node2 = committed(dir, name2);
	} else if (kind == COMMAND_write) {
		memset(data, 'p', sizeof data);
		c.data = slice_of(data, size_of(w->version));
	}
	w->seq = mount_submit(&c, NULL);
}

/* The next command; false: the version is published. */
static bool
file(struct way *w, bool exchange)
{
	const char *new = exchange ? "swapped.new" : "file.new";
	bool first = w->version == 1 || !exchange;

	switch (w->step) {
	case 0:
		make(w, COMMAND_create, TREE_ROOT, new, 0);
		return true;
	case 1:
		change(w, COMMAND_write, TREE_ROOT, new, "", 0);
		return true;
	case 2:
		change(w, COMMAND_rename, TREE_ROOT, new, w->name,
		    first ? 0 : RENAME_FLAG_EXCHANGE);
		return true;
	case 3:
		if (!first)
			change(w, COMMAND_unlink, TREE_ROOT, new, "", 0);
		return !first;
	default:
		return false;
	}
}

/* Where that version is made, and the one before it lies afterwards. */
static void
beside_tree(char ret[SIM_NAME], uint64_t version)
{
	if (sim.keeps)
		snprintf(ret, SIM_NAME, "tree.%llu", (unsigned long long)version);
	else
		snprintf(ret, SIM_NAME, "tree.new");
}

static bool
dir(struct way *w)
{
	const unsigned kept = sim.keeps ? KEPT : 0;
	bool first = w->version == 1, removes = w->version > kept + 1;
	char new[SIM_NAME], old[SIM_NAME];
	uint64_t there;

	beside_tree(new, w->version);
	beside_tree(old, w->version - kept);
	there = committed(TREE_ROOT, new);
	switch (w->step) {
	case 0:
		make(w, COMMAND_mkdir, TREE_ROOT, new, 0);
		return true;
	case 1:
		make(w, COMMAND_create, there, "f", 0);
		return true;
	case 2:
		change(w, COMMAND_write, there, "f", "", 0);
		return true;
	case 3:
		change(w, COMMAND_rename, TREE_ROOT, new, w->name,
		    first ? 0 : RENAME_FLAG_EXCHANGE);
		return true;
	case 4:
		if (removes)
			change(w, COMMAND_unlink, committed(TREE_ROOT, old), "f", "", 0);
		return removes;
	case 5:
		change(w, COMMAND_rmdir, TREE_ROOT, old, "", 0);
		return true;
	default:
		return false;
	}
}

static void
release(char ret[SIM_NAME], uint64_t version)
{
	snprintf(ret, SIM_NAME, "rel.%llu", (unsigned long long)version);
}

static bool
link_flipped(struct way *w)
{
	char new[SIM_NAME], old[SIM_NAME];
	bool removes = w->version > KEPT;

	release(new, w->version);
	release(old, w->version - KEPT);
	switch (w->step) {
	case 0:
		make(w, COMMAND_mkdir, TREE_ROOT, new, 0);
		return true;
	case 1:
		make(w, COMMAND_birth, committed(TREE_ROOT, new), "f",
		    size_of(w->version));
		return true;
	case 2:
		make(w, COMMAND_symlink, TREE_ROOT, "link", strlen(new));
		return true;
	case 3:
		change(w, COMMAND_rename, TREE_ROOT, "link", w->name, 0);
		return true;
	case 4:
		if (removes)
			change(w, COMMAND_unlink, committed(TREE_ROOT, old),
			    "f", "", 0);
		return removes;
	case 5:
		change(w, COMMAND_rmdir, TREE_ROOT, old, "", 0);
		return true;
	default:
		return false;
	}
}

void
publish_step(void)
{
	unsigned i = sim.keeps && chance(75) ? DIR_EXCHANGED : below(N_WAYS);
	struct way *w = &ways[i];
	bool goes_on;

	if (w->seq != 0 && mount_is_pending(w->seq))
		return;
	if (w->version == 0)
		w->version = 1;
	goes_on = i == DIR_EXCHANGED ? dir(w)
	    : i == LINK_FLIPPED	     ? link_flipped(w)
				     : file(w, i == FILE_EXCHANGED);
	w->step++;
	if (goes_on)
		return;
	w->done = w->version++;
	w->done_rev = engine_rev(sim.engine);
	w->step = 0;
}

static uint64_t
shown(struct store_txn *t, uint64_t dir, const char *name, struct attr *ret)
{
	uint64_t ino = kview_lookup(sim.kview, t, dir, slice_str(name));

	return ino != 0 && kview_attr(sim.kview, t, ino, ret) ? ino : 0;
}

/* What opening it and reading shows. */
void
publish_check(void)
{
	struct store_txn *t = mount_view();
	char rel[SIM_NAME];
	struct attr attr;
	struct way *w;
	uint64_t ino, version;

	for (unsigned i = 0; i < N_WAYS; i++) {
		w = &ways[i];
		ino = shown(t, TREE_ROOT, w->name, &attr);
		if (ino == 0 && w->shown == 0 && (w->done == 0 ||
		    replay_cursor(sim.replay) < w->done_rev))
			continue; /* not published yet */
		version = version_of(ino);
		if (i == LINK_FLIPPED && ino != 0) {
			release(rel, version);
			ino = shown(t, TREE_ROOT, rel, &attr);
		}
		if (i >= DIR_EXCHANGED && ino != 0)
			ino = shown(t, ino, "f", &attr);
		if (ino == 0)
			broken("%s is absent, it was version %llu", w->name,
			    (unsigned long long)w->shown);
		else if (version < w->shown)
			broken("%s is version %llu after %llu", w->name,
			    (unsigned long long)version,
			    (unsigned long long)w->shown);
		else if (version_of(ino) != version ||
		    attr.size != size_of(version))
			broken("%s has %llu bytes in version %llu", w->name,
			    (unsigned long long)attr.size,
			    (unsigned long long)version);
		else if (version < w->done &&
		    replay_cursor(sim.replay) >= w->done_rev)
			broken("%s is version %llu, the cursor says %llu",
			    w->name, (unsigned long long)version,
			    (unsigned long long)w->done);
		w->shown = version;
	}
	store_abort(t);
}

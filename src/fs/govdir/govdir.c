/*
 * govdir.c: the kernel's requests below .gov.
 */
#include "config.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "govdir/govdir_internal.h"
#include "requests/noflush.h"
#include "status/alarms.h"
#include "tree/tree.h"

static const struct fixed {
	const char *name;
	uint32_t mode;
	bool reveals; /* who has read it knows of the newest revision */
} fixed[N_GOV_FIXED] = {
    [GOV_ROOT] = {".gov", S_IFDIR | 0555, false},
    [GOV_VERSION] = {"version", S_IFREG | 0444, true},
    [GOV_HEALTH] = {"health", S_IFREG | 0444, false},
    [GOV_LEADER] = {"leader", S_IFREG | 0444, false},
    [GOV_MEMBERS] = {"members", S_IFREG | 0444, false},
    [GOV_METRICS] = {"metrics", S_IFREG | 0444, false},
    [GOV_LOCKS] = {"locks", S_IFDIR | 0555, false},
    [GOV_SESSIONS] = {"sessions", S_IFREG | 0444, true},
    [GOV_CONTROL] = {"control", S_IFLNK | 0777, false},
    [GOV_REV] = {"rev", S_IFDIR | 0555, false},
    [GOV_AT] = {"at", S_IFDIR | 0555, false},
    [GOV_OF] = {"of", S_IFDIR | 0555, false},
    [GOV_ALARMS] = {"alarms", S_IFDIR | 0555, false},
    [GOV_SNAPSHOT] = {"snapshot", S_IFREG | 0444, false},
    [GOV_PROPOSALS] = {"proposals", S_IFDIR | 0555, false},
    [GOV_REQUEST] = {"request", S_IFREG | 0666, false},
};

static uint64_t find_ino(struct govdir *, uint64_t dir, const char *name);
static void make_text(struct govdir *, uint64_t ino, struct buf *);

const char *
gov_fixed_name(enum gov_fixed i)
{
	return fixed[i].name;
}

bool
govdir_is_request(uint64_t ino)
{
	return ino == gov_ino(GOV_REQUEST);
}

static bool
is_fixed(uint64_t ino, enum gov_fixed *ret)
{
	for (*ret = 0; *ret < N_GOV_FIXED; ++*ret)
		if (gov_ino(*ret) == ino)
			return true;
	return false;
}

static bool
govdir_attr(struct govdir *g, uint64_t ino, struct stat *ret)
{
	enum gov_fixed i;
	struct store_txn *t;
	uint64_t changed;
	struct buf text;
	bool found = true;

	memset(ret, 0, sizeof *ret);
	if (is_fixed(ino, &i)) {
		ret->st_mode = fixed[i].mode;
	} else if (gov_is_alarm(ino)) {
		gov_alarms_attr(g, ino, ret);
	} else {
		t = requests_view(g->rq);
		found = gov_is_proposal(ino) ? gov_proposals_attr(t, ino, ret) :
		    gov_is_twin(ino) && gov_locks_attr(t, ino, ret);
		store_abort(t);
	}
	if (!found)
		return false;
	changed = gov_is_alarm(ino) ? 0 : gov_changed_ns(g, ino);
	if (changed > (uint64_t)ret->st_mtim.tv_sec * NS_PER_S +
		(uint64_t)ret->st_mtim.tv_nsec) {
		ret->st_mtim.tv_sec = (time_t)(changed / NS_PER_S);
		ret->st_mtim.tv_nsec = (long)(changed % NS_PER_S);
	}
	ret->st_ctim = ret->st_atim = ret->st_mtim;
	ret->st_ino = ino;
	ret->st_nlink = S_ISDIR(ret->st_mode) ? 2 : 1;
	ret->st_blksize = 4096;
	/* Who has locks of removed files is looked for among all locks: only for who reads. */
	if (S_ISREG(ret->st_mode) && ino != GOV_NAMELESS) {
		buf_init(&text, LIMIT_GOV_TEXT);
		make_text(g, ino, &text);
		ret->st_size = (off_t)text.len;
		buf_fini(&text);
	}
	return true;
}

/* The kernel asks for those of each directory on the way to the past: they stay. */
static double
gov_timeout(uint64_t ino)
{
	return ino == GOV_INO || gov_is_gate(ino) ? FOR_EVER : 0;
}

void
govdir_reply_attr(struct govdir *g, fuse_req_t req, uint64_t ino)
{
	struct stat st;

	if (gov_is_old(ino))
		gov_old_reply_attr(g, req, ino);
	else if (govdir_attr(g, ino, &st))
		fuse_reply_attr(req, &st, gov_timeout(ino));
	else
		reply_errno(req, -ENOENT);
}

bool
govdir_lookup(struct govdir *g, fuse_req_t req, uint64_t dir, const char *name,
    bool helper)
{
	struct fuse_entry_param e = {0};
	bool passing;

	if (!kview_is_outside(dir) &&
	    (dir != TREE_ROOT || strcmp(name, ".gov") != 0))
		return false;
	if (gov_is_old(dir) || (gov_is_gate(dir) && strcmp(name, ".") != 0)) {
		gov_old_lookup(g, req, dir, name);
		return true;
	}
	e.ino = find_ino(g, dir, name);
	if (e.ino == 0 || !govdir_attr(g, e.ino, &e.attr)) {
		reply_errno(req, -ENOENT);
		return true;
	}
	/* The helper, on its way to where it stages.  Who looks comes here, too. */
	passing = helper && e.ino == GOV_INO && !gov_version_is_known(g);
	/* The tree's names come and go, and so do alarms and proposals. */
	if (!passing && !gov_is_alarm(e.ino) && !gov_is_proposal(e.ino) &&
	    (!gov_is_twin(e.ino) || e.ino == gov_ino(GOV_LOCKS)))
		e.entry_timeout = FOR_EVER;
	e.attr_timeout = gov_timeout(e.ino);
	gov_remember(g, e.ino, passing);
	if (fuse_reply_entry(req, &e) == -ENOENT)
		govdir_forget(g, e.ino, 1);
	return true;
}

static uint64_t
find_ino(struct govdir *g, uint64_t dir, const char *name)
{
	struct store_txn *t;
	uint64_t ino;

	if (dir == TREE_ROOT)
		return GOV_INO;
	if (strcmp(name, ".") == 0)
		return dir;
	if (dir == gov_ino(GOV_ALARMS))
		return gov_alarms_lookup(g, name);
	if (dir == gov_ino(GOV_PROPOSALS))
		return gov_proposals_lookup(name);
	if (gov_is_twin(dir) && strlen(name) <= LIMIT_NAME) {
		t = requests_view(g->rq);
		ino = gov_locks_lookup(t, dir, slice_str(name));
		store_abort(t);
		return ino;
	}
	for (enum gov_fixed i = GOV_ROOT + 1; i < N_GOV_FIXED; i++)
		if (dir == GOV_INO && strcmp(name, fixed[i].name) == 0)
			return gov_ino(i);
	return 0;
}

void
govdir_open(struct govdir *g, fuse_req_t req, uint64_t ino, struct fuse_file_info *fi)
{
	struct account *account;
	struct handle *h;

	if (gov_is_old(ino)) {
		gov_old_open(g, req, ino, fi);
		return;
	}
	fi->direct_io = 1;
	set_noflush(fi, true);
	if (handle_will_write(fi->flags)) {
		reply_errno(req, -EPERM);
		return;
	}
	account = account_take(g->files, req, 0, SLICE_EMPTY, ino);
	if (account == NULL)
		return;
	h = handle_new(g->files, account, ino, O_RDONLY);
	h->seen_seq = g->seq;
	fi->fh = handle_fh(h);
	if (fuse_reply_open(req, fi) == -ENOENT)
		handle_free(g->files, h);
}

static void
make_text(struct govdir *g, uint64_t ino, struct buf *ret)
{
	struct store_txn *t;
	enum gov_fixed i;

	if (is_fixed(ino, &i)) {
		gov_text(g, i, ret);
	} else if (gov_is_alarm(ino)) {
		if (gov_alarm(g, ino) != NULL)
			alarm_print(gov_alarm(g, ino), ret);
	} else {
		t = requests_view(g->rq);
		(gov_is_proposal(ino) ? gov_proposals_text : gov_locks_text)(t, ino, ret);
		store_abort(t);
	}
}

bool
govdir_read(struct govdir *g, struct handle *h, uint64_t off)
{
	enum gov_fixed i;

	if (off > 0 && h->text.len > 0)
		return true;
	h->seen_seq = g->seq;
	account_let_go(g->files, h->account, h->text.len);
	buf_fini(&h->text);
	buf_init(&h->text, LIMIT_GOV_TEXT);
	make_text(g, h->ino, &h->text);
	if (!account_may_hold(g->files, h->account, h->text.len)) {
		buf_fini(&h->text);
		return false;
	}
	account_hold(g->files, h->account, h->text.len);
	if (is_fixed(h->ino, &i) ? fixed[i].reveals : !gov_is_alarm(h->ino))
		requests_reveal(g->rq, engine_rev(g->rq->engine));
	return true;
}

/* As /proc/self/mounts does: it can always be read, and a change since it was
 * is exceptional. */
void
govdir_poll(struct govdir *g, fuse_req_t req, struct handle *h,
    struct fuse_pollhandle *ph)
{
	unsigned events = POLLIN | POLLRDNORM;

	if (gov_has_changed(g, h))
		events |= POLLPRI | POLLERR;
	if (ph != NULL)
		gov_poll_wait(g, h, ph);
	fuse_reply_poll(req, events);
}

void
govdir_control_path(const struct govdir *g, char ret[LIMIT_PATH])
{
	snprintf(ret, LIMIT_PATH, "%s/control", g->state_dir);
}

void
govdir_readlink(struct govdir *g, fuse_req_t req, uint64_t ino)
{
	char path[LIMIT_PATH];

	if (gov_is_old(ino)) {
		gov_old_readlink(g, req, ino);
		return;
	}
	govdir_control_path(g, path);
	fuse_reply_readlink(req, path);
}

int
govdir_walk(struct govdir *g, uint64_t dir, struct walk *w, gov_each_fn *each, void *arg)
{
	struct store_txn *t;
	bool more;

	if (gov_is_old(dir) || gov_is_gate(dir))
		return gov_old_walk(g, dir, w, each, arg);
	if (gov_is_twin(dir)) {
		t = requests_view(g->rq);
		more = gov_locks_walk(t, dir, w, each, arg);
		store_abort(t);
		return more;
	}
	if (dir == gov_ino(GOV_PROPOSALS)) {
		t = requests_view(g->rq);
		gov_proposals_walk(t, each, arg);
		store_abort(t);
		return 0;
	}
	if (dir == gov_ino(GOV_ALARMS)) {
		gov_alarms_walk(g, each, arg);
		return 0;
	}
	for (enum gov_fixed i = GOV_ROOT + 1; i < N_GOV_FIXED; i++)
		each(arg, fixed[i].name, gov_ino(i), fixed[i].mode);
	return 0;
}

int
govdir_refusal(uint64_t ino)
{
	return gov_is_old(ino) ? -EROFS : -EPERM;
}

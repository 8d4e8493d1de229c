/*
 * past.c: contents that the tree has given up, and this host still shows.
 *
 * Names come from the kernel's view, which lags behind the committed tree, and
 * so must contents: else a file that another host has just replaced is read as
 * nothing, and what is staged under an old name before its time.  Each content
 * that the machine replaces or removes is kept until the replay has passed that
 * revision; what a removed node had, as long as the kernel knows the node: it
 * can still be opened, by a bind mount of that one file or by /proc/PID/fd.
 *
 * At most LIMIT_PAST_BYTES are kept.  What is given up beyond that is read as it
 * is committed, before the names around it show that; if removed, as ESTALE.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/metric.h"
#include "files/content/content.h"
#include "files/open/open.h"
#include "files/open/table.h"

/* One content; those of a node are a list, the newest in the hash. */
struct past {
	uint64_t ino;
	uint64_t until;	 /* the revision that took it away */
	bool passing;	 /* in files->passing; else the kernel has the node, and
			  * the tree has not */
	struct version *version;
	struct past *older, *newer;
	struct past *prev, *next; /* files->passing, by `until` */
	UT_hash_handle hh;
};

static struct past *
newest_past(const struct files *fs, uint64_t ino)
{
	struct past *p;

	HASH_FIND(hh, fs->past, &ino, sizeof ino, p);
	return p;
}

struct version *
past_find(const struct files *fs, uint64_t ino, uint64_t rev)
{
	struct past *p = newest_past(fs, ino);

	while (p != NULL && p->version->rev != rev)
		p = p->older;
	return p == NULL ? NULL : p->version;
}

static void
count_past(struct files *fs, uint64_t bytes)
{
	fs->past_bytes = bytes;
	metric_set(METRIC_past_bytes, (int64_t)bytes);
}

static void
add_past(struct files *fs, struct past what)
{
	struct past *p = malloc(sizeof *p);

	assert(p != NULL);
	*p = what;
	p->older = newest_past(fs, p->ino);
	p->newer = NULL;
	if (p->older != NULL) {
		p->older->newer = p;
		HASH_DEL(fs->past, p->older);
	}
	HASH_ADD(hh, fs->past, ino, sizeof p->ino, p);
	if (p->passing)
		DL_APPEND(fs->passing, p);
	count_past(fs, fs->past_bytes + p->version->size);
}

void
past_inherit(struct machine_heir *heir, const struct attr *old,
    struct slice content, uint64_t rev)
{
	struct files *fs = container_of(heir, struct files, heir);
	const struct knode *node = kview_find(fs->kview, old->ino);
	const struct past *last = newest_past(fs, old->ino);

	if (node != NULL)
		file_get(fs, node)->rewritten_ns = clock_now_ns();
	/* A command that was undone, to be checked first, has brought it already. */
	if (last != NULL && last->until == rev && last->version->rev == old->rev)
		return;
	if (fs->past_bytes + content.len <= LIMIT_PAST_BYTES)
		add_past(fs, (struct past){.ino = old->ino, .until = rev, .passing = true,
		    .version = version_keep(fs, old, content)});
}

void
past_written(struct files *fs, struct draft *d)
{
	const struct knode *node = d->file->node;
	struct attr attr = node->attr;

	if (d->file->handles->next == NULL ||
	    fs->past_bytes + d->bytes.len > LIMIT_PAST_BYTES)
		return;
	attr.rev++; /* the tree will never have another */
	attr.size = d->bytes.len;
	kview_set_attr(fs->kview, &attr);
	kview_invalidate(fs->kview, node->ino);
	past_forget(fs, node->ino);
	add_past(fs, (struct past){.ino = node->ino,
	    .version = version_keep(fs, &attr, buf_slice(&d->bytes))});
	draft_drop(fs, d);
	d->file->rewritten_ns = clock_now_ns();
	file_written(d->file, d->process, attr.rev - 1, attr.rev, true);
}

static void
drop_past(struct files *fs, struct past *p)
{
	if (p->older != NULL)
		p->older->newer = p->newer;
	if (p->newer == NULL) {
		HASH_DEL(fs->past, p);
		if (p->older != NULL)
			HASH_ADD(hh, fs->past, ino, sizeof p->ino, p->older);
	} else {
		p->newer->older = p->older;
	}
	if (p->passing)
		DL_DELETE(fs->passing, p);
	count_past(fs, fs->past_bytes - p->version->size);
	version_let_go(p->version);
	free(p);
}

void
past_pass(struct files *fs)
{
	uint64_t cursor = replay_cursor(fs->rq->replay);
	struct past *p, *next;
	const struct knode *node;

	DL_FOREACH_SAFE (fs->passing, p, next) {
		if (p->until > cursor)
			break;
		node = kview_find(fs->kview, p->ino);
		if (node == NULL || !node->own_attr ||
		    node->attr.rev != p->version->rev) {
			drop_past(fs, p);
		} else if (node->attr.nlink == 0) {
			DL_DELETE(fs->passing, p);
			p->passing = false;
		}
	}
}

void
past_forget(struct files *fs, uint64_t ino)
{
	struct past *p = newest_past(fs, ino), *older;

	for (; p != NULL; p = older) {
		older = p->older;
		if (!p->passing)
			drop_past(fs, p);
	}
}

bool
past_target(struct files *fs, uint64_t ino, char ret[LIMIT_SYMLINK + 1])
{
	struct store_txn *t = requests_view(fs->rq);
	struct slice target = tree_content(t, ino);
	struct version *v;
	struct attr attr;

	/* Targets never change: what the tree hasn't is all that can differ. */
	if (target.len == 0 && kview_attr(fs->kview, t, ino, &attr)) {
		v = past_find(fs, ino, attr.rev);
		if (v != NULL)
			target = slice_of(v->bytes, v->size);
	}
	if (target.len > 0)
		memcpy(ret, target.ptr, target.len);
	ret[target.len] = '\0';
	store_abort(t);
	return target.len > 0;
}

static void
past_content_carry(struct files *fs, struct carry *c, const struct past *p)
{
	struct past one = p != NULL ? *p : (struct past){0};

	carry_u64(c, &one.ino);
	carry_u64(c, &one.until);
	carry_bool(c, &one.passing);
	one.version = version_kept_carry(fs, c, one.version);
	if (carry_reads(c) && one.version != NULL && one.ino != 0)
		add_past(fs, one);
}

/* Those of a node oldest first, and so are all that pass. */
void
past_carry(struct files *fs, struct carry *c)
{
	struct past *p = carry_reads(c) ? NULL : fs->past, *of, *next;

	for (of = p; of != NULL; of = next) {
		next = of->hh.next;
		for (; of != NULL; of = of->older)
			if (!of->passing) {
				(void)carry_more(c, true);
				past_content_carry(fs, c, of);
			}
	}
	p = carry_reads(c) ? NULL : fs->passing;
	while (carry_more(c, p != NULL)) {
		past_content_carry(fs, c, p);
		p = p != NULL ? p->next : NULL;
	}
}

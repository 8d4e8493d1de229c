/*
 * account.c: what each user's open files take of this host.
 *
 * Handles, and the memory that they hold, have one bound for the whole host: a
 * program that runs away must not lock other users out.  So one user has a part
 * of it only, and the last part is root's, as with the reserved blocks of ext4:
 * who puts things in order can open a file.  Who has opened a file pays for it
 * until its last close, whoever has the descriptor.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/metric.h"
#include "base/reason.h"
#include "files/open/open.h"
#include "files/open/table.h"

/* What a user may have, and up to what everybody together then. */
struct bounds {
	uint64_t own, all;
};

static struct bounds
bounds_of(uint32_t uid, uint64_t all)
{
	if (uid == 0)
		return (struct bounds){all, all};
	return (struct bounds){all / LIMIT_USER_PART,
	    all - all / LIMIT_ROOT_PART};
}

struct account *
account_take(struct files *fs, fuse_req_t req, uint64_t dir, struct slice name,
    uint64_t ino)
{
	uint32_t uid = fuse_req_ctx(req)->uid;
	struct bounds most = bounds_of(uid, LIMIT_HANDLES);
	struct account *a;
	unsigned n;

	HASH_FIND(hh, fs->accounts, &uid, sizeof uid, a);
	n = a == NULL ? 0 : a->n_handles;
	if (n >= most.own || fs->n_handles >= most.all) {
		reason_note(dir, name, ino, -ENFILE, "too many files are open on this host: %u by "
		    "uid %u (limit %" PRIu64 ") and %u in total (limit %" PRIu64 "); close some "
		    "first", n, uid, most.own, fs->n_handles, most.all);
		reply_errno(req, -ENFILE);
		return NULL;
	}
	return account_add(fs, uid);
}

struct account *
account_add(struct files *fs, uint32_t uid)
{
	struct account *a;

	HASH_FIND(hh, fs->accounts, &uid, sizeof uid, a);
	if (a == NULL) {
		a = calloc(1, sizeof *a);
		assert(a != NULL);
		a->uid = uid;
		HASH_ADD(hh, fs->accounts, uid, sizeof a->uid, a);
	}
	a->n_handles++;
	metric_set(METRIC_handles, ++fs->n_handles);
	return a;
}

void
account_drop(struct files *fs, struct account *a)
{
	if (a == NULL)
		return;
	metric_set(METRIC_handles, --fs->n_handles);
	if (--a->n_handles > 0)
		return;
	assert(a->held_bytes == 0);
	HASH_DEL(fs->accounts, a);
	free(a);
}

uint32_t
account_uid(const struct account *a)
{
	return a->uid;
}

bool
account_may_share(const struct account *a, size_t bytes)
{
	return a->held_bytes + bytes <= bounds_of(a->uid, LIMIT_HELD_BYTES).own;
}

bool
account_may_hold(const struct files *fs, const struct account *a, size_t bytes)
{
	return account_may_share(a, bytes) &&
	    fs->held_bytes + bytes <= bounds_of(a->uid, LIMIT_HELD_BYTES).all;
}

void
account_hold(struct files *fs, struct account *a, size_t bytes)
{
	a->held_bytes += bytes;
	fs->held_bytes += bytes;
}

void
account_let_go(struct files *fs, struct account *a, size_t bytes)
{
	assert(a->held_bytes >= bytes && fs->held_bytes >= bytes);
	a->held_bytes -= bytes;
	fs->held_bytes -= bytes;
}

static unsigned
in_mib(uint64_t bytes)
{
	return (unsigned)(bytes >> 20);
}

void
account_refused(const struct files *fs, const struct account *a, uint64_t dir,
    struct slice name, uint64_t ino, int err)
{
	struct bounds most = bounds_of(a->uid, LIMIT_HELD_BYTES);

	reason_note(dir, name, ino, err, "open files on this host use too much memory: %u MiB by "
	    "uid %u (limit %u) and %u MiB in total (limit %u); close some first",
	    in_mib(a->held_bytes), a->uid, in_mib(most.own), in_mib(fs->held_bytes),
	    in_mib(most.all));
}

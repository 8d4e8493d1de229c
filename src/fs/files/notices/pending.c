/*
 * pending.c: readers of a new file wait briefly for its first content (F12).
 *
 * O_EXCL commits the name first.  On a disk the file is then empty for microseconds, but here for
 * a whole commit, and lock libraries delete an empty lock file as stale.  Every host follows the
 * applied commands to see which files are still waiting for their creator.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/limits_save.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/pending.h"

#define PENDING_NS (LIMIT_PENDING_MS * NS_PER_MS)

enum { ENDS_PER_TICK = 16 };

struct pending {
	uint64_t ino;
	uint64_t deadline_ns;
	enum { PENDING_WAITING, PENDING_LOCKED, PENDING_ENDED } state;
	uint64_t rev; /* ENDED: that filled or removed the file; 0: it was closed empty */
	bool was_locked; /* ENDED: it was LOCKED before */
	UT_hash_handle hh;
};

static struct pending *
find_pending(const struct files *fs, uint64_t ino)
{
	struct pending *p;

	HASH_FIND(hh, fs->pending, &ino, sizeof(ino), p);
	return p;
}

static void
add_pending(struct files *fs, uint64_t ino)
{
	struct pending *p;

	if (HASH_COUNT(fs->pending) >= LIMIT_PENDING_FILES || find_pending(fs, ino) != NULL)
		return;
	p = calloc(1, sizeof(*p));
	assert(p != NULL);
	p->ino = ino;
	p->deadline_ns = clock_now_ns() + PENDING_NS;
	HASH_ADD(hh, fs->pending, ino, sizeof(p->ino), p);
}

/* False: it had already ended. */
static bool
end_pending(struct files *fs, uint64_t ino, uint64_t rev)
{
	struct pending *p = find_pending(fs, ino);

	if (p == NULL || p->state == PENDING_ENDED)
		return false;
	p->was_locked = p->state == PENDING_LOCKED;
	p->state = PENDING_ENDED;
	p->rev = rev;
	return true;
}

/* The lock, not the content, says that the file is in use, and `flock -n' must not wait. */
static void
note_locked(struct files *fs, uint64_t ino)
{
	struct pending *p = find_pending(fs, ino);

	if (p != NULL && p->state == PENDING_WAITING)
		p->state = PENDING_LOCKED;
}

void
pending_applied(struct files *fs, const struct engine_applied *a)
{
	const struct command *c = a->command;
	const struct outcome *out = a->outcome;

	if (out->err != 0)
		return;
	if (c->kind == COMMAND_create && (c->flags & CREATE_PENDING) != 0 && out->ino == c->ino)
		add_pending(fs, c->ino);
	if (c->kind == COMMAND_lock)
		note_locked(fs, c->node);
	if (c->kind == COMMAND_create_end)
		(void)end_pending(fs, c->node, 0);
	for (unsigned i = 0; fs->pending != NULL && i < out->n_changes; i++) {
		const struct change *change = &out->changes[i];

		if (change->kind == CHANGE_CONTENT || change->kind == CHANGE_UNLINK)
			(void)end_pending(fs, change->node, change->rev);
		else if (change->kind == CHANGE_RENAME)
			(void)end_pending(fs, change->node2, change->rev);
	}
}

/* ---- readers ---- */

/* Without O_EXCL, only the writer's host shows the name before the content.  If the save fails,
 * the name is about to disappear, and the reader then looks it up again. */
static bool
is_new_and_deferred(const struct files *fs, const struct knode *node)
{
	struct store_txn *t;
	bool has_name;

	if (!node->is_deferred || clock_now_ns() - node->file->deferred_ns > PENDING_NS)
		return false;
	t = requests_view(fs->rq);
	has_name = kview_has_name(fs->kview, t, node->ino);
	store_abort(t);
	return has_name;
}

bool
pending_is_incomplete(const struct files *fs, const struct handle *h)
{
	const struct pending *p = find_pending(fs, h->ino);

	if (p == NULL)
		return is_new_and_deferred(fs, h->node);
	if (clock_now_ns() >= p->deadline_ns)
		return false;
	return p->state == PENDING_WAITING || replay_cursor(fs->rq->replay) < p->rev;
}

bool
pending_is_new(const struct files *fs, const struct handle *h)
{
	const struct pending *p = find_pending(fs, h->ino);

	/* A file that was locked or closed without content is rightly found empty. */
	if (p != NULL && p->state == PENDING_ENDED && (p->was_locked || p->rev == 0))
		return false;
	return h->node->is_deferred || p != NULL;
}

bool
pending_must_wait(const struct files *fs, const struct handle *h, pid_t tid)
{
	const struct draft *d;
	pid_t process;

	if (!h->reads || (h->flags & O_TRUNC) != 0 || !pending_is_incomplete(fs, h))
		return false;
	/* The creator and its children see the uncommitted writes. */
	process = caller_process(tid);
	DL_FOREACH (h->file->drafts, d) {
		if (d->made && (d->process == process || caller_was_run_by(process, d->process)))
			return false;
	}
	return true;
}

/* ---- the creator's host ---- */

static void
finish_end(struct submission *p, const struct outcome *outcome)
{
	struct files *fs = p->arg;

	assert(fs->n_create_ends > 0);
	fs->n_create_ends--;
	submission_free(p);
}

static void
send_end(struct files *fs, uint64_t ino, const struct credentials *cred, struct who *who)
{
	struct submission *p = submission_new(fs->rq, fs, NULL, COMMAND_create_end, finish_end);

	fs->n_create_ends++;
	p->ereq.command.node = ino;
	p->who = who_ref(who);
	submission_send(p, cred);
}

void
pending_released(struct files *fs, const struct draft *d)
{
	const uint64_t ino = d->file->node->ino;

	if (d->made && end_pending(fs, ino, 0))
		send_end(fs, ino, &d->cred, d->who);
}

/* For gateways, a file stays pending until a command ends that.  Its creator may keep it open, may
 * have lost the quorum at the close, or may have died with its host. */
static void
end_overdue(struct files *fs)
{
	struct store_txn *t = requests_view(fs->rq);
	uint64_t ino = 0, session = 0, overdue[ENDS_PER_TICK];
	unsigned n = 0;

	while (n < ENDS_PER_TICK && tree_pending_next(t, ino, &ino, &session)) {
		const struct file *file = file_find(fs, ino);
		bool is_committing = file != NULL && file->drafts != NULL &&
		    draft_is_committing(file->drafts);

		if (find_pending(fs, ino) == NULL && !is_committing &&
		    (session == session_id(fs->session) || !tree_session_exists(t, session)))
			overdue[n++] = ino;
	}
	store_abort(t);
	for (unsigned i = 0; i < n; i++)
		send_end(fs, overdue[i], &(const struct credentials){0}, NULL);
}

void
pending_tick(struct files *fs)
{
	const uint64_t now_ns = clock_now_ns();
	struct pending *p, *next;

	HASH_ITER (hh, fs->pending, p, next) {
		if (p->deadline_ns > now_ns)
			break;
		HASH_DEL(fs->pending, p); /* NOLINT(clang-analyzer-unix.Malloc): uthash relinks */
		free(p);
	}
	if (fs->n_create_ends == 0 && requests_writable(fs->rq) && !fs->rq->stopping)
		end_overdue(fs);
}

/*
 * command.c: a rename, a link or a change of access follows the writes to its files.
 */
#include "config.h"

#include "checks/heartbeat.h"
#include "files/calls/calls.h"
#include "files/commit/flusher.h"
#include "files/content/content.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

/* A second try must not move the empty file that the refusal of its content has left (F11). */
static int
lost_first_content(const struct flusher *f, const struct file *file)
{
	const struct handle *h;

	DL_FOREACH (file->handles, h) {
		const struct draft *d = h->draft;
		const bool is_unfilled = h->creator && d != NULL && d->n_committed == 0;
		const bool has_loss = h->owed.err != 0 && h->owed.kind == OWED_LOSS;

		if (is_unfilled && has_loss && !h->released && h->opener == caller_process(f->tid))
			return h->owed.err;
	}
	return 0;
}

static bool
failure_concerns(const struct draft *d, pid_t process)
{
	return d->process == process ||
	    (d->failure.state == FAILURE_INCOMPLETE && caller_was_run_by(process, d->process));
}

static void
wait_for_file(struct flusher *f, uint64_t ino)
{
	const struct knode *node = kview_find(f->files->kview, ino);
	struct draft *d, *next;

	if (node == NULL || node->file == NULL)
		return;
	if (f->err == 0)
		f->err = lost_first_content(f, node->file);
	DL_FOREACH_SAFE (node->file->drafts, d, next) {
		if (save_is_past_refusal(f->files, d) && d->process != caller_process(f->tid))
			continue;
		/* The kernel asks again when it is told ESTALE. */
		if (!draft_is_blocked(d))
			flusher_wait(f, d);
		else if (failure_concerns(d, caller_process(f->tid)))
			f->err = d->failure.err;
	}
}

void
flush_send_command(struct files *fs, struct submission *p)
{
	/* Its create may have become a write to another program's file. */
	p->ereq.command.node = kview_real(fs->kview, p->ino);
	if (p->replaces_mode)
		draft_take_back(kview_find(fs->kview, p->ino), SETATTR_MODE);
	submission_send(p, NULL);
}

static void
conclude_command(struct flusher *f)
{
	struct submission *p = f->command;

	if (p == NULL)
		return;
	if (f->err == 0 || f->in_any_case) {
		flush_send_command(f->files, p);
		return;
	}
	heartbeat_ended(checks_heartbeats(f->files->rq->checks), &p->ereq.command, f->err);
	flush_refuse_command(p, f->err);
}

static const struct flusher_type command_type = {FLUSHER_COMMAND, conclude_command};

void
flush_then(struct files *fs, struct submission *p, uint64_t ino, uint64_t ino2)
{
	struct flusher *f = flusher_new(fs, &command_type, p->req, NULL);

	f->command = p;
	wait_for_file(f, ino);
	wait_for_file(f, ino2);
	if (f->err == 0 && !overwrites_wait(f)) {
		p->finish(p, &(const struct outcome){.err = f->err,
		    .refusal = refusal_of_errno(f->err)});
		flusher_answered(f);
	}
	flusher_end(f, 0);
}

/*
 * owed.c: see owed.h.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>

#include "base/carry.h"
#include "caller/caller.h"
#include "files/open/open.h"

#define ALL_PARTIES (OWED_OPENER | OWED_WRITER | OWED_FIRST_CLOSE | OWED_UNLOCK)

static bool
has_loss(const struct owed *o)
{
	return o->err != 0 && o->kind == OWED_LOSS;
}

static void
owe(struct handle *h, enum owed_kind kind, int err)
{
	struct owed *o = &h->owed;

	assert(err < 0);
	if (kind == OWED_ATTEMPT && has_loss(o))
		return;
	o->err = err;
	o->kind = kind;
	o->parties = ALL_PARTIES;
	o->writer = h->draft->last_process;
}

int
owed_take(struct handle *h)
{
	const int err = h->owed.err;

	h->owed.err = 0;
	return err;
}

/* ---- what happens to a handle's writes ---- */

bool
owed_has_writes(const struct handle *h)
{
	return h->owed.first_write != 0 && h->wrote > h->draft->n_committed;
}

/* The first commit of a new file also has its name and attributes. */
static bool
takes_part(const struct handle *h, const struct draft *d, uint64_t generation)
{
	if (h->draft != d)
		return false;
	if (h->creator && d->n_committed == 0 && h->wrote == 0)
		return true;
	return owed_has_writes(h) && MIN(h->owed.first_write, h->wrote) <= generation;
}

static void
end_attempt(struct owed *o)
{
	if (o->kind == OWED_ATTEMPT)
		o->err = 0;
}

void
owed_attempt_succeeded(struct draft *d)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (h->draft == d)
			end_attempt(&h->owed);
	}
}

void
owed_writing(struct handle *h, uint64_t generation)
{
	if (!owed_has_writes(h))
		h->owed.first_write = generation;
	h->owed.is_reported = false;
	if (h->draft->failure.state != FAILURE_NONE) /* this write continues the refused ones */
		owed_attempt_succeeded(h->draft);
}

void
owed_left_draft(struct handle *h)
{
	end_attempt(&h->owed);
	h->owed.first_write = 0;
	h->owed.is_reported = false;
}

void
owed_attempt_failed(struct draft *d, int err)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (takes_part(h, d, d->generation) && !h->owed.is_reported)
			owe(h, OWED_ATTEMPT, err);
	}
}

/* Has an fsync or a close failed since the handle's last write? */
static bool
has_failed(const struct handle *h)
{
	return h->owed.reported != 0 && h->owed.reported_wrote == h->wrote;
}

void
owed_writes_lost(struct draft *d, uint64_t generation, int err, bool is_repeat)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (!takes_part(h, d, generation))
			continue;
		/* A program that repeats its writes after an error must not get another one. */
		owe(h, is_repeat && has_failed(h) ? OWED_ATTEMPT : OWED_LOSS, err);
		if (is_repeat && h->owed.is_reported)
			h->owed.parties &= ~(unsigned)OWED_UNLOCK;
		h->owed.first_write = h->wrote > generation ? generation + 1 : 0;
	}
}

void
owed_page_lost(struct handle *h, int err)
{
	owe(h, OWED_LOSS, err);
}

/* ---- what its calls return ---- */

/* The draft's own error comes first.  A timeout may still turn out to be a success. */
static int
choose_error(const struct handle *h, int err)
{
	if (draft_failed(h) != 0)
		return draft_failed(h);
	return has_loss(&h->owed) || err == 0 ? h->owed.err : err;
}

static bool
is_hidden_by_timeout(const struct handle *h)
{
	return has_loss(&h->owed) && draft_failed(h) == -ETIMEDOUT;
}

int
owed_at_sync(struct handle *h, int err)
{
	err = choose_error(h, err);
	if (!is_hidden_by_timeout(h))
		h->owed.err = 0;
	return err;
}

/*
 * A child closes every inherited descriptor and ignores errors, so the opener and the last writer
 * each get the error once, whoever closes first.  Later closes of other processes succeed: they can
 * be a script's commands, whose own output is committed.
 */
int
owed_at_close(struct handle *h, pid_t tid, int err)
{
	struct owed *o = &h->owed;
	unsigned closer = OWED_FIRST_CLOSE;
	bool awaits_opener, awaits_writer;
	pid_t process;

	if (o->err == 0 || is_hidden_by_timeout(h))
		return choose_error(h, err);
	process = caller_process(tid);
	closer |= process == h->opener ? OWED_OPENER : 0;
	closer |= process > 0 && process == o->writer ? OWED_WRITER : 0;
	if ((o->parties & closer) != 0 || draft_failed(h) != 0)
		err = choose_error(h, err);
	o->parties &= ~closer;
	awaits_opener = (o->parties & OWED_OPENER) != 0 && caller_alive(h->opener);
	awaits_writer = (o->parties & OWED_WRITER) != 0 && caller_alive(o->writer);
	if (!awaits_opener && !awaits_writer)
		o->err = 0;
	return err;
}

/* A stuck host releases a lock without its writes, which are void from then on. */
static bool
can_go_on(const struct draft *d)
{
	return !draft_is_blocked(d) && !(d->dirty && d->lock_session == HANDLE_BROKEN);
}

/* It repeats no error, because Java keeps its record of a lock whose release has failed. */
int
owed_at_unlock(struct handle *h)
{
	struct owed *o = &h->owed;
	int err = draft_failed(h);

	if (err == -ETIMEDOUT)
		return err;
	if (err != 0 && o->is_reported)
		err = 0;
	else if (err == 0 && (o->parties & OWED_UNLOCK) != 0)
		err = o->err;
	o->parties &= ~(unsigned)OWED_UNLOCK;
	if (err == 0 || can_go_on(h->draft))
		return err;
	if (has_failed(h) && h->owed.reported == err)
		return 0;
	o->is_reported = true;
	return err;
}

/*
 * After an unlock's error, the write may be the program's second try.  If that unlock has ended the
 * draft, the program must read first (F11), because another holder may have written since.
 */
int
owed_at_write(struct handle *h)
{
	const struct owed *o = &h->owed;
	const bool may_retry = (o->parties & OWED_UNLOCK) == 0 && !o->is_reported;

	return has_loss(o) && !may_retry ? owed_take(h) : 0;
}

void
owed_reported(struct handle *h, int err)
{
	h->owed.reported = err;
	h->owed.reported_wrote = h->wrote;
}

void
owed_failure_reported(struct handle *h)
{
	h->owed.err = 0;
	h->owed.is_reported = true;
}

void
owed_start_over(struct handle *h)
{
	if (has_loss(&h->owed) && (h->owed.parties & OWED_UNLOCK) == 0)
		h->owed.err = 0;
}

/* ---- for the next process ---- */

static struct owed
first_owed(const struct draft *d)
{
	const struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (h->draft == d && h->owed.err != 0)
			return h->owed;
	}
	return (struct owed){0};
}

void
owed_carry_draft(struct carry *c, struct handle *h, const struct draft *d)
{
	int err = d != NULL ? first_owed(d).err : 0;

	carry_int(c, &err);
	if (carry_reads(c))
		h->owed.err = err;
}

void
owed_carry_parties(struct carry *c, const struct draft *d)
{
	const struct owed o = first_owed(d);
	bool opener_knows = (o.parties & OWED_OPENER) == 0;
	bool anyone_knows = (o.parties & OWED_FIRST_CLOSE) == 0;
	int writer = (o.parties & OWED_WRITER) != 0 ? o.writer : 0;
	struct handle *h;

	carry_int(c, &writer);
	carry_bool(c, &opener_knows);
	carry_bool(c, &anyone_knows);
	DL_FOREACH (carry_reads(c) ? d->file->handles : NULL, h) {
		if (h->draft != d)
			continue;
		h->owed = (struct owed){.err = h->wrote != 0 || h->creator ? o.err : 0,
		    .kind = draft_is_blocked(d) ? OWED_ATTEMPT : OWED_LOSS,
		    .parties = OWED_WRITER | OWED_UNLOCK, .writer = writer,
		    .first_write = d->dirty ? d->n_committed + 1 : 0};
		h->owed.parties |= opener_knows ? 0 : OWED_OPENER;
		h->owed.parties |= anyone_knows ? 0 : OWED_FIRST_CLOSE;
	}
}

void
owed_carry(struct carry *c, struct handle *h)
{
	struct owed *o = &h->owed;
	uint32_t kind = o->kind, parties = o->parties;

	carry_int(c, &o->err);
	carry_u32(c, &kind);
	carry_u32(c, &parties);
	carry_int(c, &o->writer);
	carry_bool(c, &o->is_reported);
	carry_u64(c, &o->first_write);
	if (o->err > 0 || kind > OWED_LOSS)
		carry_damaged();
	o->kind = kind;
	o->parties = parties & ALL_PARTIES;
}

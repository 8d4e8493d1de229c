/*
 * shown.c: what is committed, and over it what a process has written.
 */
#include "config.h"

#include <sys/stat.h>
#include <utlist.h>

#include "files/content/content.h"
#include "files/open/open.h"
#include "machine/machine.h"

static const struct draft *find_draft(const struct shown_base *, const struct draft *all,
    const struct asker *);
static void show_deferred_access(const struct draft *all, const struct asker *, struct attr *);
static bool base_is_outdated(const struct shown_base *, const struct draft *, const struct asker *);
static void shown_attr(const struct draft *, const struct asker *, struct attr *);

void
shown(const struct shown_base *v, const struct draft *all, const struct asker *who,
    struct shown *ret)
{
	const struct draft *d = find_draft(v, all, who);

	*ret = (struct shown){.own = d, .attr = v->attr, .parts = {v->content}};
	if (d == NULL) {
		show_deferred_access(all, who, &ret->attr);
		return;
	}
	if (d->whole)
		ret->parts[0] = SLICE_EMPTY;
	else if (d->base != NULL && !base_is_outdated(v, d, who))
		ret->parts[0] = slice_of(d->base->bytes, d->base->size);
	if (!d->whole)
		ret->parts[1] = draft_sent(d);
	ret->parts[2] = buf_slice(&d->bytes);
	shown_attr(d, who, &ret->attr);
	ret->attr.size = ret->parts[0].len + ret->parts[1].len + ret->parts[2].len;
}

/* Not one that is closed: what was written meanwhile would go with it. */
static const struct draft *
find_draft(const struct shown_base *v, const struct draft *all, const struct asker *who)
{
	const struct draft *d;

	if (who->through != NULL && who->through->dirty)
		return who->through;
	DL_FOREACH (all, d)
		if (d->dirty && d->n_open > 0 && d->process == who->process)
			return d;
	DL_FOREACH (all, d)
		if (d->dirty && d->n_open > 0 && d->made && v->attr.size == 0 &&
		    who->was_run_by(who->process, d->process))
			return d;
	return NULL;
}

/* The writer's descendants find the access that it has set (widen.h).  A mode that comes with an
 * ACL would mean something else without it. */
static void
show_deferred_access(const struct draft *all, const struct asker *who, struct attr *a)
{
	const struct draft *d;

	DL_FOREACH (all, d) {
		struct given given = d->given;

		if (d->acl.len != 0)
			given.set &= ~(uint32_t)SETATTR_MODE;
		if (given.set != 0 && d->n_open > 0 && !d->made &&
		    who->was_run_by(who->process, d->process))
			given_to(a, &given);
	}
}

/* O4: a process with an uncommitted append finds other hosts' appends when it opens the file. */
static bool
base_is_outdated(const struct shown_base *v, const struct draft *d, const struct asker *who)
{
	/* A replacement that is being committed will overwrite the newer content. */
	if (d == who->through || (draft_is_committing(d) && !d->commit.adds))
		return false;
	return d->base->rev != 0 && v->strict_rev > d->base->rev;
}

/* Who is not privileged writes no program that others run as somebody else. */
static void
shown_attr(const struct draft *d, const struct asker *who, struct attr *a)
{
	if (!draft_only_given(d) && d->cred.uid != 0)
		a->mode = machine_written_mode(a->mode, who->in_group(&d->cred, a->gid));
	given_to(a, &d->given);
	if (d->keep_times)
		a->mtime_ns = d->mtime_ns;
	if (d->keep_times && d->atime_ns != 0)
		a->atime_ns = d->atime_ns;
}

void
given_to(struct attr *a, const struct given *given)
{
	if (given->set & SETATTR_MODE)
		a->mode = (a->mode & S_IFMT) | given->mode;
	if (given->set & SETATTR_UID)
		a->uid = given->uid;
	if (given->set & SETATTR_GID)
		a->gid = given->gid;
}

struct slice
draft_sent(const struct draft *d)
{
	const struct version *v = d->commit.adds ? d->commit.submission->version : NULL;

	return v == NULL ? SLICE_EMPTY : slice_of(v->bytes, v->size);
}

bool
draft_only_given(const struct draft *d)
{
	return d->dirty && !d->whole && !d->parts.added &&
	    (!draft_is_committing(d) || d->commit.adds);
}

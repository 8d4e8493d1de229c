/*
 * outcome.c: the list of changes that a command made.
 */
#include "config.h"

#include "command/outcome.h"

#include <assert.h>
#include <stdlib.h>

#include "base/reader.h"
#include "command/command.h"

void
outcome_init(struct outcome *o)
{
	memset(o, 0, sizeof(*o));
}

void
outcome_fini(struct outcome *o)
{
	buf_fini(&o->keys);
	buf_fini(&o->demands);
	free(o->changes);
	o->changes = NULL;
	o->n_changes = 0;
	buf_fini(&o->ring_hosts);
	free(o->ring_changes);
	o->ring_changes = NULL;
	o->n_ring_changes = 0;
	free(o->origin);
	o->origin = NULL;
}

void
outcome_set_origin(struct outcome *o, const struct stamp *author, uint64_t proposal,
    uint64_t rollout)
{
	assert(o->origin == NULL && author->author.trace.len <= TRACEPARENT_LEN);
	o->origin = malloc(sizeof(*o->origin));
	if (o->origin == NULL)
		abort(); /* history records the context, so all hosts must have it */
	*o->origin = (struct outcome_origin){.proposal = proposal, .rollout = rollout,
	    .host = author->host};
	(void)slice_copy(o->origin->trace, author->author.trace);
}

struct slice
outcome_trace(const struct outcome *o, const struct stamp *sender)
{
	if (o->origin != NULL && o->origin->trace[0] != '\0')
		return slice_str(o->origin->trace);
	return sender->author.trace;
}

static struct change *
append_change(struct change **list, unsigned *n, enum change_kind kind)
{
	struct change *c = *list;

	/* The capacity is 1, 5, 21 and so on: a large command would copy megabytes at each step. */
	if ((3 * *n & (3 * *n + 1)) == 0)
		c = reallocarray(c, 4 * (size_t)*n + 1, sizeof(*c));
	if (c == NULL)
		abort();
	*list = c;
	c += (*n)++;
	memset(c, 0, sizeof(*c));
	c->kind = kind;
	return c;
}

enum refusal
outcome_refusal(const struct outcome *o)
{
	return refusal_info(o->refusal)->err == o->err ? o->refusal : refusal_of_errno(o->err);
}

const char *
outcome_text(const struct outcome *o)
{
	if (o->reason != NULL)
		return o->reason;
	return outcome_refusal(o) == o->refusal ? refusal_info(o->refusal)->text :
	    refusal_errno_text(o->err);
}

struct change *
outcome_add(struct outcome *o, enum change_kind kind)
{
	return append_change(&o->changes, &o->n_changes, kind);
}

struct change *
outcome_add_for_ring(struct outcome *o, enum change_kind kind)
{
	return append_change(&o->ring_changes, &o->n_ring_changes, kind);
}

bool
outcome_moves_host(const struct outcome *o, uint64_t host)
{
	struct reader r;

	if (o->n_ring_changes == 0)
		return false;
	for (reader_init(&r, buf_slice(&o->ring_hosts)); reader_left(&r) != 0;) {
		if (reader_u64(&r) == host)
			return true;
	}
	return false;
}

/*
 * reason.c: a ring of the newest reasons.
 */
#include "config.h"

#include "base/reason.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/carry.h"
#include "base/clock.h"
#include "base/limits.h"

static struct reason ring[LIMIT_REASONS];
static uint64_t n_noted; /* ever; the newest is at (n_noted - 1) % LIMIT */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static bool reason_matches(const struct reason *, uint64_t dir, struct slice name,
    uint64_t node);

static void
store_reason(struct reason *r, struct slice name)
{
	size_t len = name.len < sizeof(r->name) ? name.len : sizeof(r->name) - 1;

	r->at_ns = clock_wall_ns();
	if (len > 0)
		memcpy(r->name, name.ptr, len);
	pthread_mutex_lock(&lock);
	ring[n_noted++ % LIMIT_REASONS] = *r;
	pthread_mutex_unlock(&lock);
}

void
reason_note(uint64_t dir, struct slice name, uint64_t node, int err,
    const char *fmt, ...)
{
	struct reason r = {.dir = dir, .node = node, .err = err};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(r.text, sizeof(r.text), fmt, ap);
	va_end(ap);
	store_reason(&r, name);
}

void
reason_note_refusal(uint64_t dir, struct slice name, uint64_t node, int err, unsigned refusal,
    const char *text)
{
	struct reason r = {.dir = dir, .node = node, .err = err, .refusal = refusal};

	snprintf(r.text, sizeof(r.text), "%s", text);
	store_reason(&r, name);
}

void
reason_note_rejection(uint64_t dir, struct slice name, uint64_t node, uint32_t writer,
    const char *text)
{
	reason_note_private(dir, name, node, -EINVAL, writer, text);
}

void
reason_note_private(uint64_t dir, struct slice name, uint64_t node, int err, uint32_t reader,
    const char *text)
{
	struct reason r = {.dir = dir, .node = node, .err = err, .is_private = true,
	    .writer = reader};

	assert(err == -EINVAL || err == -EBUSY);
	snprintf(r.text, sizeof(r.text), "%s", text);
	store_reason(&r, name);
}

void
reason_redact(struct reason *r)
{
	if (r->is_private && r->err == -EBUSY)
		snprintf(r->text, sizeof(r->text), "a file's old content would get new readers "
		    "after a failed save; govfsd's log has its name, which only uid %u and root "
		    "can see here, until govfsd restarts", r->writer);
	else if (r->is_private)
		snprintf(r->text, sizeof(r->text), "a validator rejected a write by uid %u; only "
		    "that user and root can see its message, until govfsd restarts", r->writer);
}

bool
reason_find(uint64_t dir, struct slice name, uint64_t node, struct reason *ret)
{
	bool found = false;
	uint64_t n;

	pthread_mutex_lock(&lock);
	n = n_noted < LIMIT_REASONS ? n_noted : LIMIT_REASONS;
	for (uint64_t back = 1; back <= n && !found; back++) {
		const struct reason *r = &ring[(n_noted - back) % LIMIT_REASONS];

		found = reason_matches(r, dir, name, node);
		if (found)
			*ret = *r;
	}
	pthread_mutex_unlock(&lock);
	return found;
}

void
reason_carry(struct carry *c)
{
	uint64_t i;

	pthread_mutex_lock(&lock);
	i = n_noted < LIMIT_REASONS ? 0 : n_noted - LIMIT_REASONS;
	while (carry_more(c, i < n_noted)) {
		struct reason *r = &ring[(carry_reads(c) ? n_noted++ : i++) % LIMIT_REASONS];

		reason_redact(r); /* the released handover format has no field for the writer */
		carry_u64(c, &r->dir);
		carry_text(c, r->name, sizeof(r->name));
		carry_u64(c, &r->node);
		carry_int(c, &r->err);
		carry_u64(c, &r->at_ns);
		carry_text(c, r->text, sizeof(r->text));
	}
	pthread_mutex_unlock(&lock);
}

static bool
reason_matches(const struct reason *r, uint64_t dir, struct slice name, uint64_t node)
{
	if (node != 0 && r->node == node)
		return true;
	return dir != 0 && r->dir == dir && name.len != 0 &&
	    slice_eq(slice_str(r->name), name);
}

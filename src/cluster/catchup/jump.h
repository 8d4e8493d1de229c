/*
 * jump.h: from a checkpoint that has come to a state that can be taken.
 *
 * All of the tree is written and compared, which takes seconds where it is large: by a
 * thread, while this host shows what it had.
 */
#ifndef CATCHUP_JUMP_H
#define CATCHUP_JUMP_H

#include <uv.h>

#include "archive/archive.h"
#include "replica/replica.h"

struct jump {
	/* Set by who embeds this. */
	uv_loop_t *loop;
	struct replica *replica;
	const char *dir; /* the state directory */
	/* Now, or never: nothing has been applied that it lacks. */
	void (*ready)(void *ctx, const struct archive_header *,
	    struct replica_next *);
	/* One way or the other. */
	void (*ended)(void *ctx);
	void *ctx;
	bool lacks_room; /* the last try has failed for a full disk; the owner may clear it */
	/* The rest is jump.c's. */
	struct archive *archive; /* NULL: nothing is under way */
	struct replica_next *next;
	uv_work_t work;
	int status;
	uint64_t retry_ns; /* after a failure */
	bool filling; /* and not being left behind */
	void (*closed)(void *);
	void *closed_arg;
};

void jump_begin(struct jump *, struct archive * /* takes */);
static inline bool
jump_running(const struct jump *j)
{
	return j->archive != NULL;
}
/* No other one is, nor has one just failed. */
bool jump_may_begin(const struct jump *);
/* cb when no thread is busy with it any more, maybe at once. */
void jump_close(struct jump *, void (*cb)(void *), void *arg);

#endif

/*
 * parent.c: whether a thread's parent only waits for it.
 *
 * Reading /proc/PID/wchan can wait for the parent's execve(2), so an errand runner does the work.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/container.h"
#include "caller/caller_internal.h"

struct parent_question {
	enum errand_kind kind;
	pid_t parent;
};

struct parent_errand {
	struct errand errand;
	struct parent_question question;
	void (*done)(void *, pid_t parent);
	void *arg;
};

static void
on_parent_answer(struct errand *e, struct errand_answer *answer)
{
	struct parent_errand *p = container_of(e, struct parent_errand, errand);

	p->done(p->arg, answer == NULL || answer->bytes[0] ? p->question.parent : 0);
	free(p);
}

void
parent_find_waiting(struct callers *all, pid_t tid, uint32_t uid, void (*done)(void *, pid_t),
    void *arg)
{
	const pid_t parent = caller_parent(tid);
	struct parent_errand *p;

	if (parent == 0 || !errand_welcome(all, uid)) {
		done(arg, parent);
		return;
	}
	p = malloc(sizeof(*p));
	assert(p != NULL);
	*p = (struct parent_errand){.question = {ERRAND_PARENT, parent}, .done = done, .arg = arg};
	p->errand = (struct errand){.question = &p->question, .size = sizeof(p->question),
	    .back = on_parent_answer, .patience_ms = LIMIT_WHO_MS, .uid = uid};
	errand_begin(all, &p->errand);
}

/* The file says "0" if the parent is running, or may not be inspected. */
void
parent_answer(const void *question, struct errand_answer *ret)
{
	const struct parent_question *q = question;
	char wchan[64];

	ret->size = 1;
	ret->bytes[0] = (char)(proc_read(q->parent, "wchan", wchan, sizeof(wchan)) &&
	    (strcmp(wchan, "do_wait") == 0 || strcmp(wchan, "0") == 0));
}

/*
 * veto.h: a last question before a command that has waited for validation is sent.
 *
 * A validator can run for seconds, during which the command's caller can lose its lock.
 */
#ifndef CHECKS_VETO_H
#define CHECKS_VETO_H

#include <sys/types.h>

#include <stdbool.h>

struct checks;
struct command;
struct engine_req;
struct outcome;

struct checks_veto {
	/* A command of that thread may have to wait.  NULL: it needs no question. */
	void *(*begin)(void *arg, pid_t tid);
	bool (*refuses)(void *caller, const struct command *, struct outcome *ret);
	void (*end)(void *caller); /* checks_free() does not call it */
};

void checks_set_veto(struct checks *, const struct checks_veto *, void *arg);
/* checks_submit() on behalf of a thread; 0: of nobody. */
int checks_submit_for(struct checks *, struct engine_req *, pid_t tid);

#endif

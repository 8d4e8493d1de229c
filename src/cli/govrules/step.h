/*
 * step.h: something that is to be done on many hosts, as files in steps/NAME:
 *
 *     step      JSON: the command, the hosts, and until when; there from the beginning
 *     on.HOST   running, done or failed: WHY; of a step that was withdrawn a second line
 *     outcome   finished or withdrawn: WHY; made once, by whoever sees first that it is so
 */
#ifndef GOVRULES_STEP_H
#define GOVRULES_STEP_H

#include "govrules/govrules.h"

enum { STEP_LINE = 512 };

struct step {
	const struct gov_place *place;
	const char *name;
	int dir;
	json_t *what;
	char outcome[STEP_LINE]; /* "": it is open */
};

int steps_open(const struct gov_place *); /* their directory, or -errno */
int step_open(const struct gov_place *, const char *name, struct step *ret); /* 0 or -errno */
void step_close(struct step *);
/* "": that host hasn't begun. */
void step_on(const struct step *, const char *host, char ret[2 * STEP_LINE]);
/* Its outcome as it is now; where one is due, it is made.  True: it has one. */
bool step_settle(struct step *);
int step_withdraw(struct step *, const char *why); /* unless it has one; 0 or -errno */
bool step_is_withdrawn(const struct step *);
uint64_t step_now_s(const struct gov_place *); /* the tree's time; 0: not known */

/* step_serve.c: runs this host's, for ever.  An exit code. */
int steps_serve(const struct gov_place *, const char *programs);

#endif

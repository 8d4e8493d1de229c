/*
 * step.h: something that is to be done on many hosts, as files in steps/NAME:
 *
 *     step      JSON: the command, the hosts, and until when; there from the beginning.
 *               "disposable" has those of the hosts that may be skipped, and "skipped" the
 *               selected hosts that had already departed
 *     on.HOST   running, done or failed: WHY; of a step that was withdrawn a second line.
 *               skipped: another host has taken its place in a batch
 *     outcome   finished or withdrawn: WHY; made once, by whoever sees first that it is so
 */
#ifndef GOVRULES_STEP_H
#define GOVRULES_STEP_H

#include "govrules/govrules.h"

/* Replaces the key "command" in a step with a batch size, so that older runners skip the step
 * instead of all starting at once.  step_open() presents it as "command". */
#define STEP_BATCHED_COMMAND "batched_command"

enum { STEP_LINE = 512 };

struct step {
	const struct gov_place *place;
	const char *name;
	int dir;
	json_t *what;
	char outcome[STEP_LINE]; /* "": it is open */
	bool overdue;		 /* step_settle() could not record the outcome */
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

bool step_finished_without(const struct step *, const char *host);
bool step_has_departed(const struct step *, const char *host); /* disposable, without a session */
/* Does the batch size let this host start?  Hosts start in the order of the list. */
bool step_has_turn(const struct step *, const char *host);
/* Has this host started a withdrawn step, and not yet tried to undo it? */
bool step_awaits_undo(const struct step *, const char *host);

/* Sleeps until steps change.  Each round watches, then reads the files, then waits. */
struct step_events {
	const struct gov_place *place;
	int inotify;
	int mounts;	/* the mount table: a crashed daemon comes back with a new mount */
	int timeout_ms; /* of the next wait; -1: none */
	bool failed;	/* in this round */
};
void step_events_init(struct step_events *, const struct gov_place *);
void step_events_fini(struct step_events *);
void step_events_watch_list(struct step_events *); /* for steps that come and go */
void step_events_watch_files(struct step_events *, const char *name);
void step_events_watch(struct step_events *, const struct step *); /* its files and deadline */
void step_events_retry(struct step_events *); /* after an error, whose end raises no event */
void step_events_wait(struct step_events *);

/* step_serve.c: runs this host's, for ever.  An exit code. */
int steps_serve(const struct gov_place *, const char *programs);

#endif

/*
 * fresh.h: a reader waits for the changes of its file that have reached this host (O13).
 *
 * The reader asks no other host.  A change that has finished elsewhere is in one of three places
 * here, and the reader looks at each in turn: in a socket, in an entry that is not published
 * (engine/arrivals.h), or in the replay's queue.
 *
 * Readers wait only while this host is less than 100 ms behind, so that a slow disk, a distant
 * leader or another program cannot slow them down (O6).
 */
#ifndef REQUESTS_FRESH_H
#define REQUESTS_FRESH_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct parked;
struct requests;

/* A wait passes these in order, and can end in FRESH_DONE after any of them. */
enum fresh_stage { FRESH_DONE, FRESH_INPUT, FRESH_ENTRY, FRESH_REPLAY, FRESH_SIZE };

/* Of one request; all zeros if it does not wait. */
struct fresh_wait {
	enum fresh_stage stage;
	uint64_t target; /* by stage: a value of n_idles, an entry's index, or a revision */
	uint64_t end_ns; /* clock_now_ns() at which it gives up */
	bool is_late;	 /* it goes on without a change that it would have waited for */
	bool is_inspected; /* its caller's system call has been looked up */
};

/* Of the mount, which closes both handles. */
struct fresh {
	uv_idle_t idle;			/* counts loop iterations while a request waits */
	uint64_t n_idles, awaited_idle; /* so far, and the last that a request waits for */
	uv_timer_t timer;		/* ends waits */
};

void fresh_init(struct fresh *, uv_loop_t *, void *handle_data);
/* For an open, an opendir or the lookup of a missing name, before park_is_due(). */
void fresh_begin(struct parked *);
void fresh_advance(struct parked *);
bool fresh_replay_is_behind(const struct requests *);
bool fresh_is_behind(const struct requests *); /* the replay, or the received entries */
/* The last unpublished entry that may change that file; 0: none. */
uint64_t fresh_last_entry(struct requests *, uint64_t ino);

#endif

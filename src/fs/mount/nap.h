/*
 * nap.h: a host that is asked nothing but heartbeats wakes once for several.
 *
 * To be woken takes longer than to answer a touch, and who has touched his file sleeps for
 * seconds anyway.  So where many threads do that and nothing else has come for a second, the
 * device is read by a timer for as long as that finds something: as a network card moderates its
 * interrupts.  The first other request waits for that timer, and ends this.  So does a thread
 * that comes again at once: it goes through many files, and would wait for each.
 */
#ifndef MOUNT_NAP_H
#define MOUNT_NAP_H

#include <stdbool.h>
#include <stdint.h>

#define NAP_THREADS 64

struct nap {
	unsigned n_last;     /* touches in the last second; 0: something else has come */
	uint64_t counted_ms; /* since then nothing has come but */
	unsigned n_touches;  /* so many */
	struct nap_thread {
		uint32_t tid;
		uint64_t touched_ms;
	} threads[NAP_THREADS]; /* who has touched last, each in the place of his number */
};

void nap_touched(struct nap *, uint32_t tid, uint64_t now_ms);
void nap_never(struct nap *, uint64_t now_ms); /* somebody wants his answer at once */
/* So many requests have just been answered: may the next one wait for LIMIT_NAP_MS? */
bool nap_pays(const struct nap *, unsigned n_taken);

#endif

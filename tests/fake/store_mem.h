/*
 * store_mem.h: a store in memory, for tests and simulation.
 */
#ifndef FAKE_STORE_MEM_H
#define FAKE_STORE_MEM_H

#include "store/store.h"

int store_open_mem(struct store **ret);
/* Gives a new store what another has committed. */
void store_mem_copy(struct store *to, const struct store *from);
/* Times that a key was looked for, in all of them: what something takes, on any machine. */
extern _Atomic uint64_t store_mem_looks;
/* Removes all keys; of a store on disk, too. */
int store_empty(struct store *);

#endif

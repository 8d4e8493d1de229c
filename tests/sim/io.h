/*
 * io.h: the time, disk and network of simulated hosts.
 *
 * One thing happens at a time: a host ticks, or something that it asked for is
 * done.  What is due at the same moment happens in one order, so that a seed is
 * one history.
 */
#ifndef TESTS_SIM_IO_H
#define TESTS_SIM_IO_H

#include "tests/sim/cluster.h"

void io_init(struct host *); /* what is io.c's in it */
int io_start(struct host *); /* with what the disk has; 0 or RAFT_* */
void io_step(struct cluster *);
void io_carry_out(struct host *); /* the updates of its core */
/* It stands still, in the middle of all. */
void io_close(struct host *);
/* Ends all that is under way, before the end. */
void io_flush(struct host *);

#endif

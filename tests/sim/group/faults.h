/*
 * faults.h: what a seed does to the cluster.
 *
 * Faults, the operator's commands and large writes come independently of each other.  Each seed
 * enables a random subset of them at random rates, so that rare combinations occur (Groce et al.,
 * Swarm Testing, 2012).
 */
#ifndef TESTS_SIM_GROUP_FAULTS_H
#define TESTS_SIM_GROUP_FAULTS_H

#include "world.h"

extern const char *const fault_names[N_HOST_FAULTS];

void faults_choose(void);
void faults_begin(void);
void faults_end(void); /* and heals every host */
bool faults_have_ended(void);

#endif

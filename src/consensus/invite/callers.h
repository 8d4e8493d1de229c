/*
 * callers.h: does a cluster look for this host?  Its hosts dial each other without end: so a
 * machine whose disk was lost can hear that it was one of them, before it begins anew.
 */
#ifndef INVITE_CALLERS_H
#define INVITE_CALLERS_H

#include <stdbool.h>
#include <stdint.h>

/* Waits for one at that address; false: nobody came, or nothing can listen there. */
bool callers_find(const char *listen, uint8_t ret_cluster[16]);

#endif

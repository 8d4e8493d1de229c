/*
 * lull.h: what can wait has the disk between the log's large entries.
 *
 * Each small change waits behind such an entry until that is applied, and so behind all else that
 * the disk does meanwhile.  The leader leaves time between two of them (engine/admission.h): then
 * the store is written back, and checkpoints are made.
 */
#ifndef BASE_LULL_H
#define BASE_LULL_H

#include <stdbool.h>

void lull_set(bool); /* by the loop; there is one at first */
/* By any other thread.  False: none has come in LIMIT_LULL_MS; it is to go on all the same. */
bool lull_await(void);

#endif

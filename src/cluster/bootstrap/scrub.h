/*
 * scrub.h: erase forgotten file contents from a host's state directory.
 *
 * `gov forget' removes contents from history, but their bytes remain in the Raft log, in older
 * checkpoints and in the free pages of the store.  The first checkpoint after a forget marks a
 * scrub as due (engine/checkpoint.c), and the next start of govfsd rewrites all three.
 */
#ifndef BOOTSTRAP_SCRUB_H
#define BOOTSTRAP_SCRUB_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Call before the engine opens the directory.  Every step is atomic, so the directory is usable
 * after a crash or an error.  Errors are logged, and the next start tries again.
 */
void scrub_if_due(const char *state_dir, const uint8_t cluster[16], uint64_t member,
    bool is_observer);

#endif

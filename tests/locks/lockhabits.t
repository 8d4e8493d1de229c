#!/usr/bin/env bash
# L1, L2, L3: what programs do with locks besides taking them.  They ask whose
# they are, remove the files, take them inside of each other; each way for
# HABIT_SECONDS (tests/lib.sh).
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
cluster_up 3
run_actors locks/lockhabits.py "$@"
ok "the hosts agree at the end" wait_for 15 same 1 2 3
done_testing

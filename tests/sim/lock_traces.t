#!/usr/bin/env bash
# A seed of the lock simulator always gives the same trace, whatever the process ID, the addresses
# and the contents of uninitialized memory are.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
make_tmp
trace() { MALLOC_PERTURB_=$1 "$GOV_BUILD/tests/sim/locks.t" -v 61 15 > "$tmp/$1" 2>&1; }

ok 'the seeds pass' trace 1
! grep -q '^1\.\.0 # SKIP' "$tmp/1" || { skip 'the simulator cannot run here'; done_testing; }
ok 'the seeds pass again' trace 170
ok 'the traces show the commands' grep -q ' commit 100: ' "$tmp/1"
ok 'both runs have the same traces' cmp "$tmp/1" "$tmp/170"
done_testing

#!/usr/bin/env bash
# F6, F14: a seeded sample of two hosts' changes to the same names, compared with a local disk.
# The tests concurrent_*_long.t run every pair.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/concurrent_calls.sh"
need_mounts
need python3 getfattr
patient_up 3
for mode in at-once replay disk; do
	compare 'two hosts' $mode config "$(follower_and_leader)" --sample 24
done
ok "all hosts end in the same state" wait_for 10 same 1 2 3
done_testing

#!/usr/bin/env bash
# F2, L1, F14: the open file of a program that has lost a create race, or whose file has expired.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 3
run_actors files/create_race.py "$@"
ok 'all hosts end in the same state' wait_for 10 same 1 2 3
done_testing

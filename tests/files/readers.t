#!/usr/bin/env bash
# A program that maps a changing file delays no unrelated lock, and revisions stay in order.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3
patient_up 2
run_actors files/readers.py
is "$(metric 2 govfs_parked_late)" 0 "no request ran into the time limit for replay"
done_testing

#!/usr/bin/env bash
# L1: a seeded sample of two hosts that create and lock one file, compared with a local disk.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2
run_actors locks/create_races.py "${CREATE_RACES:-10}" "$@"
ok 'both hosts end in the same state' wait_for 10 same 1 2
done_testing

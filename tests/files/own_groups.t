#!/usr/bin/env bash
# Each open(2) counts the groups that its thread has at that moment.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3
# With this option, govfsd checks the permissions again at the commit, with those groups.
patient_up 1 -o local_paths
run_actors files/own_groups.py
done_testing

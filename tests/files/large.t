#!/bin/bash
# Large commits take turns, and whatever happens while they wait, none is lost: large.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3
need_mounts
patient_up 3
run_actors files/large.py
ok "all hosts have the same tree" wait_for 5 same 1 2 3
done_testing

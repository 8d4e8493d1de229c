#!/usr/bin/env bash
# gov watch: whatever people do to a path, or the machine to its mount, who follows
# it is told.  A habit is tried again and again, see lib.sh.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need git python3 vim
patient_up 3
run_actors events/gov_watch.py "$@"
done_testing

#!/bin/bash
# A burst raises no events where somebody has only looked; but W1 holds for whoever watches,
# however, and whenever he has begun.  Each way is in unwatched.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3 unshare
need_mounts
printf '6.18\n%s\n' "$(uname -r)" | sort -C -V ||
	skip_all "before Linux 6.18 all events are raised"
patient_up 2
run_actors events/unwatched.py
done_testing

#!/bin/bash
# W1 in a burst of which nobody hears: whoever begins to watch, and however, is told of the
# next change.  Each way of watching is in hearing.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3 unshare
need_mounts
[ "$(stat -L -c %i /proc/self/ns/pid)" = $((0xEFFFFFFC)) ] ||
	skip_all "in a pid namespace all events are raised"
patient_up 3
fault 2 marks_free 1
fault 2 marks_blind 1 # some machines have processes that not even root may look at
run_actors ../mount/hearing.py
done_testing
